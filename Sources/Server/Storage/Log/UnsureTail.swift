// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineWire

/// The end of a file of records, as a start reads it, which the disk may lack.
///
/// When the disk refuses a page, the kernel keeps it readable and calls it clean (ext4 and XFS do): the process that
/// hears of the failed sync ends, but the next one reads what is not on the disk, and its syncs find nothing to write.
/// A batch is written only after the one before it is durable, so this concerns the last batch and what follows it.
/// It is written again before anybody counts on it.
///
/// Other files need no such care. A name, like everything in a directory, is in the filesystem's own journal; where
/// that cannot be written the filesystem takes no more changes.
struct UnsureTail: Sendable {
    /// The largest block of a filesystem: what else is in the last batch's first block may have been torn with it.
    private static let blockBytes = 64 << 10

    private let start: Int
    private let records: [UInt8]
    /// What a crash or a failed write has left behind the last whole record, to be overwritten with zeros.
    private let torn: [UInt8]

    var tornBytes: Int { torn.count }

    /// - Parameters:
    ///   - bytes: of the whole file.
    ///   - reader: has read all its records.
    ///   - tail: what it has found behind them.
    init(_ bytes: [UInt8], _ reader: LogSegmentReader, _ tail: SegmentTail) {
        let tornBytes = if case .torn(let bytes) = tail { bytes } else { 0 }
        start = reader.batchOffset / Self.blockBytes * Self.blockBytes
        records = Array(bytes[start..<reader.offset])
        torn = Array(bytes[reader.offset..<(reader.offset + tornBytes)])
    }

    func makeDurable(in file: borrowing File) throws(FileFailure) {
        // The first sync of a newly opened file may tell of a write that failed before it was opened.
        try? file.syncData()
        do throws(FileFailure) {
            try file.write(records + [UInt8](repeating: 0, count: torn.count), at: start)
            try file.syncData()
        } catch {
            // The zeros may be readable and not on the disk. The next start has to find what it must overwrite.
            try? file.write(torn, at: start + records.count)
            throw error
        }
    }
}
