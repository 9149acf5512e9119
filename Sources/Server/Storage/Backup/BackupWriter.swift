// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineWire

/// Writes a backup from its start to its end, so that it can go into a pipe.
///
/// The file is `SYNCBACK` and a version of 32 bits, followed by records. Each has its length in front and a CRC-32C
/// behind, which continues that of the record before, so no record can be lost or moved unnoticed.
package final class BackupWriter {
    static let magic = Array("SYNCBACK".utf8)
    static let version: UInt32 = 2
    /// The bytes between two syncs of a file, so that a node's log on the same disk never waits behind a whole backup.
    private static let syncBytes = 4 << 20

    package private(set) var totals = BackupTotals()
    private let path: String
    private let temporary: SharedFile?
    private var checksum: UInt32 = 0
    private var syncedBytes = 0

    /// The path `-` means standard output. A file gets its name only from `finish`, and only its owner may read it.
    package init(path: String) throws {
        self.path = path
        guard path != "-" else {
            temporary = nil
            return
        }
        guard access(path, F_OK) != 0 else {
            throw BackupError("\(path) exists and is never overwritten", "move it away, or choose another name")
        }
        let name = "\(path).\(UInt32.random(in: .min ... .max)).partial"
        temporary = SharedFile(try File(name, O_WRONLY | O_CREAT | O_EXCL, calls: .system))
    }

    deinit { if let temporary { unlink(temporary.file.path) } }

    package func append(_ record: BackupRecord) throws(FileFailure) {
        var writer = ByteWriter()
        if totals.bytes == 0 {
            writer.raw(Self.magic)
            writer.u32(Self.version)
        }
        writer.u32(0)
        let start = writer.count
        record.encode(into: &writer)
        writer.patch32(UInt32(writer.count - start), at: start - 4)
        checksum = Checksum.crc32c(writer.bytes, from: start, to: writer.count, seed: checksum)
        writer.u32(checksum)
        try write(writer.bytes)
        totals.add(record)
        guard totals.bytes - syncedBytes >= Self.syncBytes else { return }
        try temporary?.file.syncData()
        syncedBytes = totals.bytes
    }

    /// A file is durable on return.
    package func finish() throws(FileFailure) {
        guard let temporary else { return }
        try temporary.file.sync()
        // A link fails if the name was taken meanwhile. On a file system without links, the rename does the work.
        guard link(temporary.file.path, path) == 0 || errno != EEXIST else {
            throw FileFailure(operation: "create", path: path, code: EEXIST)
        }
        try FileSystem(.system).renameDurably(temporary.file.path, to: path)
    }

    private func write(_ bytes: [UInt8]) throws(FileFailure) {
        let descriptor = temporary?.file.descriptor ?? STDOUT_FILENO
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = try retrying("write", temporary == nil ? "to standard output" : path) {
                rest.withUnsafeBytes { Int32(Glibc.write(descriptor, $0.baseAddress, $0.count)) }
            }
            rest = rest.dropFirst(Int(count))
        }
        totals.bytes += bytes.count
    }
}
