// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

/// What a node asks a peer for an operator, whose grants it has checked.
enum PeerQuestion: Sendable, ByteCodable {
    /// The answer is a `NodeReport`.
    case report
    /// The answer is a `FoundLocks`.
    case findLocks(LockSearch, [ShardID])
    /// The answer lists the shards that the node leads.
    case drain(Bool)
    /// The answer says whether the target leads.
    case assignLeader(ShardID, NodeID)
    /// The answer has a `ShardLead` for each shard that the node leads.
    case leads
    /// The answer has a `StoredMessage` or nil for each of these ids.
    case bodies(ShardID, [UInt64])
    /// The answer is empty.
    case echo
    /// The answer is the `LargestKeys` of the shards that the node leads.
    case largestKeys
    /// The services know what it means, and answer it.
    case activity([UInt8])

    var timeout: Interval {
        switch self {
        case .report, .leads, .echo, .activity: .milliseconds(1_500)
        case .findLocks, .drain, .assignLeader, .bodies, .largestKeys: .milliseconds(5_000)
        }
    }

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .report: writer.put(Byte(1))
        case .findLocks(let search, let shards): writer.put(Byte(2), search, shards)
        case .drain(let isDrained): writer.put(Byte(3), isDrained)
        case .assignLeader(let shard, let target): writer.put(Byte(4), shard, target)
        case .leads: writer.put(Byte(5))
        case .bodies(let shard, let ids): writer.put(Byte(6), shard, ids)
        case .echo: writer.put(Byte(7))
        case .largestKeys: writer.put(Byte(8))
        case .activity(let question): writer.put(Byte(9), Blob(question))
        }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = .report
        case 2: self = try .findLocks(reader.read(), reader.read())
        case 3: self = try .drain(reader.read())
        case 4: self = try .assignLeader(reader.read(), reader.read())
        case 5: self = .leads
        case 6: self = try .bodies(reader.read(), reader.read())
        case 7: self = .echo
        case 8: self = .largestKeys
        case 9: self = try .activity(reader.blob())
        case let tag: throw .unknownTag(what: "peer question", value: UInt64(tag))
        }
    }
}
