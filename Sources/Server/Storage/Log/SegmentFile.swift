// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
package import SynclineWire

/// Writing continues at this position.
struct LogPosition: ~Copyable {
    var file: File
    var header: SegmentHeader
    /// Bytes of the file; the segment ends there.
    var capacity: Int
    var offset: Int
    var nextSequence: UInt64
}

/// The log and the journal name and begin their segment files in the same way.
extension SegmentKind {
    private static let digits = 16
    private var suffix: String { self == .log ? ".log" : ".journal" }

    package func fileName(_ number: UInt64) -> String { padded(number, to: Self.digits) + suffix }

    func path(_ number: UInt64, in directory: DataDirectory) -> String {
        (self == .log ? directory.logPath : directory.journalPath) + "/" + fileName(number)
    }

    /// Returns the numbers of the segments among these files, in ascending order.
    func numbers(among names: [String]) -> [UInt64] {
        names.filter { $0.utf8.count == Self.digits + suffix.utf8.count && $0.hasSuffix(suffix) }
            .compactMap { UInt64($0.dropLast(suffix.utf8.count)) }.sorted()
    }

    func newHeader(_ number: UInt64, firstSequence: UInt64, in directory: DataDirectory) -> SegmentHeader {
        SegmentHeader(
            kind: self,
            number: number,
            firstSequence: firstSequence,
            node: directory.node,
            clusterID: directory.identity.clusterID,
            salt: directory.random.next()
        )
    }
}

/// The step that makes a prepared file part of the log.
enum SegmentFile {
    /// Writes the header and checkpoint, and only when they are durable gives the file its name: a segment that has
    /// its name is complete up to its first batch, and everything in the segments before it is durable.
    static func activate(
        _ prepared: (path: String, bytes: Int),
        number: UInt64,
        firstSequence: UInt64,
        checkpoint: LogRecord,
        in directory: DataDirectory
    ) throws(FileFailure) -> LogPosition {
        let header = SegmentKind.log.newHeader(number, firstSequence: firstSequence, in: directory)
        var writer = ByteWriter(capacity: 4096)
        writer.raw(header.encoded())
        do throws(WireError) {
            try LogRecordFramer(header).append(checkpoint, sequence: firstSequence, placeInBatch: 0, to: &writer)
        } catch {
            invariantFailure("a checkpoint of at most 65,536 shards fits a record: \(error)")
        }
        var file = try File(prepared.path, O_RDWR, calls: directory.files.calls)
        try file.write(writer.bytes, at: 0)
        try file.syncData()
        try file.renameDurably(to: SegmentKind.log.path(number, in: directory))
        return LogPosition(
            file: file,
            header: header,
            capacity: prepared.bytes,
            offset: writer.count,
            nextSequence: firstSequence + 1
        )
    }
}

extension LogSegmentReader {
    /// A segment that this node wrote, under its own name.
    init(
        _ bytes: [UInt8],
        _ kind: SegmentKind,
        of path: String,
        _ number: UInt64,
        _ directory: DataDirectory
    ) throws(StorageError) {
        do throws(WireError) {
            try self.init(bytes, kind: kind)
        } catch {
            if case .newerFormat = error { throw .newerFormat(path: path, detail: "\(error)") }
            throw .damaged(path: path, offset: 0, reason: "\(error)")
        }
        let identity = directory.identity
        guard header.clusterID == identity.clusterID, header.node == identity.node else {
            throw .damaged(path: path, offset: 0, reason: "this segment was written by another node or cluster")
        }
        guard header.number == number else {
            throw .damaged(path: path, offset: 0, reason: "this is segment \(header.number) under the wrong name")
        }
    }

    /// Returns what follows the last valid record. A crash can only have torn the last batch of the last segment.
    func tail(of path: String, isLast: Bool) throws(StorageError) -> SegmentTail {
        let tail = tail()
        let evidence: String
        switch tail {
        case .damaged(let later): evidence = "record \(later), which was written after it was durable, is valid"
        case .torn where !isLast: evidence = "a later segment exists"
        case .clean, .torn: return tail
        }
        throw .damaged(path: path, offset: offset, reason: "record \(nextSequence) is not valid, but \(evidence)")
    }
}
