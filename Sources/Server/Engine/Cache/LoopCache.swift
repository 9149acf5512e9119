// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// One loop's entry point to the node's cache, and the loop's part in the protocol: it steps the requestors of its
/// shards. It answers hits and takes calls to the requestors itself, and has a part for each of its other jobs.
///
/// Confined to its loop, as `ShardLoop` is.
package final class LoopCache {
    unowned let loop: ShardLoop
    package let cache: NodeCache
    let clock: NodeClock
    private var effects = RequestorEffects()
    var callers = SlotTable<(CacheCallResult) -> Void>()
    var routes: KeyRoutes<WaitingCall>
    /// Owners' data whose keys have moved, until it has been offered to their new shards.
    package internal(set) var strays: [CacheKeyData] = []
    let batches: LoopBatches
    var gathered: GatheredWrites
    var writers = SlotTable<GatheredWriter>()
    package let transactions: LoopTransactions
    package let lease: LoopLease
    let journal: LoopJournal
    let tracking: LoopTracking
    let administration: LoopAdministration
    /// Whether a read has found a collection's line. Until then a miss is spared the second look.
    var hasMetCollection = false
    var counts = LoopCacheCounts()
    /// How often each shard is known to have forgotten fences.
    var fenceLosses: [ShardID: UInt64] = [:]
    /// The tick that the hits since the last `hitTime` give their lines.
    var hitTick: UInt64 = 0
    private var isShedding = false
    /// All requestors were idle, and none of their timers is so short that they must be looked at before then.
    private var restsUntil = Instant.zero

    init(loop: ShardLoop) {
        self.loop = loop
        cache = loop.context.cache
        clock = loop.clock
        batches = LoopBatches(loop: loop)
        gathered = GatheredWrites(shards: cache.stripes.count)
        routes = KeyRoutes(slots: cache.stripes.count)
        transactions = LoopTransactions(loop: loop)
        lease = LoopLease(loop: loop)
        journal = LoopJournal(loop: loop)
        tracking = LoopTracking(loop: loop)
        administration = LoopAdministration(loop: loop)
    }

    /// Drops the closures that hold this cache.
    func dismantle() {
        batches.dismantle()
        callers = SlotTable()
        writers = SlotTable()
        _ = routes.takeLate(now: .distantFuture)
        transactions.dismantle()
        administration.dismantle()
        tracking.dismantle()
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
        if cache.trackers.load(ordering: .relaxed) > 0 { tracking.tell(effects, of: stripe) }
        if !effects.journal.isEmpty { journal.write(effects.journal, of: stripe) }
        if !effects.settled.isEmpty { journal.settle(effects.settled) }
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
        if case .synchronise = envelope.notice { lease.noteGreeting(envelope, shard, from: from) }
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
        lease.tick(now)
        if now >= restsUntil {
            restsUntil = now + loop.context.configuration.tickInterval * 4
            for stripe in cache.stripes where owner(stripe.shard) === loop {
                guard !stripe.requestor.withLock({ $0.isIdle }) else { continue }
                restsUntil = .zero
                step(stripe) { $0.tick(now: now, into: &$1) }
            }
        }
        administration.tick(now)
        tracking.answerSubscribers()
        tickRoutes(now)
        journal.tick(now)
        transactions.tick()
    }

    /// Has the next tick look at the requestors, because one has got work without a step.
    func wakeRequestors() { restsUntil = .zero }
}

/// Counts of one loop, since hits are too many for shared counters.
struct LoopCacheCounts {
    var hits: UInt64 = 0
    var misses: UInt64 = 0
    var writes: UInt64 = 0
    var ownedWrites: UInt64 = 0
    var staleReads: UInt64 = 0
}
