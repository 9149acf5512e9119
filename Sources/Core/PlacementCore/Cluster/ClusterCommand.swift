// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A change of the cluster map. Each names the state or version that it expects, so a late one changes nothing, and
/// each may be repeated.
package enum ClusterCommand: Sendable, Equatable {
    // A joining node or an operator asks for these.

    /// Only the leader fills in `replacing`: the silent node that has the name so far.
    case join(name: String, ticket: [UInt8], Registration, replacing: NodeID? = nil)
    case leave(NodeID)
    case cancelLeave(NodeID)
    /// The replacement of a dead node, without waiting for `replace-after`.
    case remove(NodeID)
    /// Without `from`, the holder that has most replicas gives its replica up.
    case move(ShardID, to: NodeID, from: NodeID?)
    case configure([ClusterSetting])
    /// The leader turns this into `begin`, in which the nodes that it names are down.
    case finishUpgrade(without: [NodeID])
    /// It needs feature level 8.
    case chooseKeyEvents(UInt64)

    // The system shard's leader proposes these on its own account.

    case begin(ClusterMap)
    case register(NodeID, Registration)
    case setState(NodeID, from: ClusterNode.State, to: ClusterNode.State)
    case place(ShardID, after: UInt64, holders: [NodeID])
    case settle(ShardID, version: UInt64)
    /// The node holds nothing any more, and its id goes to `removed`.
    case forget(NodeID)
    case raise(level: UInt64)
    /// It needs feature level 4.
    case setZone(NodeID, Zone?)
    /// Slots begin or have ended their moves. It needs feature level 7.
    case placeSlots([SlotPlace])
    /// The cluster's own choice of a number of shards for the keys. It needs feature level 7.
    case chooseKeyShards(UInt64)

    /// Whether it says in how many shards the keys are to be.
    package var movesKeys: Bool {
        if case .configure(let settings) = self { settings.contains { $0.option == .keyShards } } else { false }
    }
}

package enum ClusterAnswer: Sendable, Equatable {
    /// The map of this version has the change.
    case done(version: UInt64)
    case joined(NodeID, version: UInt64)
    /// Nothing changed. The reason is a sentence for the operator, with what to do.
    case refused(ClusterRefusal, reason: String)
}

package enum ClusterRefusal: UInt8, ByteCodable, Sendable {
    case invalid = 1
    case notFound = 2
    /// The cluster is at feature level 1, or a node's program is too old for what was asked.
    case upgradeFirst = 3
    /// The node of that name has been heard from lately. A later attempt succeeds if it stays silent.
    case answers = 4
    case tooFewNodes = 5
    /// The state of a node or shard does not allow it.
    case conflict = 6
}

extension ClusterCommand: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .join(let name, let ticket, let registration, let replacing):
            writer.put(Byte(1), name, Blob(ticket), registration, replacing)
        case .leave(let node): writer.put(Byte(2), node)
        case .cancelLeave(let node): writer.put(Byte(3), node)
        case .remove(let node): writer.put(Byte(4), node)
        case .move(let shard, let target, let source): writer.put(Byte(5), shard, target, source)
        case .configure(let settings): writer.put(Byte(6), settings)
        case .finishUpgrade(let without): writer.put(Byte(7), without)
        case .begin(let map): writer.put(Byte(8), map)
        case .register(let node, let registration): writer.put(Byte(9), node, registration)
        case .setState(let node, let old, let new): writer.put(Byte(10), node, old, new)
        case .place(let shard, let version, let holders): writer.put(Byte(11), shard, version, holders)
        case .settle(let shard, let version): writer.put(Byte(12), shard, version)
        case .forget(let node): writer.put(Byte(13), node)
        case .raise(let level): writer.put(Byte(14), level)
        case .setZone(let node, let zone): writer.put(Byte(15), node, zone)
        case .placeSlots(let places): writer.put(Byte(16), places)
        case .chooseKeyShards(let count): writer.put(Byte(17), count)
        case .chooseKeyEvents(let kinds): writer.put(Byte(18), kinds)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1:
            self = try .join(
                name: reader.read(),
                ticket: reader.blob(limit: DecodeLimit.text),
                reader.read(),
                replacing: reader.read()
            )
        case 2: self = try .leave(reader.read())
        case 3: self = try .cancelLeave(reader.read())
        case 4: self = try .remove(reader.read())
        case 5: self = try .move(reader.read(), to: reader.read(), from: reader.read())
        case 6: self = try .configure(reader.read())
        case 7: self = try .finishUpgrade(without: reader.read())
        case 8: self = try .begin(reader.read())
        case 9: self = try .register(reader.read(), reader.read())
        case 10: self = try .setState(reader.read(), from: reader.read(), to: reader.read())
        case 11: self = try .place(reader.read(), after: reader.read(), holders: reader.read())
        case 12: self = try .settle(reader.read(), version: reader.read())
        case 13: self = try .forget(reader.read())
        case 14: self = try .raise(level: reader.position("level"))
        case 15: self = try .setZone(reader.read(), reader.read())
        case 16: self = try .placeSlots(reader.list(limit: PlacementLimits.shards, "slots"))
        case 17: self = try .chooseKeyShards(reader.read())
        case 18: self = try .chooseKeyEvents(reader.read())
        case let tag: throw .unknownTag(what: "cluster command", value: UInt64(tag))
        }
    }
}

extension ClusterAnswer: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .done(let version): writer.put(Byte(1), version)
        case .joined(let node, let version): writer.put(Byte(2), node, version)
        case .refused(let refusal, let reason): writer.put(Byte(3), refusal, reason)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .done(version: reader.read())
        case 2: self = try .joined(reader.read(), version: reader.read())
        case 3: self = try .refused(reader.read(), reason: reader.read())
        case let tag: throw .unknownTag(what: "cluster answer", value: UInt64(tag))
        }
    }
}
