// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
package import SynclineCacheCore
import SynclineLoopSupport
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// One loop's entry point to the node's cache, and the loop's part in the protocol: it steps the requestors of its
/// shards.
///
/// Confined to its loop, as `ShardLoop` is.
package final class LoopCache {
    unowned let loop: ShardLoop
    package let cache: NodeCache
    let clock: NodeClock
    var effects = RequestorEffects()
    var callers = SlotTable<(CacheCallResult) -> Void>()
    var routes: KeyRoutes<WaitingCall>
    /// Owners' data whose keys have moved, until it has been offered to their new shards.
    package internal(set) var strays: [CacheKeyData] = []
    let batches: LoopBatches
    var gathered: GatheredWrites
    var writers = SlotTable<GatheredWriter>()
    package internal(set) var coordinator: TransactionCoordinator
    var transactionEffects = TransactionEffects()
    var transactionCallers = SlotTable<(TransactionResult) -> Void>()
    /// Whether a read has found a collection's line. Until then a miss is spared the second look.
    var hasMetCollection = false
    var isCoordinating = false
    var postponedReads: [(key: CacheKey, call: CacheCall)] = []
    /// The budget that the values of each task's collects take.
    var readShares: [UInt64: Reservation] = [:]
    var tracking: TrackerTable
    /// Those who wait until the homes report the changes under their prefixes.
    var subscribing: [(tracker: any CacheTracker, ready: () -> Void)] = []
    /// The node whose other policies were logged last.
    var dissenter: NodeID?
    var inspections = NodePolls<LineInspection>()
    var flushes = NodePolls<CacheFlushReport>()
    package internal(set) var keeper: LeaseKeeper?
    /// Who the node was when the loop last heard of its lease, and the end of that.
    private var member: CacheMember?
    private var leaseEnd = Instant.zero
    /// A home greets a member as soon as the log has it, which is before the member has its lease. The newest greeting
    /// of each shard waits here until then, because the home would repeat it only after a quarter of a second.
    private var greetings = OrderedMap<ShardID, (envelope: CacheNoticeEnvelope, from: NodeID)>()
    var counts = LoopCacheCounts()
    /// The tick that the hits since the last `hitTime` give their lines.
    var hitTick: UInt64 = 0
    var isShedding = false
    /// All requestors were idle, and none of their timers is so short that they must be looked at before then.
    var restsUntil = Instant.zero
    /// Writes that wait for this node's disk, and until when.
    var unanswered: [UInt64: Instant] = [:]
    /// Those of them that wait for the log, since the disk has no room.
    var unjournalled: [CacheKey: [Unjournalled]] = [:]

    init(loop: ShardLoop) {
        self.loop = loop
        cache = loop.context.cache
        clock = loop.clock
        batches = LoopBatches(loop: loop)
        gathered = GatheredWrites(shards: cache.stripes.count)
        routes = KeyRoutes(slots: cache.stripes.count)
        tracking = TrackerTable(slots: cache.stripes.count)
        var transactions = loop.context.configuration.cache.transactions
        transactions.origin = loop.router.configuration.origin
        transactions.shardCount = cache.stripes.count
        transactions.isWrittenBack = loop.context.configuration.replica.limits.isCacheWrittenBack
        transactions.consistentReadBytes = min(transactions.consistentReadBytes, loop.context.budget.limit)
        #if PLANTED_BUGS
            transactions.plantedTransactionBug = loop.context.configuration.replica.home.plantedTransactionBug
        #endif
        coordinator = TransactionCoordinator(configuration: transactions)
        guard loop.index == 0 else { return }
        keeper = LeaseKeeper(
            node: loop.context.node,
            incarnation: loop.context.directory.identity.incarnation << 20,
            duration: loop.context.configuration.cache.countedLease,
            interval: loop.context.configuration.cache.renewalInterval
        )
    }

    /// Drops the closures that hold this cache.
    func dismantle() {
        batches.dismantle()
        callers = SlotTable()
        writers = SlotTable()
        _ = routes.takeLate(now: .distantFuture)
        transactionCallers = SlotTable()
        inspections = NodePolls()
        flushes = NodePolls()
        subscribing = []
    }

    func owner(_ shard: ShardID) -> ShardLoop { loop.context.loop(ofShard: shard) }

    // MARK: Steps of this loop's requestors

    /// Steps a requestor and carries out what it wants.
    func step(_ stripe: CacheStripe, _ body: (inout CacheRequestor, inout RequestorEffects) -> Void) {
        let now = loop.leaseTime()
        var effects = RequestorEffects()
        swap(&effects, &self.effects)
        let (summary, from, epoch, home) = stripe.requestor.withLock { requestor in
            requestor.tick = cache.uses.load(ordering: .relaxed)
            gathered.handOver(stripe.shard, to: &requestor, now: now, into: &effects)
            body(&requestor, &effects)
            let used = requestor.tick
            if used > cache.uses.load(ordering: .relaxed) { cache.uses.store(used, ordering: .relaxed) }
            return (requestor.lines.summary, requestor.member, requestor.epoch, requestor.home)
        }
        if let from, let home, !effects.send.isEmpty {
            effects.joinSets()
            for request in effects.send { send(request, shard: stripe.shard, from: from, epoch: epoch, to: home) }
        }
        if cache.trackers.load(ordering: .relaxed) > 0 { tellTrackers(effects, of: stripe) }
        if !effects.journal.isEmpty { journal(effects.journal, of: stripe) }
        if !effects.settled.isEmpty { settle(effects.settled) }
        for popped in effects.unclaimed { putBack(popped) }
        if case .space = loop.shortage { effects.completed = effects.completed.map { ($0, $1.namingFullDisk) } }
        for (token, result) in effects.completed { answer(token, result, now) }
        for (token, result) in effects.endedBatches { batches.end(token, result) }
        for detour in effects.detours { follow(detour, now) }
        loop.observer?.changedLines(of: stripe.shard)
        // Whoever was answered may have come back: that step had effects of its own.
        effects.removeAll()
        swap(&effects, &self.effects)
        let mustShed = cache.planner.withLock { planner in
            planner.update(Int(stripe.shard.rawValue), summary)
            return planner.bytes > planner.limitBytes
        }
        if mustShed { shed() }
    }

    private func send(
        _ request: HomeRequest,
        shard: ShardID,
        from: CacheMember,
        epoch: CacheEpoch,
        to home: NodeID
    ) {
        var request = request
        if case .batch(let batch) = request { request = .batch(batches.filled(batch, for: home)) }
        if home == loop.context.node {
            loop.step(shard, .cache(.request(from: from, epoch, request)))
        } else {
            loop.enqueue(.cacheRequest(shard, from: from, epoch, naming(request, shard)), to: home)
            loop.scheduleTurn()
        }
    }

    private func naming(_ request: HomeRequest, _ shard: ShardID) -> HomeRequest {
        guard case .read = request else { return request }
        let least = loop.context.configuration.replica.home.longValueBytes
        return loop.trusted(shard)?.replica.state.cache.store.naming(request, fromBytes: least) ?? request
    }

    /// Evicts until the node is within its bound, whichever stripe holds the line that was used least recently.
    func shed() {
        guard !isShedding else { return }
        isShedding = true
        defer { isShedding = false }
        for _ in 0..<4_096 {
            let tick = cache.nextTick()
            let next = cache.planner.withLock { $0.next(tick: tick) }
            switch next {
            case .done: return
            case .blocked: return flushOwnStripes()
            case .take(let order):
                let stripe = cache.stripes[order.table]
                let owner = owner(stripe.shard)
                guard owner === loop else {
                    owner.post(.perform { $0.cache.evict(order) })
                    return
                }
                evict(order)
            }
        }
    }

    func evict(_ order: EvictionOrder) {
        let stripe = cache.stripes[order.table]
        var evicted = false
        step(stripe) { requestor, effects in
            guard let victim = requestor.lines.victim(order) else { return }
            evicted = true
            requestor.evict(victim, now: clock.now(), into: &effects)
        }
        let summary = stripe.requestor.withLock { $0.lines.summary }
        cache.planner.withLock { $0.completed(order, evicted: evicted, summary) }
    }

    /// Writes back all that this loop's lines alone hold. That makes room in memory and in the journal.
    func flushOwnStripes() {
        for stripe in cache.stripes where owner(stripe.shard) === loop {
            step(stripe) { $0.flush(now: clock.now(), olderThan: .zero, into: &$1) }
        }
    }

    // MARK: Messages

    func receive(_ envelope: CacheNoticeEnvelope, _ shard: ShardID, from: NodeID) {
        guard Int(shard.rawValue) < cache.stripes.count else { return }
        if member == nil, case .synchronise = envelope.notice { greetings[shard] = (envelope, from) }
        var notice = envelope.notice
        if case .stored = notice, let own = loop.trusted(shard) {
            notice = own.replica.state.cache.store.completing(notice)
        }
        step(cache.stripes[Int(shard.rawValue)]) { requestor, effects in
            requestor.receive(
                notice,
                from: from,
                epoch: envelope.epoch,
                to: envelope.to,
                now: clock.now(),
                into: &effects
            )
        }
    }

    /// Due on each tick of the loop.
    func tick(_ now: Instant) {
        tickLease(now)
        if now >= restsUntil {
            restsUntil = now + loop.context.configuration.tickInterval * 4
            for stripe in cache.stripes where owner(stripe.shard) === loop {
                guard !stripe.requestor.withLock({ $0.isIdle }) else { continue }
                restsUntil = .zero
                step(stripe) { $0.tick(now: now, into: &$1) }
            }
        }
        for poll in inspections.takeExpired(now) { poll.end() }
        for poll in flushes.takeExpired(now) { poll.end() }
        if !subscribing.isEmpty { answerSubscribers() }
        tickRoutes(now)
        tickJournal(now)
        tickTransactions()
    }

    // MARK: The lease

    private func tickLease(_ now: Instant) {
        guard var keeper else { return }
        let before = (keeper.own(now: now), keeper.leaseEnd, keeper.view.version, keeper.losses)
        let roundTrip = loop.router.leader(of: .system).flatMap { loop.upkeep?.links.roundTrip(to: $0) }
        let staysOut = loop.upkeep?.links.staysOutOfCache(hasLease: before.0 != nil) == true
        keeper.allowsShortLease = loop.map.level >= ClusterMap.pieceLevel && loop.map.nodes.count > 1
        let request = keeper.tick(now: now, roundTrip: staysOut ? keeper.duration : roundTrip ?? .zero)
        self.keeper = keeper
        if before != (keeper.own(now: now), keeper.leaseEnd, keeper.view.version, keeper.losses) { announceLease(now) }
        guard let request else { return }
        loop.submit(.cache(.lease(request.member, request.choice)), to: .system, timeout: keeper.duration) { response in
            var (verdict, view): (LeaseVerdict?, CacheView?) = (nil, nil)
            if case .cache(.lease(let given, let known)) = response { (verdict, view) = (given, known) }
            let now = self.loop.leaseTime()
            let wasOnProbation = self.keeper?.isOnProbation == true
            self.keeper?.answered(request, verdict, view: view, now: now)
            if self.keeper?.isOnProbation == true, !wasOnProbation { self.tryLinks() }
            self.announceLease(now)
        }
    }

    func learn(_ view: CacheView) {
        guard let known = keeper?.view.version, view.version > known else { return }
        let now = loop.leaseTime()
        keeper?.learn(view, now: now)
        announceLease(now)
    }

    /// Tells the requestors and the homes of all loops what the node's lease is.
    func announceLease(_ now: Instant) {
        guard let keeper else { return }
        loop.observer?.announcesLease()
        let (view, own, end) = (keeper.view, keeper.own(now: now), keeper.leaseEnd)
        cache.leaseLosses.store(keeper.losses, ordering: .relaxed)
        let pauses = loop.context.pauses.load(ordering: .sequentiallyConsistent)
        for other in loop.context.loops {
            if other === loop {
                membership(view, own, end, now)
            } else {
                other.post(
                    .perform { other in
                        let now = other.leaseTime()
                        #if PLANTED_BUGS
                            if other.context.configuration.plantedBug == .pauseIgnored {
                                return other.cache.membership(view, own, end, now)
                            }
                        #endif
                        // The machine has paused since: the first loop says anew what holds.
                        guard other.context.pauses.load(ordering: .sequentiallyConsistent) == pauses else { return }
                        other.cache.membership(view, own, end, now)
                    }
                )
            }
        }
        loop.upkeep?.watchFailover(now)
    }

    /// The node's clock has missed some time, so nobody here knows how long the lease still runs.
    func giveUpLease() {
        endHits()
        keeper?.giveUp()
        loop.context.loops[0].post(
            .perform { first in
                first.log.warning("the machine was paused or its wall clock was set forward, so the cache starts over")
                first.cache.keeper?.giveUp()
                first.cache.announceLease(first.clock.now())
            }
        )
    }

    /// At once, and on every loop.
    func endHits() { for stripe in cache.stripes { stripe.requestor.withLock { $0.endLease() } } }

    func membership(_ view: CacheView, _ own: CacheMember?, _ end: Instant, _ now: Instant) {
        // After a short lease the node keeps its lines, but writes may no longer wait for it or its clients.
        let hasLapsed = exchange(&leaseEnd, with: end) != .zero && end == .zero
        if own != member || hasLapsed {
            member = own
            // In one word, instead of shard by shard.
            tellOwnTrackers(.everything)
        }
        for stripe in cache.stripes where owner(stripe.shard) === loop {
            step(stripe) { $0.membership(view, own: own, leaseEnd: end, now: now, into: &$1) }
        }
        for case .some(let hosted) in loop.hosted {
            loop.step(hosted.shard, .cache(.membership(view, own: own, leaseEnd: end)))
        }
        guard own != nil, !greetings.isEmpty else { return }
        for (shard, early) in exchange(&greetings, with: OrderedMap()) {
            receive(early.envelope, shard, from: early.from)
        }
    }

}

/// Counts of one loop, since hits are too many for shared counters.
struct LoopCacheCounts {
    var hits: UInt64 = 0
    var misses: UInt64 = 0
    var writes: UInt64 = 0
    var ownedWrites: UInt64 = 0
    var staleReads: UInt64 = 0
}
