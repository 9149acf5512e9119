// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A shard's latest transactions, with the values that they replaced. The shards of a backup without a quorum end at
/// different moments, and `TransactionRepair` undoes by this history what only some of them have.
struct TransactionHistory: Sendable {
    struct Record: Sendable {
        /// The transaction, or nil for one within this shard.
        var id: TransactionID?
        /// All other shards at the decider, and the decider at the others.
        var partners: [ShardID]
        /// The change that restores each key. A key that was only read has none.
        var undo: [KeyChange]

        var bytes: Int {
            undo.reduce(Self.overhead) { $0 + Self.overhead + $1.key.bytes.count + $1.effect.bytes }
        }

        private static let overhead = 128
    }

    /// What a shard can say of a transaction of which it has no record.
    enum Absence { case forgotten, missing, unknown }

    static let maxBytes = 1 << 20
    /// Every start of a node brings new origins.
    static let maxOrigins = 1_024

    /// The records by their numbers, oldest first.
    private(set) var records = OrderedMap<Int, Record>()
    /// The sum of the fingerprints of the forgotten transactions with each partner.
    private(set) var forgottenSums = OrderedMap<ShardID, UInt64>()
    /// The highest number of each origin that the shard may have carried out and forgotten.
    private var forgotten = OrderedMap<UInt64, UInt64>()
    /// Whether the shard has carried out transactions of origins that `forgotten` lacks.
    private var hasGap: Bool
    /// The index of the last entry before the history.
    let start: UInt64
    private var bytes = 0
    private var spanningCount = 0
    /// For each key that has edits among the records, the number of the last such record.
    private var edited = LookupTable<CacheKey, Int>()

    init(after start: UInt64, hasGap: Bool) { (self.start, self.hasGap) = (start, hasGap) }

    /// A transaction within the shard matters only if it may build on one that spans shards.
    var wantsLocalRecords: Bool { spanningCount > 0 }

    func hasEdits(of key: CacheKey) -> Bool { edited[key] != nil }

    /// A shard does not meet an origin's transactions in their order, so `forgotten` is only likely.
    func absence(of id: TransactionID) -> Absence {
        guard let highest = forgotten[id.origin] else { return hasGap ? .unknown : .missing }
        return id.number <= highest ? .forgotten : .missing
    }

    mutating func append(_ record: Record) {
        if hasGap, let id = record.id, forgotten[id.origin] == nil { noteForgotten(id) }
        insert(record)
        while bytes > Self.maxBytes || !records.isEmpty && spanningCount == 0 { forgetOldest() }
    }

    var keys: [CacheKey] { records.flatMap { $0.value.undo.map(\.key) } }

    /// The keys of emptied databases must not come back, but those of the others can still be restored.
    mutating func forget(_ databases: DatabaseSet) {
        guard databases != .all, records.contains(where: { $0.value.undo.contains { !databases.has($0.key.database) } })
        else { return forgetAll() }
        for key in keys where databases.has(key.database) { edited[key] = nil }
        for number in records.keys { records.modify(number) { $0.undo.removeAll { databases.has($0.key.database) } } }
        bytes = records.reduce(0) { $0 + $1.value.bytes }
    }

    mutating func forgetAll() { while !records.isEmpty { forgetOldest() } }

    private mutating func insert(_ record: Record) {
        let number = (records.last?.key ?? 0) + 1
        records[number] = record
        for change in record.undo where change.effect.relativeChange != nil { edited[change.key] = number }
        bytes += record.bytes
        if record.id != nil { spanningCount += 1 }
    }

    private mutating func forgetOldest() {
        guard let number = records.first?.key, let record = records.removeValue(forKey: number) else { return }
        bytes -= record.bytes
        for change in record.undo where !edited.isEmpty && edited[change.key] == number { edited[change.key] = nil }
        guard let id = record.id else { return }
        spanningCount -= 1
        noteForgotten(id)
        for partner in record.partners { forgottenSums[partner] = (forgottenSums[partner] ?? 0) &+ id.fingerprint }
    }

    private mutating func noteForgotten(_ id: TransactionID) {
        if forgotten.count == Self.maxOrigins, forgotten[id.origin] == nil {
            forgotten.removeAll()
            hasGap = true
        }
        forgotten[id.origin] = max(id.number, forgotten[id.origin] ?? 0)
    }
}

extension TransactionID {
    var fingerprint: UInt64 { StableHash.mix(StableHash.mix(origin) &+ number) }
}

extension TransactionHistory: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(start, hasGap, forgotten.map { TransactionID(origin: $0.key, number: $0.value) })
        writer.varint(UInt64(forgottenSums.count))
        for (partner, sum) in forgottenSums { writer.put(partner, sum) }
        writer.varint(UInt64(records.count))
        for (_, record) in records { writer.put(record.id, record.partners, record.undo) }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(after: reader.read(), hasGap: reader.read())
        let highest: [TransactionID] = try reader.list(limit: Self.maxOrigins, "origins")
        for id in highest { forgotten[id.origin] = id.number }
        forgottenSums = try reader.table { reader throws(DecodingError) in try reader.read() }
        for _ in 0..<(try reader.count(limit: reader.remaining, "transactions")) {
            insert(try Record(id: reader.read(), partners: reader.read(), undo: reader.elements()))
        }
    }
}
