// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// A call that waits for the writes that are on a detour.
struct WaitingCall {
    let key: CacheKey
    let kind: CacheCall.Kind
    let deadline: Instant
    let completion: (CacheCallResult) -> Void
}

/// Takes calls to the shards that have their keys, and follows keys that move.
extension LoopCache {
    package var layout: KeyLayout { routes.layout }

    package func stripe(_ hash: UInt64) -> CacheStripe { cache.stripes[Int(routes.layout.shard(of: hash).rawValue)] }

    func call(
        _ key: CacheKey,
        _ kind: CacheCall.Kind,
        until deadline: Instant,
        completion: @escaping (CacheCallResult) -> Void
    ) {
        let slot = layout.slot(of: key.hash)
        guard !routes.mustWait(slot) else {
            let waiter = WaitingCall(key: key, kind: kind, deadline: deadline, completion: completion)
            return routes.wait(waiter, for: slot, until: deadline)
        }
        let shard = layout.shard(of: key.hash)
        guard case .write = kind else { return call(key, at: shard, kind, until: deadline, completion: completion) }
        let ticket = routes.beginWrite(in: slot)
        call(key, at: shard, kind, until: deadline) { [self] result in
            endWrite(ticket)
            completion(result)
        }
    }

    func endWrite(_ ticket: WriteTicket) {
        guard routes.endWrite(ticket) else { return }
        for waiter in routes.takeReady() {
            call(waiter.key, waiter.kind, until: waiter.deadline, completion: waiter.completion)
        }
    }

    // MARK: Learning

    func learn(_ known: KeyLayout) { for place in known.places { learn(place) } }

    func learn(_ place: SlotPlace) {
        guard routes.learn(place) else { return }
        transactions.follow(layout)
        for shard in [place.source, place.target] {
            let weight = ShardSlots(own: shard, layout: layout).weight
            cache.stripes[Int(shard.rawValue)].requestor.withLock { $0.weight = weight }
        }
    }

    /// Every loop has to know of a shard before a line is there, or its tracking clients would miss a new epoch.
    func tellLoops(of places: [SlotPlace]) {
        for place in places { learn(place) }
        for other in loop.context.loops where other !== loop {
            other.post(.perform { other in for place in places { other.cache.learn(place) } })
        }
    }

    /// The moves that have begun or ended without the map's knowledge.
    var newsOfSlots: [SlotPlace] {
        zip(layout.places, loop.map.layout.places).compactMap { place, mapped in
            let stage = place.isMoving ? place.reaching(0) : place
            return stage.isAhead(of: mapped) ? stage : nil
        }
    }

    // MARK: Detours

    /// The calls go where the refusal says, whatever this loop knows, so that all calls of a key go the same way.
    func follow(_ detour: Detour, _ now: Instant) {
        tellLoops(of: [detour.place])
        if let data = detour.data { strays.append(CacheKeyData(detour.key, data)) }
        for wanted in detour.calls {
            guard now < wanted.deadline, layout.admits(detour.place) else {
                answer(wanted.token, Self.stillMoving, now)
                continue
            }
            call(detour.key, at: detour.shard, wanted.kind, until: wanted.deadline) { [self] result in
                answer(wanted.token, result, clock.now())
            }
        }
    }

    private static let stillMoving = CacheCallResult.failed(
        .unavailable(reason: "the key was moving to another shard until the time was up")
    )

    func tickRoutes(_ now: Instant) {
        for waiter in routes.takeLate(now: now) { waiter.completion(Self.stillMoving) }
        for stray in exchange(&strays, with: []) {
            let stripe = stripe(stray.key.hash)
            guard owner(stripe.shard) === loop else {
                owner(stripe.shard).post(.perform { $0.cache.strays.append(stray) })
                continue
            }
            var isOffered = false
            step(stripe) { isOffered = $0.offer(stray.data, of: stray.key, now: now, into: &$1) }
            if !isOffered { strays.append(stray) }
        }
    }

    // MARK: Moves

    /// Carries a request of a slot's source to its target. The census knows whether the target's nodes have room.
    func carry(_ request: SlotRequest, number: UInt64, from source: HostedReplica, to target: ShardID) {
        let shard = source.shard
        let query: CacheQuery
        switch request {
        case .take(let piece): query = .take(piece)
        case .ask(let slot, let bytes):
            let limit = loop.storeLimit(of: source)
            let full = cache.census.withLock { $0.fullHolder(forMoveOf: bytes, from: shard, to: target, limit: limit) }
            source.store.awaitedHolder = full.flatMap { loop.map[target].holders.dropFirst($0).first }
            guard full == nil else { return loop.step(shard, .cache(.slotAnswer(number: number, .later))) }
            query = .mayTake(slot: slot)
        }
        loop.submit(.cache(query), to: target, timeout: nil) { [loop] response in
            let answer: SlotAnswer? = if case .cache(.slot(let answer)) = response { answer } else { nil }
            loop.step(shard, .cache(.slotAnswer(number: number, answer)))
        }
    }
}
