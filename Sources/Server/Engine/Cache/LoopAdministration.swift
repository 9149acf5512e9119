// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// Answers what operators ask of one loop about the lines of its node or of all nodes: `LINE`, the statistics and
/// `CACHE.FLUSH`.
///
/// It drops no line and changes no value. A question to all nodes ends once, when they have answered or at its
/// deadline, and names those that were silent.
final class LoopAdministration {
    static let pollInterval = TimeAmount.milliseconds(5)

    private unowned let loop: ShardLoop
    private let cache: NodeCache
    private let clock: NodeClock
    private var inspections = NodePolls<LineInspection>()
    private var flushes = NodePolls<CacheFlushReport>()
    /// The node whose other policies were logged last.
    private var dissenter: NodeID?

    init(loop: ShardLoop) {
        self.loop = loop
        cache = loop.context.cache
        clock = loop.clock
    }

    /// Drops the closures that hold the loop.
    func dismantle() {
        inspections = NodePolls()
        flushes = NodePolls()
    }

    func tick(_ now: Instant) {
        for poll in inspections.takeExpired(now) { poll.end() }
        for poll in flushes.takeExpired(now) { poll.end() }
    }

    // MARK: LINE

    private static let inspectionTime = Interval.milliseconds(500)

    func inspect(_ key: CacheKey, completion: @escaping (Result<LineReport, CacheFailure>) -> Void) {
        let context = loop.context
        let shard = loop.cache.layout.shard(of: key.hash)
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
            self.loop.cache.findStub(of: key, timeout: Self.inspectionTime) {
                report.collection = $0
                completion(.success(report))
            }
        }
        let ticket = inspections.begin(poll, on: loop)
        for node in members where node != context.node { loop.enqueue(.inspectLine(ticket: ticket, key), to: node) }
        loop.scheduleTurn()
        note(look(key), ticket, from: context.node)
    }

    func note(_ inspection: LineInspection, _ ticket: UInt64, from node: NodeID) {
        inspections.note(inspection, ticket, from: node)?.end()
    }

    func look(_ key: CacheKey) -> LineInspection {
        let now = loop.leaseTime()
        return loop.cache.stripe(key.hash).requestor.withLock { requestor in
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
            counts: loop.cache.counts,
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
            if other === loop { figures.counts = loop.cache.counts }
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

    // MARK: Flushing this node's lines

    func flushOwn(within limit: Interval, _ completion: @escaping (CacheFlushReport) -> Void) {
        let now = clock.now()
        // What is written from now on is not waited for: writers that never rest would never let it end.
        let mark = CacheRequestor.flushMark(now)
        let lines = cache.stripes.reduce(0) { sum, stripe in sum + stripe.requestor.withLock { $0.unloggedCount } }
        waitForFlush(lines, mark, now + limit, completion)
    }

    private func waitForFlush(
        _ lines: Int,
        _ mark: UInt32,
        _ deadline: Instant,
        _ completion: @escaping (CacheFlushReport) -> Void
    ) {
        let open = cache.stripes.filter { stripe in stripe.requestor.withLock { $0.hasUnlogged(through: mark) } }
        if open.isEmpty { return completion(CacheFlushReport(lines: lines, left: 0)) }
        guard clock.now() < deadline else {
            let left = open.reduce(0) { sum, stripe in sum + stripe.requestor.withLock { $0.unloggedCount } }
            return completion(CacheFlushReport(lines: max(lines, 1), left: max(1, min(left, lines))))
        }
        for stripe in open {
            loop.cache.onOwner(of: stripe) { cache in
                cache.step(stripe) { $0.flush(now: cache.clock.now(), through: mark, into: &$1) }
            }
        }
        loop.loop.assumeIsolated().scheduleTask(in: Self.pollInterval) {
            self.waitForFlush(lines, mark, deadline, completion)
        }
    }

    // MARK: Flushing those of all nodes

    /// Nodes answer a little before their asker stops waiting.
    private static let answerTime = Interval.milliseconds(300)

    func flushEverywhere(within limit: Interval, _ completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        let context = loop.context
        let (members, deadline) = (context.map.nodes, clock.now() + limit)
        let poll = NodePolls<CacheFlushReport>.Poll(waiting: Set(members.map(\.id)), deadline: deadline) { reports in
            completion(FlushQuery.result(members.map { (name: $0.name, report: reports[$0.id]) }))
        }
        let ticket = flushes.begin(poll, on: loop)
        let share = limit > Self.answerTime * 2 ? limit - Self.answerTime : limit / 2
        for node in members.map(\.id) where node != context.node {
            loop.enqueue(.flushLines(ticket: ticket, within: share.milliseconds), to: node)
        }
        loop.scheduleTurn()
        flushOwn(within: share) { self.note($0, ticket, from: context.node) }
    }

    func note(_ report: CacheFlushReport, _ ticket: UInt64, from node: NodeID) {
        flushes.note(report, ticket, from: node)?.end()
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

/// Sums up the answers to `CACHE.FLUSH ALL`.
enum FlushQuery {

    /// - Parameter nodes: all of them; nil: it did not answer.
    static func result(_ nodes: [(name: String, report: CacheFlushReport?)]) -> Result<Int, CacheFailure> {
        let lines = nodes.reduce(0) { $0 + ($1.report?.lines ?? 0) }
        let left = nodes.reduce(0) { $0 + ($1.report?.left ?? 0) }
        let silent = nodes.filter { $0.report == nil }.map(\.name)
        let late = nodes.filter { $0.report?.left ?? 0 > 0 }.map { "\($0.name) (\($0.report?.left ?? 0) lines)" }
        guard !silent.isEmpty || !late.isEmpty else { return .success(lines) }
        var reasons: [String] = []
        if !silent.isEmpty { reasons.append("there was no answer in time from \(silent.joined(separator: ", "))") }
        if !late.isEmpty { reasons.append("not all was written back in time by \(late.joined(separator: ", "))") }
        return .failure(
            .partly(reason: "\(lines - left) lines were written back; \(reasons.joined(separator: "; "))")
        )
    }
}
