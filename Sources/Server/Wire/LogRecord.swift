// SPDX-License-Identifier: Apache-2.0
package import Primitives
package import RaftCore

/// One shard's position as a segment began: what a reader must know when the segments before it are gone.
package struct ShardCheckpoint: Equatable, Sendable {
    package var shard: ShardID
    package var hardState: HardState
    package var snapshot: SnapshotMetadata?

    package init(shard: ShardID, hardState: HardState, snapshot: SnapshotMetadata?) {
        self.shard = shard
        self.hardState = hardState
        self.snapshot = snapshot
    }
}

/// What the write-ahead log holds. Tags are never reused; an unknown one stops recovery (the versioning rule).
package enum LogRecord: Equatable, Sendable {
    case hardState(ShardID, HardState)
    /// Consecutive entries; those at or above the first index that were there before are replaced.
    case entries(ShardID, [Entry])
    /// The log begins after this snapshot; entries after it stay.
    case snapshot(ShardID, SnapshotMetadata)
    /// The log begins after this snapshot and holds nothing yet: entries after it are dead too.
    case reset(ShardID, SnapshotMetadata)
    /// First record of every segment: all shards known by then.
    case checkpoint([ShardCheckpoint])
    /// Written when the log is closed in order: everything before it was durable.
    case closed
}

extension LogRecord: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .hardState(let shard, let state): writer.put(Byte(1), shard, state)
        case .entries(let shard, let entries):
            writer.put(Byte(2), shard)
            Entry.encode(entries, into: &writer)
        case .snapshot(let shard, let metadata): writer.put(Byte(3), shard, metadata)
        case .checkpoint(let shards): writer.put(Byte(4), shards)
        case .closed: writer.u8(5)
        case .reset(let shard, let metadata): writer.put(Byte(6), shard, metadata)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .hardState(reader.read(), reader.read())
        case 2: self = try .entries(reader.read(), Entry.decodeList(&reader))
        case 3: self = try .snapshot(reader.read(), reader.read())
        case 4: self = try .checkpoint(reader.list(limit: Int(UInt16.max) + 1, "shards"))
        case 5: self = .closed
        case 6: self = try .reset(reader.read(), reader.read())
        case let tag: throw .unknownTag(what: "log record", value: UInt64(tag))
        }
    }
}

extension ShardCheckpoint: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(shard, hardState, snapshot) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(shard: reader.read(), hardState: reader.read(), snapshot: reader.read())
    }
}
