// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What a shard has prepared for one transaction.
struct PreparedTransaction: Sendable {
    /// The changes of one entry.
    struct Piece: Sendable {
        /// The keys get the version of the entry that prepared them, which their caller has been told.
        var version: CacheVersion
        /// Keys that are only read are here too, without an effect.
        var changes: [KeyChange]
        /// The bytes that they will add to the store. Only admission reads it, so a snapshot leaves it out.
        var growth = 0
        /// The keyspace events of the changes, which a snapshot leaves out too.
        var events: [ChangedKey]?
    }

    /// How far a transaction in several pieces has got.
    struct Progress: Sendable {
        /// The time of the first piece, which holds for all, so that no key expires between two of them.
        let stamp: UInt64
        var received: UInt64 = 0
        var isWhole = false
        /// Whether it is committed, once the first piece is finished.
        var outcome: Bool?
    }

    let decider: ShardID
    /// Their keys ascend from each to the next.
    var pieces: [Piece] = []
    var progress: Progress?

    var keys: [CacheKey] { pieces.flatMap { $0.changes.map(\.key) } }
    var lastChange: KeyChange? { pieces.last?.changes.last }

    /// Whether this piece is the next.
    func awaits(_ piece: TransactionPiece) -> Bool {
        progress.map { $0.received == piece.number && !$0.isWhole && $0.outcome == nil } ?? false
    }

    /// A key that goes on in the new piece moves there, so that it is finished at once.
    mutating func append(_ piece: Piece, isLast: Bool) {
        var piece = piece
        if !pieces.isEmpty, lastChange?.key == piece.changes.first?.key {
            piece.changes[0].effect.follow(pieces[pieces.count - 1].changes.removeLast().effect)
            pieces[pieces.count - 1].moveEvents(of: piece.changes[0].key, to: &piece)
            if lastChange == nil { piece.growth += pieces.removeLast().growth }
        }
        pieces.append(piece)
        progress?.received += 1
        progress?.isWhole = isLast
    }

    /// Applies the edits of a large transaction while its snapshot is loaded, so that no turn of the loop has to.
    mutating func restoreResults(on store: CacheStore) {
        for piece in pieces.indices where progress != nil {
            for (place, change) in pieces[piece].changes.enumerated() {
                guard case .edit(var edit) = change.effect else { continue }
                edit.result = edit.outcome(on: store.current(change.key)?.collection)
                pieces[piece].changes[place].effect = .edit(edit)
            }
        }
    }

    /// Returns what the key will hold, or nil if the transaction does not change it.
    func value(of key: CacheKey, in store: CacheStore) -> CacheCurrent? {
        guard let piece = pieces.first(where: { $0.changes.last?.key ?? key >= key }) else { return nil }
        let place = partitionPoint(from: 0, to: piece.changes.count) { piece.changes[$0].key < key }
        guard place < piece.changes.count, piece.changes[place].key == key else { return nil }
        switch piece.changes[place].effect {
        case .none: return nil
        case .edit(let change):
            return change.outcome(on: store.current(key)?.collection).map {
                CacheCurrent(value: [], version: piece.version, expiresAt: change.expiresAt, collection: $0)
            }
        case .remove: return CacheCurrent(value: nil, version: piece.version)
        case .store(let value, let end): return CacheCurrent(value: value, version: piece.version, expiresAt: end)
        }
    }
}

extension PreparedTransaction.Piece {
    /// Puts the events of its last key before those of the next piece. A key that fills many pieces is not copied.
    fileprivate mutating func moveEvents(of key: CacheKey, to next: inout Self) {
        guard var own = events.take() else { return next.events = nil }
        let start = partitionPoint(to: own.count) { own[$0].key < key }
        events = Array(own[..<start])
        own.removeFirst(start)
        own += next.events ?? []
        next.events = own
    }
}

extension CacheEffect {
    /// Makes it the sum of an earlier effect and itself.
    fileprivate mutating func follow(_ earlier: consuming CacheEffect) {
        if case .none = self { return self = earlier }
        guard let later = relativeChange, case .edit(var sum) = consume earlier else { return }
        sum.append(later)
        sum.result = later.result
        // No history keeps pieces, so nothing needs these.
        sum.inverses = []
        self = .edit(sum)
    }
}

/// The version zero, which no entry has, marks a transaction in pieces.
extension PreparedTransaction: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        guard let progress else { return writer.put(decider, pieces[0]) }
        writer.put(decider, CacheVersion.zero, progress.stamp, progress.received)
        writer.put(progress.isWhole, progress.outcome, pieces)
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        decider = try reader.read()
        let version: CacheVersion = try reader.read()
        guard version == .zero else {
            pieces = [Piece(version: version, changes: try reader.ascending(\.key))]
            return
        }
        progress = try Progress(
            stamp: reader.read(),
            received: reader.position("pieces"),
            isWhole: reader.read(),
            outcome: reader.read()
        )
        pieces = try reader.elements()
        try reader.require(!pieces.isEmpty, "pieces")
    }
}

extension PreparedTransaction.Piece: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(version, changes)
        writer.spill()
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(version: reader.read(), changes: reader.ascending(\.key))
        reader.release()
    }
}
