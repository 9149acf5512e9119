// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// Does one loop's work with Redis, through a `ShardBackingStore` for each shard that it leads.
///
/// Confined to its loop, as `ShardLoop` is.
final class LoopBackingStore {
    unowned let loop: ShardLoop
    let redis: any BackingStore
    /// The size in bytes above which a shard's state releases values that Redis has.
    let storeLimit: Int
    let log: Logger
    private(set) var shards: [ShardBackingStore?]
    private var toPump: Set<ShardID> = []
    private var counts = CacheStatistics.Memory()
    var walks: WalkPlaces
    private var nextProof = Instant.zero
    private var provenUntil = Instant.zero

    init(loop: ShardLoop, redis: any BackingStore, storeLimit: Int) {
        self.loop = loop
        self.redis = redis
        self.storeLimit = storeLimit
        log = loop.log
        walks = WalkPlaces(random: loop.context.directory.random)
        shards = Array(repeating: nil, count: loop.hosted.count)
    }

    // MARK: What a shard's way needs

    func state(_ shard: ShardID) -> CacheState? { loop.hosted[Int(shard.rawValue)]?.replica.state.cache }

    func stamp(_ shard: ShardID, _ now: Instant) -> UInt64 {
        loop.hosted[Int(shard.rawValue)]?.replica.cacheStamp(now) ?? 0
    }

    func step(_ shard: ShardID, _ input: BackingStoreInput) { loop.step(shard, .cache(.backingStore(input))) }

    /// Tells whether this node still leads in the same epoch.
    func isCurrent(_ found: ShardBackingStore) -> Bool {
        guard let hosted = loop.hosted[Int(found.shard.rawValue)] else { return false }
        return hosted.replica.isReadyLeader && hosted.replica.raft.term.rawValue == found.epoch
    }

    func pump(_ shard: ShardID) {
        guard let found = shards[Int(shard.rawValue)], isCurrent(found), let state = state(shard) else { return }
        found.pump(state, loop.clock.now())
    }

    /// Pumps after all that has come by now, so that several outcomes make one proposal.
    func pumpLater(_ shard: ShardID) {
        guard toPump.insert(shard).inserted, toPump.count == 1 else { return }
        loop.post(
            .perform { loop in
                guard let store = loop.backingStore else { return }
                let shards = store.toPump.sorted()
                store.toPump = []
                for shard in shards { store.pump(shard) }
            }
        )
    }

    // MARK: What the loop tells

    func tick(_ now: Instant) {
        for case .some(let hosted) in loop.hosted {
            guard let found = current(hosted, now) else { continue }
            found.pump(hosted.replica.state.cache, now)
        }
    }

    private func current(_ hosted: HostedReplica, _ now: Instant) -> ShardBackingStore? {
        let index = Int(hosted.shard.rawValue)
        guard hosted.replica.isReadyLeader else {
            shards[index] = nil
            return nil
        }
        let epoch = hosted.replica.raft.term.rawValue
        if let found = shards[index], found.epoch == epoch { return found }
        let made = ShardBackingStore(self, hosted.shard, epoch: epoch)
        shards[index] = made
        made.rescan(hosted.replica.state.cache, now)
        made.raise(now)
        return made
    }

    func carry(_ hosted: HostedReplica, _ now: Instant) {
        let effects = hosted.effects
        guard !effects.cacheFills.isEmpty || !effects.dirtyKeys.isEmpty || !effects.backingStoreWalks.isEmpty,
            let found = current(hosted, now)
        else { return }
        for fill in effects.cacheFills { found.fill(fill) }
        for key in effects.dirtyKeys { found.queue.note(key, now) }
        for walk in effects.backingStoreWalks {
            BackingStoreWalker(loop: loop, shard: hosted.shard, epoch: found.epoch, walk: walk).begin(self)
        }
        if !effects.dirtyKeys.isEmpty { pumpLater(hosted.shard) }
    }

    func lost(_ loss: BackingStoreLoss) {
        for shard in loss.shards where Int(shard.rawValue) < shards.count {
            guard let found = shards[Int(shard.rawValue)], isCurrent(found) else { continue }
            found.lost()
        }
    }

    /// A connection also stands to a Redis that has hung for everybody. So before a peer hands its shards to this node,
    /// Redis has to answer here.
    func access(needsProof: Bool, now: Instant) -> PulseState.Redis {
        guard redis.isConnected else { return .unreachable }
        if needsProof, now >= nextProof {
            nextProof = now + .milliseconds(500)
            redis.scan(.system, cursor: nil, count: 1, in: .zero) { [loop] result in
                guard case .success = result else { return }
                loop.post(.perform { $0.backingStore?.provenUntil = now + .milliseconds(1_500) })
            }
        }
        return now < provenUntil ? .answering : .untried
    }

    // MARK: Figures

    func fetched(_ result: Result<BackingStoreEntry?, BackingStoreError>, _ time: Interval) {
        counts.fetches += 1
        if case .failure = result { counts.fetchFailures += 1 }
        loop.context.metrics.cache.fetchTime.observe(time.nanoseconds)
    }

    func stored(_ failure: WriteBackQueue.Failure?, _ time: Interval) {
        if failure == nil { counts.writes += 1 } else { counts.writeFailures += 1 }
        loop.context.metrics.cache.storeTime.observe(time.nanoseconds)
    }

    func figures(_ now: Instant) -> CacheStatistics.Memory {
        var figures = counts
        for case .some(let found) in shards {
            guard isCurrent(found), let store = state(found.shard)?.store else { continue }
            figures.dirtyKeys += UInt64(store.dirtyCount)
            figures.dirtyBytes += UInt64(store.dirtyBytes)
            figures.quarantinedKeys += UInt64(found.queue.quarantinedCount)
            if let oldest = found.queue.oldest() {
                figures.dirtyAge = max(figures.dirtyAge, now.since(oldest).milliseconds)
            }
        }
        return figures
    }
}

extension ShardLoop {
    /// Runs `body` on this loop unless the leadership has ended. Any thread may call it.
    func later(_ shard: ShardID, _ epoch: UInt64, _ body: @escaping @Sendable (ShardBackingStore) -> Void) {
        post(
            .perform { loop in
                guard let store = loop.backingStore, let found = store.shards[Int(shard.rawValue)],
                    found.epoch == epoch,
                    store.isCurrent(found)
                else { return }
                body(found)
            }
        )
    }
}
