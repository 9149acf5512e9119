// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclineLockCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineWire

/// What each process is told at its start.
extension Simulation {
    func drawLoopCount() -> Int { swarm.hasUnequalSettings ? 1 + Int(random.below(3)) : swarm.loops }

    func configuration(of node: SimNode, directory: DataDirectory) -> EngineConfiguration {
        var engine = EngineConfiguration(directory: directory, registration: node.plainRegistration, firstMap: firstMap)
        engine.zone = node.zone
        if node.index < swarm.nodes, swarm.growth?.origin ?? .peers == .peers {
            engine.peers = (0..<swarm.nodes).map {
                PeerAddress(name: SimNode.name(at: $0), host: "10.0.0.\($0)", port: 7702)
            }
        }
        if let count = swarm.firstKeyShards { engine.found(keyShards: count) }
        configure(&engine.replica.raft)
        configure(&engine.replica)
        configure(&engine.cache)
        engine.router.requestTimeout = swarm.requestTimeout
        engine.router.resendInterval = swarm.resendInterval
        engine.router.waitResendInterval = swarm.waitResendInterval
        engine.log.segmentBytes = swarm.segmentBytes
        engine.snapshots.segmentBytes = swarm.segmentBytes / 8
        engine.snapshots.mergeBytes = swarm.segmentBytes / 32
        engine.snapshots.blockBytes = 512
        engine.snapshots.reserveBytes = 16 << 10
        engine.mapsIndex = false
        engine.tickInterval = min(swarm.heartbeat / 2, swarm.longestTick)
        if let growth = swarm.growth { engine.reportInterval = growth.reportInterval }
        engine.scrubPause = .milliseconds(swarm.faults.contains(where: \.costsNode) ? 2_000 : 20_000)
        engine.memoryLimit = 1 << 40
        if swarm.hasUnequalSettings { vary(&engine) }
        if swarm.cache.storeBytes != nil {
            // The others must keep this node from evicting what their policies protect.
            if node.index == 1, swarm.nodes >= 3, swarm.growth == nil, let all = StorePolicies("allkeys-lru") {
                engine.replica.limits.cachePolicies = all
                engine.cache.requestor.storePolicies = all
                engine.replica.maxCacheBytes /= 2
            }
            engine.cache.requestor.storeBytes = engine.replica.maxCacheBytes / swarm.shards
        }
        options.plant(in: &engine)
        return engine
    }

    /// Changes the settings in which the nodes of a cluster may differ.
    private func vary(_ engine: inout EngineConfiguration) {
        engine.log.segmentBytes = (swarm.segmentBytes / 2) << Int(random.below(3))
        engine.replica.snapshotLogBytes <<= Int(random.below(3))
        engine.cache.limitBytes <<= Int(random.below(3))
        engine.cache.requestor.policy = random.chance(1, in: 2) ? .s3fifo : .leastRecentlyUsed
        // A lease for reads counts on the election timeout of the others.
        guard !swarm.leaseReads, random.chance(1, in: 2) else { return }
        engine.replica.raft.heartbeatInterval = swarm.heartbeat * 3 / 2
        engine.replica.raft.electionMin = swarm.electionMin * 3 / 2
        engine.replica.raft.electionMax = swarm.electionMax * 3 / 2
    }

    private func configure(_ raft: inout RaftConfiguration) {
        raft.heartbeatInterval = swarm.heartbeat
        raft.electionMin = swarm.electionMin
        raft.electionMax = swarm.electionMax
        raft.patience = swarm.patience
        raft.leaseReads = swarm.leaseReads
        raft.clockDriftPermille = swarm.clockDriftPermille
        raft.maxInflightAppends = swarm.maxInflightAppends
        raft.maxInflightBytes = swarm.maxInflightBytes
        raft.maxBatchBytes = swarm.maxBatchBytes
        raft.maxUncommittedBytes = swarm.maxUncommittedBytes
        raft.snapshotChunkBytes = swarm.snapshotChunkBytes
        raft.compactionTailEntries = swarm.compactionTailEntries
        if let growth = swarm.growth { raft.learnerPatience = growth.learnerPatience }
    }

    private func configure(_ replica: inout ReplicaConfiguration) {
        replica.limits = Self.limits(swarm, options)
        replica.snapshotLogBytes = swarm.snapshotLogBytes
        replica.digestInterval = swarm.digestInterval
        replica.cacheLease = swarm.cache.lease
        if let bytes = swarm.cache.storeBytes { replica.maxCacheBytes = bytes }
        replica.home.shardCount = swarm.shards
        if let range = swarm.range {
            replica.home.range = range
            replica.home.longValueBytes = 0
        }
        replica.home.movePause = swarm.movePause
        replica.home.connectedPatience = swarm.patience
        if let transactions = swarm.transactions {
            replica.home.holdTime = transactions.holdTime
            replica.home.outcomeDelay = transactions.outcomeDelay
            replica.home.pieceDelay = transactions.pieceDelay
            if transactions.grantsNoLines { replica.home.maxLines = 0 }
        }
        if let growth = swarm.growth { replica.driver = growth.timing }
    }

    private func configure(_ cache: inout EngineConfiguration.Cache) {
        let modes = transactions?.keys.map { (prefix: Array($0.key.name), durability: $0.durability) } ?? []
        cache.rules = DurabilityRules(namespaces: modes.sorted { $0.prefix.count > $1.prefix.count })
        cache.limitBytes = swarm.cache.limitBytes
        if let collects = swarm.transactions?.collects { cache.transactions.patience = collects }
        // A run would take too long to reach the real limit.
        cache.transactions.maxKeys = EntrySize.largest.keys
        if let piece = swarm.piece {
            cache.transactions.entry = piece
            cache.transactions.piece = piece
            if let delay = swarm.transactions?.pieceDelay { cache.transactions.renewalInterval = delay / 8 }
        }
        // The state releases at once what Redis has, so that most requests need it.
        cache.heldBytes = 0
        cache.countedLease = swarm.cache.keeper
        cache.renewalInterval = swarm.cache.renewal
        cache.journalSegmentBytes = 2 << 10
        cache.requestor.policy = swarm.cache.policy
        cache.requestor.resendInterval = swarm.cache.resendInterval
        cache.requestor.flushInterval = swarm.cache.flushInterval
        cache.requestor.storePolicies = swarm.cache.storePolicies
    }

    static func limits(_ swarm: Swarm, _ options: SimulationOptions) -> ShardLimits {
        var limits = LockLimits()
        limits.waitersPerLock = swarm.waitersPerLock
        limits.holdsPerSession = swarm.holdsPerSession
        #if PLANTED_BUGS
            limits.plantedBug = options.plantedLockBug
        #endif
        var queueLimits = swarm.queues.limits
        #if PLANTED_BUGS
            queueLimits.plantedBug = options.plantedQueueBug
        #endif
        var all = ShardLimits(locks: limits, queues: queueLimits)
        all.isCacheWrittenBack = swarm.hasRedis
        all.cachePolicies = swarm.cache.storePolicies
        #if PLANTED_BUGS
            all = all.planting(options.plantedClusterBug).planting(commitBug: options.plantedTransactionBug)
        #endif
        return all
    }
}
