// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore

/// The leader's part in the moves of slots (docs/COHERENCE.md).
extension Replica {
    /// Runs on each tick of a leader, and at the end of each turn.
    mutating func moveSlot(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard leadership.home.mover.isMoving, isLeading, mayPropose else { return }
        leadership.home.moveSlot(of: state.cache, homeContext(now), into: &leadership.homeEffects)
        emitHome(now, &effects)
        serveTransactions(now, &effects)
    }

    /// Tells the home and the node which keys the shard has.
    mutating func followSlots(_ now: Instant, _ effects: inout ReplicaEffects) {
        leadership.home.follow(state.cache.slots, homeContext(now), into: &leadership.homeEffects)
        raft.uncommittedWeight = leadership.home.mover.weight
        effects.layout = state.cache.slots?.layout
    }

    /// A closed range cannot be opened again, so a source asks first whether this shard would take it at once.
    mutating func readiness(for slot: Int, _ now: Instant) -> SlotAnswer {
        let isReady =
            shortage == nil && state.cache.slots?.leaving?.slot != slot
            && !leadership.home.hasLargeTransaction(homeContext(now))
        return isReady ? .ready : .later
    }

    /// Returns the next page of a slot's keys, as far as the shard has them.
    mutating func scan(
        _ slot: Int,
        from cursor: UInt64,
        count: Int,
        _ database: CacheDatabase,
        only type: KeyType?,
        _ now: Instant
    ) -> RoutedReply {
        var part = (slot: (number: 0, among: 1), end: SlotPlace.end)
        if let slots = state.cache.slots, slot < slots.layout.places.count, cursor < SlotPlace.end {
            let place = slots.layout.places[slot]
            guard place.shard(at: cursor) == shard else { return .answer(.cache(.moved(place))) }
            // The target may have changed the closed range. The router asks again in a moment.
            if place == slots.leaving, cursor < slots.closedEnd ?? 0 { return .notLeader(hint: nil) }
            part = ((slot, slots.layout.places.count), cursor < place.boundary ? place.boundary : SlotPlace.end)
        }
        let page = state.cache.store.scan(
            cursor: cursor,
            count: count,
            now: clock.stamp(at: now),
            in: database,
            only: type,
            of: part.slot,
            before: part.end
        )
        // After the keys that are held come those that only the backing store has.
        let isLast = page.next == 0 && state.cache.store.isWrittenBack
        return .answer(.cache(.page(page.keys, next: isLast ? CacheQuery.backingStoreCursor : page.next)))
    }
}
