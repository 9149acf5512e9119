// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
package import NIOPosix
import Synchronization
package import SynclineBackingStore
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
package import SynclineSettings
package import SynclineStorage

/// The steps that give a node its loops, its cache and its shards, in their order.
package enum EngineStart {
    package static func makeLoops(
        _ settings: Settings,
        _ group: MultiThreadedEventLoopGroup,
        _ context: NodeContext
    ) -> [ShardLoop] {
        group.makeIterator().enumerated().map { index, loop in
            // Request ids must never repeat, also not after a disk was replaced: nothing kept on a disk decides them.
            var configuration = RouterConfiguration(
                node: context.node,
                origin: .random(in: 1 ... .max),
                placement: context.map.placement
            )
            configuration.requestTimeout = settings.requestTimeout
            return ShardLoop(loop: loop, index: index, context: context, router: Router(configuration: configuration))
        }
    }

    /// The node's cache: its lines are spread over the loops as the shards are.
    package static func attachCache(
        _ settings: Settings,
        _ store: inout NodeStore,
        _ context: NodeContext
    ) async throws {
        let identity = store.directory.identity
        let cache = NodeCache(settings, journal: store.journal)
        if let replay = store.replay.take() {
            for key in replay.keys {
                guard let found = replay[key] else { continue }
                cache.stripe(key.hash).requestor.withLock { $0.putBack(key, found.data) }
            }
        }
        for loop in context.loops {
            try await loop.loop.submit {
                let loopCache = LoopCache(loop: loop, cache: cache)
                if loop.index == 0 {
                    loopCache.keeper = LeaseKeeper(
                        node: context.node,
                        incarnation: identity.incarnation << 20,
                        duration: ReplicaFactory.countedLease,
                        interval: LeaseKeeper.interval
                    )
                }
                loop.cache = loopCache
            }.get()
        }
    }

    /// Returns nil if the backing store is the cluster.
    package static func attachBackingStore(
        _ settings: Settings,
        _ identity: NodeIdentity,
        _ context: NodeContext
    ) async throws -> RedisBackingStore? {
        guard let address = settings.redis.address else { return nil }
        let cluster = identity.clusterID.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let redis = try RedisBackingStore(
            address,
            cluster: cluster,
            configuration: settings.redis.configuration,
            eventLoop: context.loops[0].loop,
            logger: context.log
        ) { [unowned context] loss in
            for loop in context.loops { loop.post(.perform { $0.backingStore?.lost(loss) }) }
        }
        settings.redis.followPassword(
            for: redis,
            every: settings.reload,
            on: context.loops[0].loop,
            logger: context.log
        )
        let storeLimit = settings.cacheStoreBytes / settings.shards
        for loop in context.loops {
            try await loop.loop.submit {
                loop.backingStore = LoopBackingStore(loop: loop, redis: redis, storeLimit: storeLimit)
            }.get()
        }
        return redis
    }

    package static func hostShards(
        _ settings: Settings,
        _ store: inout NodeStore,
        _ context: NodeContext
    ) async throws {
        let map = store.map
        for shard in map.shardIDs {
            // Taken out, so that what was read does not stay in memory beside what it becomes.
            let recovered = store.recovered[Int(shard.rawValue)].take()
            guard let record = ReplicaDecision.atStart(recovered?.replica, map[shard], node: context.node) else {
                continue
            }
            let loop = context.loop(ofShard: shard)
            guard record.isHeld else {
                try await loop.loop.submit { loop.copies.records[shard] = record }.get()
                continue
            }
            let replica = try context.replicas.make(shard, record.number, map[shard], from: recovered)
            if let stored = replica.state.placement, let table = store.firstTable, stored != table {
                throw NodeStartError.placementDiffers(stored: stored.version)
            }
            let configuration = replica.configuration
            let held = replica.state.cache.store.bytes - replica.state.cache.store.evictableBytes
            if !settings.redis.isBackingStore, held > configuration.maxCacheBytes {
                context.log.warning(
                    "a shard's part of the cache exceeds cache-store-bytes: it takes no more until keys are removed",
                    metadata: ["shard": "\(shard)", "held": "\(held)", "allowed": "\(configuration.maxCacheBytes)"]
                )
            }
            let bodies = BodyStore(recovered?.bodies ?? .empty)
            let damage = recovered?.damage
            try await loop.loop.submit { loop.host(replica, record, bodies, damage: damage) }.get()
        }
    }
}
