// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineRaftCore
import SynclineWire

/// Writes a `SnapshotFile` whose state section comes in pieces.
struct SnapshotFileWriter: ~Copyable {
    private var file: PacedFile
    private var chunks = ChunkChecksums()
    private var checksum: UInt32 = 0
    /// The first failure, which waits for `finish` because encoders cannot throw.
    private var failure: FileFailure?

    init(_ file: consuming PacedFile) throws(FileFailure) {
        try file.append(Array(repeating: 0, count: SnapshotFile.headerBytes))
        self.file = file
    }

    mutating func append(_ piece: [UInt8]) {
        guard failure == nil else { return }
        chunks.add(piece)
        checksum = Checksum.crc32c(piece, seed: checksum)
        do { try file.append(piece) } catch { failure = error }
    }

    /// Makes the file durable, and returns the metadata with its sizes and checksum.
    mutating func finish(as begun: SnapshotMetadata, of shard: ShardID, bodyBytes: UInt64) throws(FileFailure)
        -> SnapshotMetadata
    {
        if let failure { throw failure }
        var metadata = begun
        metadata.stateBytes = UInt64(file.length - SnapshotFile.headerBytes)
        metadata.size = metadata.stateBytes + bodyBytes
        metadata.checksum = checksum
        try file.append(chunks.table)
        try file.replaceStart(with: SnapshotFile.header(shard, metadata))
        try file.finish()
        return metadata
    }
}

/// One checksum for each chunk of a state section.
struct ChunkChecksums {
    private var complete = ByteWriter()
    private var checksum: UInt32 = 0
    private var filled = 0

    var table: [UInt8] {
        var all = complete
        if filled > 0 { all.u32(checksum) }
        return all.bytes
    }

    mutating func add(_ piece: [UInt8]) {
        var start = 0
        while start < piece.count {
            let end = min(piece.count, start + SnapshotFile.chunkBytes - filled)
            checksum = Checksum.crc32c(piece, from: start, to: end, seed: checksum)
            filled = (filled + end - start) % SnapshotFile.chunkBytes
            start = end
            if filled == 0 { complete.u32(exchange(&checksum, with: 0)) }
        }
    }
}
