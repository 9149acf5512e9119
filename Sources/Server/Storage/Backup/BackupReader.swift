// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineWire

/// Reads and checks what `BackupWriter` wrote, from its start to its end: `header`, then `state` and `forEachBody` for
/// each shard, then `finish`.
package struct BackupReader: Sendable {
    package private(set) var totals = BackupTotals()
    private let name: String
    private let file: SharedFile?
    private var checksum: UInt32 = 0
    /// Only the record after a state shows that the state has ended.
    private var ahead: BackupRecord?
    /// The last id and the number of the bodies that the present shard has had so far.
    private var passed: (last: UInt64, count: UInt64) = (0, 0)

    /// The path `-` means standard input.
    package init(path: String) throws(FileFailure) {
        name = path == "-" ? "the input" : path
        file = path == "-" ? nil : SharedFile(try File(path, O_RDONLY, calls: .system))
    }

    /// Reads all of a backup, and throws unless it is whole.
    package static func verify(path: String) throws -> (header: BackupHeader, totals: BackupTotals) {
        var reader = try BackupReader(path: path)
        let header = try reader.header()
        for _ in 0..<header.shardCount { try reader.skipShard() }
        try reader.finish()
        return (header, reader.totals)
    }

    package mutating func header() throws -> BackupHeader {
        guard try read(upTo: BackupWriter.magic.count) == BackupWriter.magic else {
            throw BackupError("\(name) is not a Syncline backup", "if it is compressed or encrypted, unpack it first")
        }
        let version = try number()
        guard (1...BackupWriter.version).contains(version) else {
            throw BackupError("\(name) has the unknown format \(version)", "use the version of syncline that wrote it")
        }
        guard case .header(let header) = try next(), (header.features == nil) == (version == 1) else {
            throw damage("it has no header")
        }
        return header
    }

    package mutating func state() throws -> [UInt8] {
        var state: [UInt8] = []
        while let piece = try nextPieceOfState() { state += piece }
        return state
    }

    /// Returns the number of bytes that were left of the state.
    package mutating func skipState() throws -> Int {
        var count = 0
        while let piece = try nextPieceOfState() { count += piece.count }
        return count
    }

    /// Returns nil at the end of the state.
    package mutating func nextPieceOfState() throws -> [UInt8]? {
        ahead = try next()
        return if case .state(let bytes) = ahead { bytes } else { nil }
    }

    package mutating func forEachBody(_ take: (BackupRecord.Body) throws -> Void) throws {
        while let bodies = try nextBodies() { try bodies.forEach(take) }
    }

    /// Returns nil at the end of the shard.
    package mutating func nextBodies() throws -> [BackupRecord.Body]? {
        switch try ahead.take() ?? next() {
        case .bodies(let bodies):
            for body in bodies {
                guard body.id > passed.last else { throw damage("its messages are out of order") }
                passed = (body.id, passed.count + 1)
            }
            return bodies
        case .end(_, passed.count):
            passed = (0, 0)
            return nil
        case .header, .state, .end: throw damage("a shard is incomplete")
        }
    }

    package mutating func skipShard() throws {
        _ = try skipState()
        try forEachBody { _ in }
    }

    package mutating func finish() throws {
        guard try read(upTo: 1).isEmpty else { throw damage("it goes on after its end") }
    }

    private func damage(_ reason: String) -> BackupError {
        BackupError("\(name) is damaged before byte \(totals.bytes): \(reason)", "use another copy, or an older backup")
    }

    private mutating func next() throws -> BackupRecord {
        let length = Int(try number())
        guard length <= BackupRecord.maxBytes else { throw damage("a record is too long") }
        var reader = try read(exactly: length)
        checksum = Checksum.crc32c(reader.bytes, seed: checksum)
        guard try number() == checksum else { throw damage("a checksum is wrong") }
        guard let record = try? BackupRecord(decoding: &reader) else { throw damage("a record is not valid") }
        totals.add(record)
        return record
    }

    private mutating func number() throws -> UInt32 {
        var reader = try read(exactly: 4)
        return try reader.u32()
    }

    private mutating func read(exactly count: Int) throws -> ByteReader {
        let bytes = try read(upTo: count)
        guard bytes.count == count else { throw damage("it ends too early") }
        return ByteReader(bytes)
    }

    private mutating func read(upTo count: Int) throws -> [UInt8] {
        let descriptor = file?.file.descriptor ?? STDIN_FILENO
        let bytes = try [UInt8](unsafeUninitializedCapacity: count) { [name] buffer, filled in
            while filled < count, let start = buffer.baseAddress {
                let got = try retrying("read", name) { Int32(Glibc.read(descriptor, start + filled, count - filled)) }
                if got == 0 { return }
                filled += Int(got)
            }
        }
        totals.bytes += bytes.count
        return bytes
    }
}
