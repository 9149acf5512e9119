// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
package import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// One loop's part in the node's lease, without which the node answers nothing from its lines (docs/COHERENCE.md).
///
/// 1. Only the first loop has the keeper. It renews the lease, and tells every loop's requestors and homes of it.
/// 2. A loop's requestors hear of a view before its homes do, so that the next home learns what this one has known.
/// 3. Any loop may end the hits of all at once, and what was announced before a pause of the machine is dropped.
package final class LoopLease {
    private unowned let loop: ShardLoop
    private let cache: NodeCache
    private let clock: NodeClock
    package private(set) var keeper: LeaseKeeper?
    /// Who the node was when the loop last heard of its lease, and the end of that.
    private var member: CacheMember?
    private var leaseEnd = Instant.zero
    /// A home greets a member as soon as the log has it, which is before the member has its lease. The newest greeting
    /// of each shard waits here until then, because the home would repeat it only after a quarter of a second.
    private var greetings = OrderedMap<ShardID, (envelope: CacheNoticeEnvelope, from: NodeID)>()

    init(loop: ShardLoop) {
        self.loop = loop
        cache = loop.context.cache
        clock = loop.clock
        guard loop.index == 0 else { return }
        keeper = LeaseKeeper(
            node: loop.context.node,
            incarnation: loop.context.directory.identity.incarnation << 20,
            duration: loop.context.configuration.cache.countedLease,
            interval: loop.context.configuration.cache.renewalInterval
        )
    }

    func tick(_ now: Instant) {
        guard var keeper else { return }
        let before = (keeper.own(now: now), keeper.leaseEnd, keeper.view.version, keeper.losses)
        let roundTrip = loop.router.leader(of: .system).flatMap { loop.upkeep?.links.roundTrip(to: $0) }
        let staysOut = loop.upkeep?.links.staysOutOfCache(hasLease: before.0 != nil) == true
        keeper.allowsShortLease = loop.map.level >= ClusterMap.pieceLevel && loop.map.nodes.count > 1
        let request = keeper.tick(now: now, roundTrip: staysOut ? keeper.duration : roundTrip ?? .zero)
        self.keeper = keeper
        if before != (keeper.own(now: now), keeper.leaseEnd, keeper.view.version, keeper.losses) { announce(now) }
        guard let request else { return }
        loop.submit(.cache(.lease(request.member, request.choice)), to: .system, timeout: keeper.duration) { response in
            var (verdict, view): (LeaseVerdict?, CacheView?) = (nil, nil)
            if case .cache(.lease(let given, let known)) = response { (verdict, view) = (given, known) }
            let now = self.loop.leaseTime()
            let wasOnProbation = self.keeper?.isOnProbation == true
            self.keeper?.answered(request, verdict, view: view, now: now)
            if self.keeper?.isOnProbation == true, !wasOnProbation { self.tryLinks() }
            self.announce(now)
        }
    }

    func learn(_ view: CacheView) {
        guard let known = keeper?.view.version, view.version > known else { return }
        let now = loop.leaseTime()
        keeper?.learn(view, now: now)
        announce(now)
    }

    /// Tells the requestors and the homes of all loops what the node's lease is.
    func announce(_ now: Instant) {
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
                                return other.cache.lease.membership(view, own, end, now)
                            }
                        #endif
                        // The machine has paused since: the first loop says anew what holds.
                        guard other.context.pauses.load(ordering: .sequentiallyConsistent) == pauses else { return }
                        other.cache.lease.membership(view, own, end, now)
                    }
                )
            }
        }
        loop.upkeep?.watchFailover(now)
    }

    /// The node's clock has missed some time, so nobody here knows how long the lease still runs.
    func giveUp() {
        endHits()
        keeper?.giveUp()
        loop.context.loops[0].post(
            .perform { first in
                first.log.warning("the machine was paused or its wall clock was set forward, so the cache starts over")
                first.cache.lease.keeper?.giveUp()
                first.cache.lease.announce(first.clock.now())
            }
        )
    }

    /// At once, and on every loop.
    private func endHits() { for stripe in cache.stripes { stripe.requestor.withLock { $0.endLease() } } }

    private func membership(_ view: CacheView, _ own: CacheMember?, _ end: Instant, _ now: Instant) {
        // After a short lease the node keeps its lines, but writes may no longer wait for it or its clients.
        let hasLapsed = exchange(&leaseEnd, with: end) != .zero && end == .zero
        if own != member || hasLapsed {
            member = own
            // In one word, instead of shard by shard.
            loop.cache.tracking.tellOwnTrackers(.everything)
        }
        for stripe in cache.stripes where loop.cache.owner(stripe.shard) === loop {
            loop.cache.step(stripe) { $0.membership(view, own: own, leaseEnd: end, now: now, into: &$1) }
        }
        for case .some(let hosted) in loop.hosted {
            loop.step(hosted.shard, .cache(.membership(view, own: own, leaseEnd: end)))
        }
        guard own != nil, !greetings.isEmpty else { return }
        for (shard, early) in exchange(&greetings, with: OrderedMap()) {
            loop.cache.receive(early.envelope, shard, from: early.from)
        }
    }

    func noteGreeting(_ envelope: CacheNoticeEnvelope, _ shard: ShardID, from home: NodeID) {
        if member == nil { greetings[shard] = (envelope, home) }
    }

    /// Ends the node's lease for good.
    /// - Returns: whose lease it was; nil: there was none.
    package func retire() -> CacheMember? {
        let now = loop.leaseTime()
        // Without a lease the keeper must end too: it would get one later, and that would keep the node in the map.
        let member = keeper?.own(now: now)
        endHits()
        keeper?.giveUp()
        announce(now)
        keeper = nil
        return member
    }

    // MARK: Probation

    /// A node loses its lease when it does not answer a shard's leader. Renewals overtake all other messages, so over a
    /// congested link it would get another at once, and the leaders would wait for it again.
    ///
    /// This ends the probation once all leaders answer in time behind the messages that wait on their links, except
    /// those whose own links are to blame.
    private func tryLinks() {
        #if PLANTED_BUGS
            if loop.context.configuration.plantedBug == .noProbation {
                keeper?.endProbation()
                return
            }
        #endif
        let began = clock.now()
        let leaders = Set(loop.map.shardIDs.compactMap { loop.router.leader(of: $0) } + [loop.context.node]).sorted()
            .filter(isWorthWaitingFor)
        var open = leaders.count
        let answered = loop.onThisLoop { [self] (_: [UInt8]) in
            open -= 1
            guard open == 0, loop.isRunning else { return }
            guard clock.now().since(began) <= Self.promptAnswer else { return tryLinks() }
            keeper?.endProbation()
        }
        for leader in leaders { loop.context.ask(leader, .echo, completion: answered) }
    }

    private func isWorthWaitingFor(_ leader: NodeID) -> Bool {
        #if PLANTED_BUGS
            if loop.context.configuration.plantedBug == .probationForAnyLeader { return true }
        #endif
        return loop.upkeep?.links.hasWorseLinks(leader) != true
    }

    /// A little less than the question's timeout.
    private static let promptAnswer = PeerQuestion.echo.timeout - .milliseconds(100)
}
