// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePorts
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// A node below its services: its disk, its loops with their replicas, and its cache. The server and the simulator
/// both make one, and then call `start` of each loop on that loop.
package struct Engine: Sendable {
    package let context: NodeContext
    /// The receiver of what the links bring.
    package let relay: PeerRelay
    package let backingStore: (any BackingStore)?

    /// Reads the disk, which may take long.
    package init(_ configuration: EngineConfiguration, environment: NodeEnvironment) throws {
        var store = try NodeStore(configuration, environment)
        let context = NodeContext(configuration, environment, store: store)
        self.context = context
        relay = PeerRelay(context)
        if let replay = store.replay.take() {
            for key in replay.keys {
                guard let found = replay[key] else { continue }
                let shard = configuration.map.layout.shard(of: key.hash)
                context.cache.stripes[Int(shard.rawValue)].requestor.withLock { $0.putBack(key, found.data) }
            }
        }
        for shard in configuration.map.shardIDs {
            // It is taken out, so that what was read does not stay in memory beside what it becomes.
            try context.loop(ofShard: shard).recover(shard, from: store.recovered.removeValue(forKey: shard))
        }
        backingStore = try environment.makeBackingStore? { [unowned context] loss in
            for loop in context.loops { loop.post(.perform { $0.backingStore?.lost(loss) }) }
        }
        guard let backingStore else { return }
        for loop in context.loops {
            loop.backingStore = LoopBackingStore(
                loop: loop,
                redis: backingStore,
                storeLimit: configuration.cache.heldBytes
            )
        }
    }

    /// Writes what is left and closes the files. The loops must have stopped.
    package func close() {
        context.cache.journal.close()
        context.writer.close()
    }

    /// Frees an engine whose loops will never run again, in a process that goes on. Its parts refer to each other.
    package func dismantle() {
        context.writer.forgetWaiters()
        context.cache.journal.forgetWaiters()
        context.onScripts = { _, _ in }
        context.makeBatchRunner = { _ in nil }
        context.onChannels = { _, _ in }
        context.onLeftOut = {}
        for loop in context.loops { loop.dismantle() }
        context.adopt([])
    }
}

extension ShardLoop {
    fileprivate func recover(_ shard: ShardID, from recovered: RecoveredShard?) throws {
        guard let record = ReplicaDecision.atStart(recovered?.replica, map[shard], node: context.node) else { return }
        guard record.isHeld else { return copies.records[shard] = record }
        let replica = try context.replicas.make(shard, record.number, map[shard], from: recovered)
        let configuration = replica.configuration
        if let stored = replica.state.placement, let table = configuration.proposedPlacement, stored != table {
            throw NodeStartError.placementDiffers(stored: stored.version)
        }
        let held = replica.state.cache.store.bytes - replica.state.cache.store.evictableBytes
        if !configuration.limits.isCacheWrittenBack, held > configuration.maxCacheBytes {
            context.log.warning(
                "a shard's part of the cache exceeds cache-store-bytes: it takes no more until keys are removed",
                metadata: ["shard": "\(shard)", "held": "\(held)", "allowed": "\(configuration.maxCacheBytes)"]
            )
        }
        let hosted = host(replica, record, BodyStore(recovered?.bodies ?? .empty))
        if let damage = recovered?.damage {
            context.metrics.damage.found.increment()
            hosted.replica.step(.bodiesDamaged("\(damage)"), now: clock.now(), into: &hosted.gathered)
        }
        observer?.hosts(hosted, record: record, isEmpty: false)
    }
}
