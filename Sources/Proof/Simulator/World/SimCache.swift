// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// What a node holds of one shard's lines. A class, because a requestor cannot be copied.
final class SimStripe {
    let shard: ShardID
    var requestor: CacheRequestor

    init(shard: ShardID, configuration: RequestorConfiguration) {
        self.shard = shard
        requestor = CacheRequestor(configuration: configuration)
    }

    /// Returns what a read would be answered without a message.
    func line(_ key: CacheKey, now: Instant) -> LineData? {
        guard let slot = key.bytes.withUnsafeBytes({ requestor.hit(key.hash, $0, now: now) }) else { return nil }
        let value = requestor.lines.exists(slot) ? [UInt8](requestor.lines.value(slot)) : nil
        return LineData(value: value, version: requestor.lines.version(slot))
    }
}

/// The cache of one process of a node: empty at its start, and gone with it.
final class SimCache {
    let stripes: [SimStripe]
    var keeper: LeaseKeeper
    /// Who was named in the request that is not answered yet.
    var asked: LeaseKeeper.Request?
    var planner: EvictionPlanner
    var gathered: GatheredWrites
    /// Counts uses of lines.
    var tick: UInt64 = 1
    var isShedding = false
    var coordinator: SimCoordinator?

    init(node: NodeID, incarnation: UInt32, swarm: Swarm, configuration: RequestorConfiguration) {
        stripes = (0..<swarm.shards).map { SimStripe(shard: ShardID(UInt16($0)), configuration: configuration) }
        gathered = GatheredWrites(shards: swarm.shards)
        keeper = LeaseKeeper(
            node: node,
            incarnation: UInt64(incarnation) << 20,
            duration: swarm.cache.keeper,
            interval: swarm.cache.renewal,
            maxOpen: 1
        )
        planner = EvictionPlanner(
            policy: swarm.cache.policy,
            tables: swarm.shards,
            limitBytes: swarm.cache.limitBytes
        )
    }

    func stripe(_ key: CacheKey) -> SimStripe {
        stripes[Int(CacheKey.shard(hash: key.hash, count: stripes.count).rawValue)]
    }

    /// Whether the node may have written the key without the log.
    func mayOwn(_ key: CacheKey) -> Bool {
        let stripe = stripe(key)
        let isOwned = stripe.requestor.lines.find(key).map { stripe.requestor.lines.state($0) != .shared } ?? false
        return isOwned || stripe.requestor.isWriting(key)
    }

    /// How long it still runs is not known.
    func endLease() {
        for stripe in stripes { stripe.requestor.endLease() }
        keeper.giveUp()
    }

    func nextTick() -> UInt64 {
        tick += 1
        return tick
    }

    var isIdle: Bool { stripes.allSatisfy { $0.requestor.isIdle } }

    var unloggedCount: Int { stripes.reduce(0) { $0 + $1.requestor.unloggedCount } }
}
