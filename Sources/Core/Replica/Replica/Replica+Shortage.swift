// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
package import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

extension Replica {
    /// The messages that may get a record by their first delivery while memory is short.
    static let spareRecords = 8_192

    mutating func note(_ found: Shortage?, _ now: Instant) {
        shortage = found
        awaitsDiskUntil = found?.patience.map { now + $0 }
        recordsAtShortage = state.queues.recordCount
    }

    /// On each tick.
    mutating func watchShortage(_ now: Instant, _ effects: inout ReplicaEffects) {
        if let until = awaitsDiskUntil {
            if now >= until { awaitsDiskUntil = nil }
            tellFitness(now, &effects)
        }
        // A replica has to store whatever its leader accepts, so only the leader can refuse for it.
        guard shortage?.isOfFollowers ?? true else { return }
        var found: Shortage?
        if isLeading, raft.hasFollowerOutOfMemory(now: now) { found = .followerMemory }
        if isLeading, raft.needsFullFollower { found = .followerDisks }
        if found != shortage { note(found, now) }
    }

    /// What the shard takes of a node. Adding it up takes a step for each queue.
    package var size: ShardSize {
        var size = ShardSize(shard: shard)
        size.keyBytes = state.cache.store.isWrittenBack ? 0 : state.cache.store.countedBytes
        size.keptKeyBytes = max(0, size.keyBytes - state.cache.store.evictableBytes)
        size.memoryBytes = state.cache.store.memoryBytes + state.queues.memoryBytes + state.locks.memoryBytes
        size.stateBytes = snapshots.nextStateBytes(of: state, last: raft.snapshotStateBytes)
        size.bodyBytes = Int(clamping: state.queues.bodyBytes)
        return size
    }

    /// While new work waits for the disk, the router is made to ask again.
    mutating func refuse(
        _ routed: RoutedRequest,
        to node: NodeID,
        for shortage: Shortage,
        _ effects: inout ReplicaEffects
    ) {
        guard awaitsDiskUntil == nil else { return reply(.notLeader(hint: nil), routed.id, to: node, &effects) }
        refuse(routed, to: node, Self.refusal(for: shortage), &effects)
    }

    func refuses(_ command: ShardCommand, for shortage: Shortage) -> Bool {
        switch command {
        case .cache(let change) where shortage.isOfLimitedMemory && change.onlyRenews: false
        // Consumers that settle nothing would bring a backlog from the disk into memory.
        case .queue(.receive(let receive)) where shortage.isOfLimitedMemory:
            state.queues.recordCount >= recordsAtShortage + Self.spareRecords
                && state.queues.needsRecord(toDeliverFrom: receive.queue)
        default: command.needsRoom
        }
    }
}

extension Shortage {
    var isOfFollowers: Bool { self == .followerMemory || self == .followerDisks }
    fileprivate var isOfLimitedMemory: Bool { if case .memoryLimit = self { true } else { self == .followerMemory } }
}
