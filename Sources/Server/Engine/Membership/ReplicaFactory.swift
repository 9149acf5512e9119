// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineSettings
import SynclineStorage

/// Makes this node's replicas: at the start from what the disk has, and empty ones when a shard moves here.
struct ReplicaFactory: Sendable {
    static let cacheLease = Interval.milliseconds(2_500)
    /// The drift is in permille; clocks that are disciplined by NTP stay below one.
    private static let clockDrift: UInt64 = 100
    static let countedLease = LeaseKeeper.duration(ofLease: cacheLease, drift: clockDrift)

    let settings: Settings
    private let node: NodeID
    private let arena: ColdArena?
    private let firstTable: PlacementTable?
    /// The map with which the system shard begins feature level 2. Only a founder can have it.
    private let firstMap: ClusterMap?
    let isNewCluster: Bool
    /// The directory may lack what this node has confirmed.
    let hasForgotten: Bool

    init(_ store: NodeStore) {
        (settings, node, arena) = (store.settings, store.directory.node, store.arena)
        (firstTable, isNewCluster) = (store.firstTable, store.isNewCluster)
        hasForgotten = store.directory.hasForgotten
        firstMap = store.map.version <= 1 ? store.map : nil
    }

    func make(_ shard: ShardID, _ number: ReplicaNumber, _ placed: ShardPlacement, from recovered: RecoveredShard?)
        throws -> Replica
    {
        var raft = RaftConfiguration(id: node, founders: placed.founders)
        raft.number = number
        raft.heartbeatInterval = settings.heartbeat
        raft.electionMin = settings.electionMin
        raft.electionMax = settings.electionMax
        if shard == .system {
            let most = LeaseKeeper.patience(withLeases: Self.countedLease, electionMax: settings.electionMax)
            raft.patience = min(raft.patience, most)
        }
        raft.leaseReads = settings.leaseReads
        raft.preferredLeader = placed.holders.first
        // What stays of the log after a snapshot is in memory like the rest of it.
        raft.compactionTailBytes = min(raft.compactionTailBytes, max(1 << 20, settings.snapshotLogBytes / 4))
        try raft.validate()
        var replica = try NodeStartError.naming(shard) { () throws(DecodingError) in
            try Replica(
                configuration: configuration(shard, raft),
                recovered: recovered?.log ?? RecoveredLog(),
                snapshot: recovered?.snapshotBytes,
                seed: .random(in: .min ... .max),
                now: NodeClock.now()
            )
        }
        if hasForgotten { replica.distrustLog(voters: placed.voters) }
        return replica
    }

    private func configuration(_ shard: ShardID, _ raft: RaftConfiguration) -> ReplicaConfiguration {
        var configuration = ReplicaConfiguration(shard: shard, raft: raft, limits: ShardLimits(settings))
        configuration.cacheLease = Self.cacheLease
        // A write waits behind the removals of all shards, because they share the node's log and loops.
        configuration.home.maxRemovals = min(configuration.home.maxRemovals, max(32, 2_048 / settings.shards))
        configuration.maxCacheBytes = settings.cacheStoreBytes / settings.shards
        configuration.maxDirtyCacheBytes = settings.cacheDirtyBytes / settings.shards
        configuration.snapshotLogBytes = settings.snapshotLogBytes
        if let arena { configuration.index = IndexLayout(makeBlock: { arena.block($0) }) }
        guard shard == .system else { return configuration }
        (configuration.proposedPlacement, configuration.firstMap) = (firstTable, firstMap)
        if isNewCluster { configuration.upgradeDelay = .zero }
        return configuration
    }
}

extension ShardLimits {
    init(_ settings: Settings) {
        self.init(isCacheWrittenBack: settings.redis.isBackingStore)
        cachePolicies = settings.cacheStorePolicies
        locks.sessionsPerNamespace = settings.maxSessions
        locks.locksPerNamespace = settings.maxLocks
        locks.waitersPerLock = settings.maxWaiters
        queues.bodyBytes = settings.maxMessageBytes
        queues.publishBytes = max(queues.publishBytes, 2 * settings.maxMessageBytes)
    }
}
