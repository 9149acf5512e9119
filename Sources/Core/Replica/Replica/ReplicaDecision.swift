// SPDX-License-Identifier: Apache-2.0
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineRaftCore

/// Says what a node does about its replica of a shard. No replica concludes from its own log that it was removed,
/// because a learner replays memberships that do not name it. Only a leader's message begins a replica, and only the
/// map or a newer replica ends one.
package enum ReplicaDecision: Equatable, Sendable {
    /// The message is for the replica that the node has.
    case deliver
    case drop
    /// The node logs this record. If it is held, an empty replica with its number starts. Otherwise the replica stops,
    /// its files go once the record is durable, and no replica of the shard begins before they are gone.
    case record(ReplicaRecord)

    /// Returns what a node holds at its start, given the last record in its log.
    package static func atStart(_ logged: ReplicaRecord?, _ shard: ShardPlacement, node: NodeID) -> ReplicaRecord? {
        logged ?? (shard.founders.contains(node) ? .founder : nil)
    }

    /// Decides about a message for the replica with `number`.
    ///
    /// - Parameter acceptsLoss: the operator has accepted that this node forgot its replicas, so it may vote without
    ///   one.
    package static func on(
        _ message: RaftMessage,
        to number: ReplicaNumber,
        _ record: ReplicaRecord?,
        of shard: ShardID,
        node: NodeID,
        _ map: ClusterMap,
        acceptsLoss: Bool = false
    ) -> ReplicaDecision {
        if let record, number <= record.number { return record.isHeld && number == record.number ? .deliver : .drop }
        guard message.feeds || acceptsLoss, map.version >= max(number.goal, record?.mapVersion ?? 0),
            acceptsLoss ? map[shard].lists(node) : map[shard].holders.contains(node)
        else { return .drop }
        // A leader gives a node a newer number only after a membership without its older replica is committed.
        if let record, record.isHeld { return .record(record.deleted(by: map)) }
        return .record(ReplicaRecord(number: number, isHeld: true, mapVersion: map.version))
    }

    /// Returns the record that deletes the replica, if the shard has settled without it.
    package static func deletion(_ record: ReplicaRecord?, of shard: ShardID, node: NodeID, _ map: ClusterMap)
        -> ReplicaRecord?
    {
        guard let record, record.isHeld, map.version > record.mapVersion, !map[shard].lists(node) else { return nil }
        return record.deleted(by: map)
    }
}

extension ReplicaRecord {
    fileprivate func deleted(by map: ClusterMap) -> ReplicaRecord {
        ReplicaRecord(number: number, isHeld: false, mapVersion: map.version)
    }
}

extension PeerMessage {
    /// Between replicas that date from the bootstrap, it has the form that every version reads.
    package init(_ envelope: Envelope, of shard: ShardID, from own: ReplicaNumber) {
        self =
            own == .zero && envelope.number == .zero
            ? .raft(shard, envelope.message) : .member(shard, from: own, to: envelope.number, envelope.message)
    }
}
