// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// What operators ask of the cache, and what concerns many keys.
extension LoopCache {
    func inspect(_ key: CacheKey, completion: @escaping (Result<LineReport, CacheFailure>) -> Void) {
        administration.inspect(key, completion: completion)
    }

    var statistics: CacheStatistics { administration.statistics }

    func flush(everywhere: Bool, completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        let limit = loop.router.configuration.requestTimeout
        if everywhere { return administration.flushEverywhere(within: limit, completion) }
        flush(within: limit, completion: completion)
    }

    package func flush(within limit: Interval, completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        administration.flushOwn(within: limit) { report in
            guard report.left > 0 else { return completion(.success(report.lines)) }
            let reason = "\(report.left) of \(report.lines) lines could not be written back in time"
            completion(.failure(report.left < report.lines ? .partly(reason: reason) : .unavailable(reason: reason)))
        }
    }

    // MARK: Dropping a line

    func evict(_ key: CacheKey, completion: @escaping (Result<Bool, CacheFailure>) -> Void) {
        evict(key, clock.now() + loop.router.configuration.requestTimeout, completion)
    }

    /// A line that is being written is not released in the middle: it is tried again.
    private func evict(
        _ key: CacheKey,
        _ deadline: Instant,
        _ completion: @escaping (Result<Bool, CacheFailure>) -> Void
    ) {
        let token = callers.insert { result in
            switch result {
            case .written(let answer, _): return completion(.success(answer == .done))
            case .read, .run: invariantFailure("an eviction was answered as something else")
            case .failed(let failure):
                guard self.clock.now() < deadline else { return completion(.failure(CacheFailure(failure))) }
                self.loop.loop.assumeIsolated().scheduleTask(in: LoopAdministration.pollInterval) {
                    self.evict(key, deadline, completion)
                }
            }
        }
        let stripe = stripe(key.hash)
        let origin = loop
        onOwner(of: stripe) { cache in
            let result = cache.evictNow(key, stripe)
            if cache.loop === origin {
                cache.callers.remove(token)?(result)
            } else {
                origin.post(.perform { $0.cache.callers.remove(token)?(result) })
            }
        }
    }

    private func evictNow(_ key: CacheKey, _ stripe: CacheStripe) -> CacheCallResult {
        var result = CacheCallResult.written(.notDone, .zero)
        step(stripe) { requestor, effects in
            guard let slot = requestor.lines.find(key) else { return }
            guard !requestor.isWriting(key) else {
                result = .failed(.busy(reason: "a write of the key is under way"))
                return
            }
            result = .written(.done, .zero)
            requestor.evict(slot, now: clock.now(), into: &effects)
            requestor.sendHints(into: &effects)
        }
        return result
    }

    func onOwner(of stripe: CacheStripe, _ body: @escaping @Sendable (LoopCache) -> Void) {
        let owner = owner(stripe.shard)
        if owner === loop { return body(self) }
        owner.post(.perform { body($0.cache) })
    }

    // MARK: All shards

    func count(in database: CacheDatabase, completion: @escaping (Result<KeyFigures, CacheFailure>) -> Void) {
        var figures = KeyFigures()
        sum(of: .count(database), over: loop.map.shardIDs, noting: { figures.add($0) }) { result in
            guard case .success(let tally) = result else { return completion(result.map { _ in figures }) }
            figures.count = tally.count
            completion(.success(figures))
        }
    }

    func removeAll(in databases: DatabaseSet, completion: @escaping (CacheFailure?) -> Void) {
        func empty(then end: @escaping (CacheFailure?) -> Void) {
            removeAll(databases, attempts: Self.flushAttempts) { failure in
                // Some shards may be empty by now, and others not.
                end(failure.map { .unknown(reason: "\($0)") })
            }
        }
        guard loop.isUpgraded, routes.onlyShard == nil else { return empty(then: completion) }
        let flush = loop.context.directory.random.next()
        func end(_ failure: CacheFailure?) {
            sum(of: .endFlush(flush), over: loop.map.shardIDs) { _ in }
            completion(failure)
        }
        sum(of: .beginFlush(flush), over: loop.map.shardIDs) {
            if let failure = $0.failure { end(failure) } else { empty(then: end) }
        }
    }

