// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
import SynclineWire

/// The beginning of a backup.
package struct BackupHeader: Equatable, Sendable {
    /// A random number that tells backups apart.
    package var id: UInt64
    package var clusterID: [UInt8]
    /// A Unix time in seconds.
    package var time: UInt64
    package var shardCount: UInt32
    package var usesRedis: Bool
    /// It was taken without a quorum, so its shards may end at different moments.
    package var isSalvaged: Bool
    /// Nil in format 1, which is that of clusters before 0.14.0.
    package var features: Features?

    /// What a cluster knows outside its shards.
    package struct Features: Equatable, Sendable {
        package let level: UInt64
        package let encryptedPrefixes: [String]

        package init(level: UInt64, encryptedPrefixes: [String]) {
            self.level = level
            self.encryptedPrefixes = encryptedPrefixes
        }
    }

    package init(id: UInt64, clusterID: [UInt8], time: UInt64, shardCount: UInt32, usesRedis: Bool, isSalvaged: Bool) {
        (self.id, self.clusterID, self.time) = (id, clusterID, time)
        (self.shardCount, self.usesRedis, self.isSalvaged) = (shardCount, usesRedis, isSalvaged)
    }

    package var clusterText: String { NodeIdentity.hex(clusterID) }
}

/// A backup is a header followed by each shard in turn: the pieces of its state, its message bodies and an end.
package enum BackupRecord: Equatable, Sendable {
    package struct Body: Equatable, Sendable {
        package var id: UInt64
        package var bytes: [UInt8]

        package init(id: UInt64, bytes: [UInt8]) { (self.id, self.bytes) = (id, bytes) }
    }

    case header(BackupHeader)
    case state([UInt8])
    /// The ids ascend within a shard.
    case bodies([Body])
    case end(keys: UInt64, messages: UInt64)

    /// A record is ended once it has this size.
    package static let usualBytes: Int = 2 << 20
    /// The size to which the last log entry or message of a record may take it.
    package static let maxBytes: Int = 256 << 20

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .header(let header):
            writer.put(Byte(1), Fixed(header.id), header.time, header.usesRedis, header.isSalvaged)
            writer.raw(header.clusterID)
            writer.u32(header.shardCount)
            if let features = header.features { writer.put(features.level, features.encryptedPrefixes) }
        case .state(let bytes): writer.put(Byte(2), Blob(bytes))
        case .bodies(let bodies):
            writer.u8(3)
            for body in bodies { writer.put(body.id, Blob(body.bytes)) }
        case .end(let keys, let messages): writer.put(Byte(4), keys, messages)
        }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1:
            let (id, time) = try (reader.u64(), reader.varint())
            let (usesRedis, isSalvaged) = try (reader.bool(), reader.bool())
            let (cluster, shards) = try (reader.raw(Handshake.clusterIDBytes), reader.u32())
            guard time < 1 << 40, (1...1 << 16).contains(shards) else { throw .invalidValue(what: "header") }
            var header = BackupHeader(
                id: id,
                clusterID: cluster,
                time: time,
                shardCount: shards,
                usesRedis: usesRedis,
                isSalvaged: isSalvaged
            )
            if !reader.isAtEnd { header.features = try .init(level: reader.read(), encryptedPrefixes: reader.read()) }
            self = .header(header)
        case 2: self = .state(try reader.blob())
        case 3:
            var bodies: [Body] = []
            while !reader.isAtEnd { bodies.append(try Body(id: reader.varint(), bytes: reader.blob())) }
            self = .bodies(bodies)
        case 4: self = try .end(keys: reader.varint(), messages: reader.varint())
        case let tag: throw .unknownTag(what: "backup record", value: UInt64(tag))
        }
        try reader.expectEnd()
    }

    /// A node sends a record in this form, which ends with a checksum.
    package func sealed() -> [UInt8] {
        var writer = ByteWriter()
        encode(into: &writer)
        writer.u32(Checksum.crc32c(writer.bytes))
        return writer.bytes
    }

    package init(sealed bytes: [UInt8]) throws(DecodingError) {
        var reader = try ByteReader(sealed: bytes, end: bytes.count)
        try self.init(decoding: &reader)
    }
}

/// The reason why a backup cannot be written, read or restored, and what to do next.
package struct BackupError: Error, CustomStringConvertible {
    package let description: String

    package init(_ cause: String, _ remedy: String) { description = "\(cause)\n  → \(remedy)" }
}

/// The totals of what a backup holds.
package struct BackupTotals: Equatable, Sendable {
    package private(set) var keys: UInt64 = 0
    package private(set) var messages: UInt64 = 0
    package internal(set) var bytes: Int = 0

    mutating func add(_ record: BackupRecord) {
        if case .end(let keys, let messages) = record {
            (self.keys, self.messages) = (self.keys &+ keys, self.messages &+ messages)
        }
    }
}
