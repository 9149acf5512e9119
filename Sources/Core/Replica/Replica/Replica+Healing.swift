// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
package import SynclineQueueCore
import SynclineRaftCore

/// What a replica needs in order to ask for a new replica in its place.
struct Replacement: Sendable {
    fileprivate static let interval = Interval.milliseconds(500)
    /// A disk that spoils every replica must not keep the cluster copying without a pause.
    private static let shortestLife = Interval.milliseconds(3_000)

    fileprivate let earliest: Instant
    /// The nodes that may lead the shard. There are none at feature level 1, where members cannot change.
    fileprivate var nodes: [NodeID] = []
    /// The time of the next request, once the replica has halted.
    var due: Instant?
    /// The time of the next word to the other voters, for a replica that has replaced a lost one under its number.
    fileprivate var nextStanding = Instant.zero

    init(now: Instant) { earliest = now + Self.shortestLife }

    mutating func follow(_ placement: ShardPlacement) { nodes = placement.holders + placement.leaving }
}

/// A damaged replica is mended from the others, or replaced by an ordinary change of members.
extension Replica {
    /// A new replica would not help with what the program cannot understand, so that is left to `halt`.
    mutating func haltUntilReplaced(_ reason: String, _ now: Instant, _ effects: inout ReplicaEffects) {
        halt("\(reason); the other replicas replace this copy if they are a majority", &effects)
        if !isPlanted("haltedStays") { replacement.due = max(now, replacement.earliest) }
    }

    mutating func halt(contradictedAt index: LogIndex, _ now: Instant, _ effects: inout ReplicaEffects) {
        let reason = "the leader of \(shard) contradicts the committed entry \(index), so some disks have gone back"
        haltUntilReplaced(reason, now, &effects)
    }

    mutating func stepHalted(_ input: ReplicaInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch input {
        case .request(let from, let routed): reply(.notLeader(hint: nil), routed.id, to: from, &effects)
        case .peerConnected(let node, let version): peerVersions[node] = version
        case .cluster(.map(let map)): replacement.follow(map[shard])
        case .tick:
            guard let due = replacement.due, now >= due else { return }
            replacement.due = now + Replacement.interval
            for node in replacement.nodes { send(.broken(configuration.raft.number), to: node, &effects) }
        default: break
        }
    }

    mutating func tellStanding(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard now >= replacement.nextStanding else { return }
        replacement.nextStanding = now + Replacement.interval
        for node in raft.witnesses { send(.standing(raft.standing), to: node, &effects) }
    }

    mutating func renewSnapshot(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard state.applied == raft.snapshotIndex else { return takeSnapshot(now, &effects) }
        drive(.noOp, now, &effects)
        if let leader = raft.leader { send(.wantsEntry, to: leader, &effects) }
    }

    /// Returns the messages in the range whose bodies are still needed.
    package func liveMessages(in range: ClosedRange<UInt64>) -> [UInt64] {
        var ids: [UInt64] = []
        state.queues.forEachLiveBody(from: MessageID(rawValue: range.lowerBound)) { run in
            ids += (run.first.rawValue..<run.first.rawValue + UInt64(run.count)).filter(range.contains)
            return run.first.rawValue <= range.upperBound
        }
        return ids
    }

    /// Returns nil unless the message is live and its entry is in memory. This is mutating only in name.
    package mutating func bodyInLog(_ id: UInt64) -> StoredMessage? {
        let id = MessageID(rawValue: id)
        return state.queues.isLive(id) ? inLog(id) : nil
    }
}
