// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// One loop's batches: those that it has sent and that have no answer, and those that its leaders are to run.
///
/// A batch whose leader is on the same node is never encoded, and its results stay with its sender. They count only if
/// a leader says that the batch has run with an empty answer, which then was its last run on this loop.
final class LoopBatches {
    private struct Open {
        let batch: any Batch
        let completion: (BatchResult) -> Void
    }

    private unowned let loop: ShardLoop
    private var open = SlotTable<Open>()
    private lazy var runner: BatchRunner? = loop.context.makeBatchRunner(loop.loop)

    init(loop: ShardLoop) { self.loop = loop }

    /// Drops the closures that hold the loop.
    func dismantle() {
        open = SlotTable()
        runner = nil
    }

    // MARK: Sending

    func submit(_ batch: any Batch, to shard: ShardID, until deadline: Instant, _ end: @escaping (BatchResult) -> Void)
    {
        invariant(loop.cache.owner(shard) === loop, "a batch has not moved to the loop of its shard")
        let token = open.insert(Open(batch: batch, completion: end))
        let now = loop.clock.now()
        loop.cache.step(loop.cache.cache.stripes[Int(shard.rawValue)]) {
            $0.submitBatch(token: token, deadline: deadline, hasPops: batch.hasPops, now: now, into: &$1)
        }
    }

    /// Gives the requestor's message its body.
    func filled(_ message: CacheBatch, for home: NodeID) -> CacheBatch {
        guard !message.isInquiry else { return CacheBatch(id: message.id, floor: message.floor, isInquiry: true) }
        guard home != loop.context.node, let batch = open[message.token]?.batch else { return message }
        return CacheBatch(id: message.id, floor: message.floor, body: batch.encoded())
    }

    func end(_ token: UInt64, _ result: BatchResult) {
        if case .late = result { open[token]?.completion(result) } else { open.remove(token)?.completion(result) }
    }

    // MARK: Running

    /// Runs the batches that wait for the replica. Those that are left at `end` wait for the next turn.
    func run(at hosted: HostedReplica, now: Instant, until end: Instant) {
        loop.tellRoom(to: hosted)
        let keys = Keys(of: hosted, slots: loop.cache.cache.stripes.count, now: now)
        while let batch = hosted.replica.nextBatch(now: now, into: &hosted.gathered) {
            keys.room = Keys.listedKeys
            let outcome = loop.context.seals.lacksPrefix ? nil : run(batch, on: keys)
            hosted.replica.finishBatch(outcome, now: now, into: &hosted.gathered)
            if loop.clock.now() >= end { break }
        }
    }

    private func run(_ batch: CacheBatch, on keys: Keys) -> BatchOutcome? {
        batch.body.isEmpty ? open[batch.token]?.batch.run(on: keys) : runner?(batch.body, keys)
    }

    private final class Keys: LeaderKeys {
        /// The keys that a batch's listings may look at, which takes about 10 ms.
        static let listedKeys: Int = 100_000

        /// What is left of them.
        var room: Int = 0
        private let hosted: HostedReplica
        private let slots: Int
        private let now: Instant

        init(of hosted: HostedReplica, slots: Int, now: Instant) {
            self.hosted = hosted
            self.slots = slots
            self.now = now
        }

        func value(of key: CacheKey) -> LineData? { hosted.replica.value(forBatch: key, now: now) }

        var wantsEvents: Bool { hosted.replica.batchWantsEvents() }

        var today: UInt64 { hosted.replica.dateOfBatch(now: now) }

        var version: CacheVersion { hosted.replica.versionOfBatch(now: now) }

        func count(in database: CacheDatabase) -> KeyFigures? {
            spend(0) ? hosted.replica.count(forBatchIn: database, now: now) : nil
        }

        func keys(in database: CacheDatabase) -> [CacheKey]? {
            guard spend(stored(in: database)) else { return nil }
            return hosted.replica.scan(forBatch: (0, 1), from: 0, count: .max, in: database, only: nil, now: now)?.keys
        }

        func page(from cursor: UInt64, count: Int, in database: CacheDatabase, only type: KeyType?) -> CachePage? {
            var walk = PageWalk(from: cursor, count: count, slots: slots)
            guard walk.place < SlotPlace.end else {
                return CachePage(keys: [], next: 0)
            }
            while spend(min(walk.count, stored(in: database) / slots + 1)),
                let found = hosted.replica.scan(
                    forBatch: (walk.slot, slots),
                    from: walk.place,
                    count: walk.count,
                    in: database,
                    only: type,
                    now: now
                )
            {
                if let page = walk.add(found.keys, next: found.next) { return page }
            }
            return nil
        }

        private func stored(in database: CacheDatabase) -> Int {
            hosted.replica.state.cache.store.figures(of: database).count
        }

        /// Returns whether there is room to look at so many stored keys, and at the uncommitted ones.
        private func spend(_ keys: Int) -> Bool {
            room -= keys + hosted.replica.uncommittedKeyCount()
            return room >= 0
        }
    }
}

extension LoopCache {
    func shardForBatch(of keys: @autoclosure () -> [CacheKey]) -> ShardID? {
        guard loop.isUpgraded, loop.backingStore == nil, !loop.context.seals.lacksPrefix else { return nil }
        if let shard = routes.onlyShard, cache.rules.areAllLogged { return shard }
        // A transaction of one key keeps that key's durability, which a batch would raise.
        let named = keys()
        guard let shard = routes.onlyShard ?? named.first.map({ layout.shard(of: $0.hash) }) else { return nil }
        return named.allSatisfy { isLogged($0) && layout.shard(of: $0.hash) == shard } ? shard : nil
    }

    func submit(_ batch: any Batch, to shard: ShardID, timeout: Interval, completion: @escaping (BatchResult) -> Void) {
        counts.writes += 1
        let begun = clock.now()
        batches.submit(batch, to: shard, until: begun + timeout) { [self] result in
            loop.context.metrics.cache.writeTime.observe(clock.now().since(begun).nanoseconds)
            completion(result)
        }
    }
}
