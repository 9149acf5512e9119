// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineWire

/// The least that a data directory must hold, because the node has synced it.
///
/// A checksum cannot show that a file is missing or older, and a log that has lost its end looks like one that a crash
/// has torn. Snapshots need no entry, because the log names them and they name their body segments.
struct Inventory: FieldList, Equatable, Sendable {
    /// A file that is replaced as a whole. The order of the cases is part of the format.
    enum SmallFile: Int, CaseIterable {
        case identity, map, lineage, peers, sealed

        func path(in directory: String) -> String { "\(directory)/\(self)" }
    }

    static let vacant = Inventory()
    /// The most that fit a sector, and twice as many as a full journal has.
    static let maxJournalSegments = 16

    /// The number of changes, which tells the newer of two copies.
    var serial: UInt64 = 0
    /// A hash of the cluster and the member. An older program that empties the directory leaves the inventory behind.
    var owner: UInt64 = 0
    /// The nonce of the start that keeps the inventory.
    var nonce: UInt64 = 0
    var hasForgotten = false
    var firstLogSegment: UInt64?
    var logEnd: SegmentEnd?
    /// The journal's newest segments, oldest first.
    var journal: [SegmentEnd] = []
    private var revisions = SmallFile.allCases.map { _ in UInt64(0) }

    /// The file's revision: a number in it that rises when it is replaced, or zero if it has none.
    subscript(file: SmallFile) -> UInt64 {
        get { revisions[file.rawValue] }
        set { revisions[file.rawValue] = newValue }
    }

    mutating func noteJournal(_ end: SegmentEnd) {
        if journal.last?.number == end.number { journal.removeLast() }
        journal.append(end)
        if journal.count > Self.maxJournalSegments { journal.removeFirst() }
    }

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&serial)
        try coder.field(&owner)
        try coder.field(&nonce)
        try coder.field(&hasForgotten)
        try coder.field(&firstLogSegment)
        try coder.field(&logEnd)
        try coder.field(&journal)
        try coder.field(&revisions)
        try coder.require(revisions.count == SmallFile.allCases.count, "revisions")
    }
}

/// The point up to which a segment of the log or of the journal is durable.
struct SegmentEnd: FieldList, Equatable, Sendable {
    static let vacant = SegmentEnd()

    var number: UInt64 = 0
    /// A part of the header's salt, because the journal uses its numbers again after a restart.
    var salt: UInt32 = 0
    var nextSequence: UInt64 = 0

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&number)
        try coder.number(&salt)
        try coder.field(&nextSequence)
    }
}

extension SegmentEnd {
    init(_ header: SegmentHeader, nextSequence: UInt64) {
        self.init(number: header.number, salt: .init(truncatingIfNeeded: header.salt), nextSequence: nextSequence)
    }

    /// Throws if `found` is the same segment and does not reach this point.
    func check(_ found: SegmentEnd, path: String, in files: FileSystem) throws(StorageError) {
        #if PLANTED_BUGS
            if files.calls.plantedBug == .lossTakenForTear { return }
        #endif
        guard found.number == number else { return }
        guard found.salt == salt else { throw .missingOrOlder(path, in: files) }
        guard found.nextSequence < nextSequence else { return }
        let finding = "is valid only up to record \(found.nextSequence - 1) of \(nextSequence - 1)"
        throw .lostData(path: path, finding: finding)
    }
}

extension StorageError {
    static func missingOrOlder(_ path: String, in files: FileSystem) -> StorageError {
        .lostData(path: path, finding: files.exists(path) ? "is an older copy" : "is missing")
    }
}

extension ByteReader {
    /// Reads what `InventoryFile.replace` has put behind a file's content. Older programs neither read nor write it.
    mutating func revision() throws(DecodingError) -> UInt64 { isAtEnd ? 0 : try u64() }
}
