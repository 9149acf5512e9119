// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineWire

/// The format of a small file that is replaced as a whole: magic, version, content and a CRC-32C of the three.
struct ChecksummedFile {
    let magic: String
    let version: UInt32
    /// Messages call the file by this name.
    let name: String

    func encode(_ content: (inout ByteWriter) -> Void) -> [UInt8] {
        var writer = ByteWriter(capacity: FileSystem.sectorBytes)
        writer.raw(magic.utf8)
        writer.u32(version)
        content(&writer)
        writer.u32(Checksum.crc32c(writer.bytes))
        return writer.bytes
    }

    /// Returns nil if the file does not exist.
    func read<Value>(_ path: String, _ files: FileSystem, _ content: (inout ByteReader) throws(DecodingError) -> Value)
        throws(StorageError) -> Value?
    {
        guard let bytes = try io({ () throws(FileFailure) in try files.readFile(path) }) else { return nil }
        return try decode(bytes, of: path, content)
    }

    func decode<Value>(_ bytes: [UInt8], of path: String, _ content: (inout ByteReader) throws(DecodingError) -> Value)
        throws(StorageError) -> Value
    {
        guard bytes.starts(with: magic.utf8) else { throw .damagedIdentity(path: path, reason: "it is not \(name)") }
        do throws(DecodingError) {
            var reader = try ByteReader(sealed: bytes, end: bytes.count)
            try reader.skip(magic.utf8.count)
            let found = try reader.u32()
            guard found <= version else { throw DecodingError.unknownTag(what: "version", value: UInt64(found)) }
            return try content(&reader)
        } catch .unknownTag(_, let found) {
            throw .newerFormat(path: path, detail: "it has format version \(found); this server reads up to \(version)")
        } catch {
            throw .damagedIdentity(path: path, reason: "\(error)")
        }
    }
}

extension ByteReader {
    /// Checks that the four bytes before `end` are the CRC-32C of all that precede them, and reads those.
    init(sealed bytes: [UInt8], end: Int) throws(DecodingError) {
        guard end >= 4, end <= bytes.count else { throw .truncated }
        var seal = ByteReader(bytes, from: end - 4, to: end)
        guard try seal.u32() == Checksum.crc32c(bytes, from: 0, to: end - 4) else {
            throw .invalidValue(what: "checksum")
        }
        self.init(bytes, from: 0, to: end - 4)
    }
}
