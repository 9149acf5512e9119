// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// `LINE`, statistics, and what concerns many keys.
extension LoopCache {
    // MARK: LINE

    private static let inspectionTime = Interval.milliseconds(500)

    func inspect(_ key: CacheKey, completion: @escaping (Result<LineReport, CacheFailure>) -> Void) {
        let context = loop.context
        let shard = layout.shard(of: key.hash)
        let members = context.map.nodes.map(\.id)
        let (home, epoch) = cache.stripes[Int(shard.rawValue)].requestor.withLock { ($0.home, $0.epoch) }
        let deadline = clock.now() + Self.inspectionTime
        let poll = NodePolls<LineInspection>.Poll(waiting: Set(members), deadline: deadline) { found in
            let nodes = context.map.nodes.map { member in
                NodeLine(
                    node: member.name,
                    state: found[member.id]?.state ?? .invalid,
                    version: found[member.id]?.version,
                    leaseRemaining: found[member.id]?.leaseRemaining,
                    isReachable: found[member.id] != nil
                )
            }
            let name = home.flatMap { context.map.name(of: $0) }
            var report = LineReport(shard: shard, home: name, epoch: epoch.term, nodes: nodes)
            guard home.map({ found[$0] != nil }) == true else { return completion(.success(report)) }
            self.findStub(of: key, timeout: Self.inspectionTime) {
                report.collection = $0
                completion(.success(report))
            }
        }
        let ticket = inspections.begin(poll, on: loop)
        for node in members where node != context.node { loop.enqueue(.inspectLine(ticket: ticket, key), to: node) }
        loop.scheduleTurn()
        inspections.note(look(key), ticket, from: context.node)?.end()
    }

    func look(_ key: CacheKey) -> LineInspection {
        let now = loop.leaseTime()
        return stripe(key.hash).requestor.withLock { requestor in
            let slot = key.bytes.withUnsafeBytes { requestor.hit(key.hash, $0, now: now) }
            return LineInspection(
                state: slot.map { requestor.lines.state($0) } ?? .invalid,
                version: slot.map { requestor.lines.version($0) },
                leaseRemaining: requestor.leaseEnd > now ? requestor.leaseEnd.since(now).milliseconds : nil
            )
        }
    }

    // MARK: Statistics

    /// Makes this loop's figures readable for the other loops.
    func shareFigures(_ now: Instant) {
        let homes = loop.hosted.compactMap { $0?.replica.leadership.home.statistics }
        let dissenters = loop.hosted.compactMap { $0?.replica.leadership.home.dissenter }
        if exchange(&dissenter, with: dissenters.min()) != dissenter, let name = dissenter.flatMap(loop.map.name) {
            loop.log.warning(
                "the nodes differ in cache-store-policy or cache-store-bytes; give all of them the same",
                metadata: ["other": "\(name)", "own": "\(loop.context.configuration.cache.storePolicyText)"]
            )
        }
        let figures = LoopCacheFigures(
            counts: counts,
            homes: homes,
            disputed: dissenters.count,
            store: loop.backingStore?.figures(now)
        )
        loop.cacheFigures.withLock { $0 = figures }
    }

    var statistics: CacheStatistics {
        var sum = CacheStatistics()
        for other in loop.context.loops {
            // The counts of other loops are as old as their last publication.
            var figures = other.cacheFigures.withLock { $0 }
            if other === loop { figures.counts = counts }
            figures.add(to: &sum)
        }
        let now = clock.now()
        for stripe in cache.stripes { stripe.requestor.withLock { Self.add($0, to: &sum, now) } }
        sum.limitBytes = UInt64(cache.limitBytes)
        sum.leaseLosses = cache.leaseLosses.load(ordering: .relaxed)
        sum.journal = cache.journal.statistics
        return sum
    }

    private static func add(_ requestor: borrowing CacheRequestor, to sum: inout CacheStatistics, _ now: Instant) {
        for state in LineState.allCases {
            sum.lines[Int(state.rawValue)] += UInt64(requestor.lines.count(of: state))
        }
        sum.bytes += UInt64(requestor.lines.bytes)
        sum.dirtyLines += UInt64(requestor.unloggedCount)
        sum.dirtyBytes += UInt64(requestor.lines.dirtyBytes)
        sum.dirtyAge = max(sum.dirtyAge, requestor.dirtyAge(now))
        let counts = requestor.statistics
        for index in counts.transitions.indices { sum.transitions[index] += counts.transitions[index] }
        sum.invalidationsReceived += counts.invalidations
        sum.fills += counts.fills
        sum.writeBacks += counts.writeBacks
        sum.evictions += counts.evictions
        sum.staleMessages += counts.staleMessages
        sum.synchronisations += counts.synchronisations
        let left = requestor.leaseEnd > now ? requestor.leaseEnd.since(now).milliseconds : 0
        sum.leaseRemaining = max(sum.leaseRemaining, left)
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
        guard loop.map.isUpgraded, routes.onlyShard == nil else { return empty(then: completion) }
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
        guard hasTypes || type ?? .string == .string,
            let walk = PageWalk(from: cursor, count: count, slots: cache.stripes.count)
        else {
            return completion(.success(CachePage(keys: [], next: 0)))
        }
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

/// One loop's part of the cache's statistics.
struct LoopCacheFigures {
    var counts = LoopCacheCounts()
    var homes: [HomeStatistics] = []
    var disputed = 0
    var store: CacheStatistics.Memory?

    fileprivate func add(to sum: inout CacheStatistics) {
        sum.hits += counts.hits
        sum.misses += counts.misses
        sum.writes += counts.writes
        sum.ownedWrites += counts.ownedWrites
        sum.staleReads += counts.staleReads
        sum.disputedShards += UInt64(disputed)
        for home in homes {
            sum.evictedKeys += home.evictions
            sum.invalidationsSent += home.invalidations
            sum.invalidationsAcknowledged += home.acknowledged
            sum.invalidationsExpired += home.expired
            sum.recalls += home.recalls
            sum.expirations += home.expirations
            sum.staleMessages += home.staleMessages
        }
        if let store {
            sum.memory.writes += store.writes
            sum.memory.writeFailures += store.writeFailures
            sum.memory.fetches += store.fetches
            sum.memory.fetchFailures += store.fetchFailures
            sum.memory.dirtyKeys += store.dirtyKeys
            sum.memory.dirtyBytes += store.dirtyBytes
            sum.memory.dirtyAge = max(sum.memory.dirtyAge, store.dirtyAge)
            sum.memory.quarantinedKeys += store.quarantinedKeys
        }
    }
}

extension Result<ShardTally, CacheFailure> {
    fileprivate var failure: CacheFailure? { if case .failure(let failure) = self { failure } else { nil } }
}
