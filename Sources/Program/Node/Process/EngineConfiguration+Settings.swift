// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineCacheCore
import SynclineEngine
import SynclineFormats
import SynclineLockCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineSettings
import SynclineStorage

extension EngineConfiguration {
    /// - Parameter address: The address at which peers reach the node.
    init(_ settings: Settings, directory: DataDirectory, address: HostPort, logger: Logger) throws {
        try self.init(
            directory: directory,
            registration: settings.registration(at: address),
            firstMap: ClusterMap(settings)
        )
        zone = try settings.startingZone(in: directory, logger: logger)
        peers = settings.peers
        isClusterIDGiven = settings.clusterID != nil

        replica.raft.heartbeatInterval = settings.heartbeat
        replica.raft.electionMin = settings.electionMin
        replica.raft.electionMax = settings.electionMax
        replica.raft.leaseReads = settings.leaseReads
        // What stays of the log after a snapshot is in memory like the rest of it.
        replica.raft.compactionTailBytes = min(
            replica.raft.compactionTailBytes,
            max(1 << 20, settings.snapshotLogBytes / 4)
        )
        replica.limits = ShardLimits(settings)
        replica.maxCacheBytes = settings.cacheStoreBytes
        replica.home.shardCount = settings.shards
        replica.maxDirtyCacheBytes = settings.cacheDirtyBytes / settings.shards
        replica.snapshotLogBytes = settings.snapshotLogBytes
        if directory.storedMap == nil { replica.proposedPlacement = try PlacementTable(settings) }
        // Several loops can share the work only if the keys are spread.
        if !settings.redis.isBackingStore, settings.keyShards > 0 || settings.loops == 1 {
            found(keyShards: settings.keyShards)
        }
        router.requestTimeout = settings.requestTimeout

        cache.rules = settings.cacheRules
        cache.limitBytes = settings.cacheBytes
        cache.heldBytes = replica.maxCacheBytes / settings.shards
        cache.storePolicyText = settings.cacheStorePolicy
        cache.requestor.policy = settings.cacheEviction
        cache.requestor.storePolicies = settings.cacheStorePolicies
        if !settings.redis.isBackingStore { cache.requestor.storeBytes = replica.maxCacheBytes / settings.shards }
        cache.requestor.flushInterval = settings.cacheFlush

        log.segmentBytes = settings.walSegmentBytes
        snapshots.reserveBytes = max(snapshots.reserveBytes, settings.walSegmentBytes / 2)
        tickInterval = min(tickInterval, settings.heartbeat / 4)
        scrubPause = settings.scrubPause
        memoryLimit = settings.memoryLimit
        settings.checkMemory(logger: logger)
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

extension Settings {
    fileprivate func startingZone(in directory: DataDirectory, logger: Logger) throws -> Zone? {
        guard let kept = try zone(after: directory.storedMap?.node(directory.node)?.zone) else { return nil }
        if zone == nil {
            logger.warning(
                "the setting zone is empty, but the node keeps its zone; --accept-zone-change would give it up",
                metadata: ["zone": "\(kept)"]
            )
        }
        return kept
    }

    /// Warns if what the operator has set cannot fit.
    fileprivate func checkMemory(logger: Logger) {
        let bytes = cacheBytes + decryptedBytes + cacheStoreBytes
        guard let memoryLimit, bytes > memoryLimit - MemoryGuard.reserve(of: memoryLimit) else { return }
        logger.warning(
            "cache-bytes and cache-store-bytes together exceed what the memory limit allows: writes may be refused",
            metadata: [
                "cache-bytes": "\(SettingKind.bytesText(cacheBytes))",
                "cache-store-bytes": "\(SettingKind.bytesText(cacheStoreBytes))",
                "memory-limit": "\(SettingKind.bytesText(memoryLimit))",
            ]
        )
    }
}
