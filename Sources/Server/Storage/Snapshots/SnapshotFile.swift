// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineRaftCore
import SynclineWire

/// A snapshot's state on disk: a header block, the state section, then one CRC-32C for each 256 KiB of the section.
///
/// | bytes | field |
/// |---|---|
/// | 0–7 | magic `SYNCSNAP` |
/// | 8–11 | format version |
/// | 12–13 | shard |
/// | 14– | metadata, then zeros |
/// | 4,092–4,095 | CRC-32C of the bytes before |
/// | 4,096– | state section: the manifest of the body segments (`BodyManifestCodec`), the state |
/// | after it | CRC-32C of each chunk |
enum SnapshotFile {
    static let headerBytes = 4096
    static let chunkBytes = 256 << 10
    private static let version: UInt32 = 1
    private static let magic: [UInt8] = Array("SYNCSNAP".utf8)

    struct Fault: Error {
        var reason: String
    }

    /// What a state section holds.
    struct Content {
        var infos: [BodySegmentInfo]
        /// The place of the state, behind the manifest.
        var state: Range<Int>
        var table: [UInt8]
    }

    // MARK: Header

    static func header(_ shard: ShardID, _ metadata: SnapshotMetadata) -> [UInt8] {
        var writer = ByteWriter(capacity: headerBytes)
        writer.raw(magic)
        writer.u32(version)
        writer.u16(shard.rawValue)
        metadata.encode(into: &writer)
        invariant(writer.count <= headerBytes - 4, "a snapshot's voters fit its header")
        writer.raw(repeatElement(0, count: headerBytes - 4 - writer.count))
        writer.u32(Checksum.crc32c(writer.bytes))
        return writer.bytes
    }

    /// Returns nil when the bytes are not a header of this shard that this version can read.
    static func metadata(_ bytes: [UInt8], shard: ShardID) -> SnapshotMetadata? {
        guard bytes.starts(with: magic), var reader = try? ByteReader(sealed: bytes, end: headerBytes) else {
            return nil
        }
        try? reader.skip(magic.count)
        guard (try? reader.u32()) == version, (try? reader.u16()) == shard.rawValue else { return nil }
        return try? SnapshotMetadata(decoding: &reader)
    }

    // MARK: Checksums

    /// One checksum for each chunk of the bytes.
    static func table(_ bytes: [UInt8]) -> [UInt8] {
        var chunks = ChunkChecksums()
        chunks.add(bytes)
        return chunks.table
    }

    static func tableBytes(size: Int) -> Int { (size + chunkBytes - 1) / chunkBytes * 4 }

    /// Length of the whole file; nil when the metadata names more than a file can hold.
    static func fileBytes(_ metadata: SnapshotMetadata) -> Int? {
        guard metadata.stateBytes < 1 << 48 else { return nil }
        let stateBytes = Int(metadata.stateBytes)
        return headerBytes + stateBytes + tableBytes(size: stateBytes)
    }

    // MARK: Reading

    /// The body segments that the state section in this file begins with, whether or not all of it is there; nil when
    /// they cannot be read or do not make up the stream that the metadata tells of.
    static func readManifest(_ file: borrowing File, _ metadata: SnapshotMetadata) throws(FileFailure)
        -> (infos: [BodySegmentInfo], bytes: [UInt8])?
    {
        guard fileBytes(metadata) != nil else { return nil }
        let stateBytes = Int(metadata.stateBytes)
        let prefix = try file.read(BodyManifestCodec.lengthBytes, at: headerBytes)
        var reader = ByteReader(prefix)
        guard let length = try? reader.u32(),
            Int(length) <= min(try file.size() - headerBytes, stateBytes) - prefix.count
        else { return nil }
        let manifest = try file.read(Int(length), at: headerBytes + prefix.count)
        guard let infos = try? BodyManifestCodec.decode(manifest) else { return nil }
        var total = metadata.stateBytes
        for info in infos {
            let (sum, overflow) = total.addingReportingOverflow(info.fileBytes)
            guard !overflow, sum <= metadata.size else { return nil }
            total = sum
        }
        return total == metadata.size ? (infos, prefix + manifest) : nil
    }

    /// Checks the state section, chunk by chunk.
    ///
    /// - Parameter isComplete: the table is there and must be right.
    static func check(
        _ file: borrowing File,
        _ metadata: SnapshotMetadata,
        isComplete: Bool
    ) throws(FileFailure) -> Result<Content, Fault> {
        let size = try file.size()
        guard let expected = fileBytes(metadata), isComplete ? size == expected : size <= expected,
            size >= headerBytes + Int(metadata.stateBytes)
        else { return .failure(Fault(reason: "its length of \(size) bytes is wrong")) }
        guard let (infos, manifest) = try readManifest(file, metadata) else {
            return .failure(Fault(reason: "its list of body segments is not valid"))
        }
        let stateStart = headerBytes + manifest.count
        let stateEnd = headerBytes + Int(metadata.stateBytes)
        var checksum = Checksum.crc32c(manifest)
        var chunks = ChunkChecksums()
        chunks.add(manifest)
        for start in stride(from: stateStart, to: stateEnd, by: chunkBytes) {
            let piece = try file.read(min(chunkBytes, stateEnd - start), at: start)
            checksum = Checksum.crc32c(piece, seed: checksum)
            chunks.add(piece)
        }
        guard checksum == metadata.checksum else { return .failure(Fault(reason: "its checksum is wrong")) }
        if isComplete, try file.read(expected - stateEnd, at: stateEnd) != chunks.table {
            return .failure(Fault(reason: "its chunks' checksums are wrong"))
        }
        return .success(Content(infos: infos, state: manifest.count..<Int(metadata.stateBytes), table: chunks.table))
    }
}