    private static let flushAttempts = 3

    /// A range that changes hands between the entries of two shards may be missed, so the flush is then repeated. That
    /// is rare, because a source goes first and then pauses its move.
    private func removeAll(_ databases: DatabaseSet, attempts: Int, completion: @escaping (CacheFailure?) -> Void) {
        let sources = layout.places.filter(\.isMoving).map(\.source)
        let all = loop.map.shardIDs
        sum(of: .removeAll(databases), over: all.filter(sources.contains)) { [self] first in
            guard case .success(let tally) = first else { return completion(first.failure) }
            sum(of: .removeAll(databases), over: all.filter { !sources.contains($0) }, with: tally) { [self] total in
                guard case .success(let sum) = total, !sum.isWhole, !PlantedSlotBug.flushMissesRange.isPlanted else {
                    return completion(total.failure)
                }
                guard attempts > 1 else { return completion(.unavailable(reason: "keys kept moving between shards")) }
                removeAll(databases, attempts: attempts - 1, completion: completion)
            }
        }
    }

    private func sum(
        of query: CacheQuery,
        over shards: [ShardID],
        with earlier: ShardTally = .vacant,
        noting note: @escaping (KeyFigures) -> Void = { _ in },
        completion: @escaping (Result<ShardTally, CacheFailure>) -> Void
    ) {
        var sum = earlier
        var failure: CacheFailure?
        var left = shards.count
        guard left > 0 else { return completion(.success(sum)) }
        for shard in shards {
            loop.submit(.cache(query), to: shard, timeout: nil) { response in
                switch response {
                case .cache(.count(let number)): sum.add(ShardTally(keys: number))
                case .cache(.tally(let tally)): sum.add(tally)
                case .cache(.figures(let figures, let tally)):
                    note(figures)
                    sum.add(tally)
                case .cache(.done): break
                default: failure = failure ?? CacheFailure(response)
                }
                left -= 1
                if left == 0 { completion(failure.map { .failure($0) } ?? .success(sum)) }
            }
        }
    }

    func randomCursor() -> UInt64 {
        let random = loop.context.directory.random
        let slot = layout.slot(of: random.next())
        return ScanCursors(slots: cache.stripes.count).cursor(
            slot,
            random.number(in: 0..<CacheQuery.backingStoreCursor)
        )
    }

    /// Slot by slot.
    func scan(
        cursor: UInt64,
        count: Int,
        in database: CacheDatabase,
        only type: KeyType?,
        completion: @escaping (Result<CachePage, CacheFailure>) -> Void
    ) {
        let hasTypes = lackOfCollections == nil
        guard hasTypes || type ?? .string == .string else { return completion(.success(CachePage(keys: [], next: 0))) }
        let walk = PageWalk(from: cursor, count: count, slots: cache.stripes.count)
        scan(walk, database, only: hasTypes ? type : nil, completion)
    }

    private func scan(
        _ walk: PageWalk,
        _ database: CacheDatabase,
        only type: KeyType?,
        _ completion: @escaping (Result<CachePage, CacheFailure>) -> Void
    ) {
        let (slot, place) = (walk.slot, walk.place)
        let shard = layout.places[slot].shard(at: min(place, SlotPlace.end - 1))
        let other = slot == shard.rawValue ? nil : slot
        let query = CacheQuery.scan(cursor: place, count: UInt32(walk.count), in: database, only: type, slot: other)
        loop.submit(.cache(query), to: shard, timeout: nil) { response in
            if case .cache(.moved(let news)) = response {
                self.learn(news)
                guard self.layout.places[slot].shard(at: place) != shard else {
                    return completion(.failure(.unavailable(reason: "the shards differ on where the keys are")))
                }
                return self.scan(walk, database, only: type, completion)
            }
            guard case .cache(.page(let keys, let next)) = response else {
                return completion(.failure(CacheFailure(response)))
            }
            var walk = walk
            if let page = walk.add(keys, next: next) { return completion(.success(page)) }
            self.scan(walk, database, only: type, completion)
        }
    }
}

extension Result<ShardTally, CacheFailure> {
    fileprivate var failure: CacheFailure? { if case .failure(let failure) = self { failure } else { nil } }
}
