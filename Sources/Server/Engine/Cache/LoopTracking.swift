// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// The copies that one loop's clients keep. Those who track keys hear of this node's lines, and those who follow
/// prefixes hear what the homes report.
///
/// 1. The node's count of trackers includes all of this loop's, since no news is spread while it is zero.
/// 2. A tracker is called only on its own loop, so news of a line goes to every loop.
/// 3. One that follows prefixes is told that it is ready only when the homes of all shards have confirmed them.
final class LoopTracking {
    private unowned let loop: ShardLoop
    private let cache: NodeCache
    private var table: TrackerTable
    /// Those who wait until the homes report the changes under their prefixes.
    private var subscribing: [(tracker: any CacheTracker, ready: () -> Void)] = []

    init(loop: ShardLoop) {
        self.loop = loop
        cache = loop.context.cache
        table = TrackerTable(slots: cache.stripes.count)
    }

    /// Drops the closures that hold the loop.
    func dismantle() { subscribing = [] }

    func track(_ key: CacheKey, _ tracker: any CacheTracker) { counted { $0.track(key, tracker) } }

    func track(prefixes: [[UInt8]], _ tracker: any CacheTracker, ready: @escaping () -> Void) {
        counted { for prefix in prefixes { $0.trackPrefix(prefix, tracker) } }
        subscribe()
        subscribing.append((tracker, ready))
        answerSubscribers()
    }

    func untrack(_ tracker: any CacheTracker) {
        let before = table.prefixes.count
        counted { $0.untrack(tracker) }
        subscribing.removeAll { $0.tracker === tracker }
        if table.prefixes.count < before { subscribe() }
    }

    private func counted(_ change: (inout TrackerTable) -> Void) {
        let before = table.trackerCount
        change(&table)
        let total = cache.trackers.wrappingAdd(table.trackerCount - before, ordering: .relaxed).newValue
        invariant(total >= table.trackerCount, "the node counts fewer trackers than one of its loops has")
    }

    private func subscribe() {
        let (own, number, stripes) = (
            PrefixSubscription.covering(table.prefixes.map(\.prefix)), loop.index, cache.stripes
        )
        cache.followed.withLock { followed in
            followed[number] = own
            let all = PrefixSubscription.covering(followed.values.flatMap { $0 })
            for stripe in stripes { stripe.requestor.withLock { $0.subscriber.want(all) } }
        }
        loop.cache.wakeRequestors()
    }

    func answerSubscribers() {
        guard !subscribing.isEmpty else { return }
        let isReady = cache.stripes.allSatisfy { stripe in stripe.requestor.withLock { $0.subscriber.isConfirmed } }
        if isReady { for waiter in exchange(&subscribing, with: []) { waiter.ready() } }
    }

    func tellOfWrite(_ key: CacheKey) { tellTrackers([.key(key), .change(ChangedKey(key))]) }

    func tell(_ effects: RequestorEffects, of stripe: CacheStripe) {
        var news: [TrackerTable.Departure] =
            effects.isCleared ? [.shard(stripe.shard, keepsFeed: !effects.hasNewFeed)] : []
        if effects.hasMissedChanges { news.append(.unknownChanges) }
        if effects.hasLateChanges { news.append(.lateChanges) }
        news += effects.departed.map { .key($0) } + effects.changed.map { .change($0) }
        if !effects.departed.isEmpty, !stripe.requestor.withLock({ $0.subscriber.isFed }) {
            news += effects.departed.map { .change(ChangedKey($0)) }
        }
        if !news.isEmpty { tellTrackers(news) }
    }

    private func tellTrackers(_ news: [TrackerTable.Departure]) {
        for other in loop.context.loops where other !== loop {
            other.post(.perform { for departure in news { $0.cache.tracking.tellOwnTrackers(departure) } })
        }
        for departure in news { tellOwnTrackers(departure) }
    }

    func tellOwnTrackers(_ departure: TrackerTable.Departure) {
        for (tracker, keys) in table.take(departure, slotsOf: loop.cache.routes.slots(seenAt:)) {
            switch (departure, keys) {
            case (.change(let change), _): tracker.note(change)
            case (.lateChanges, _), (.shard(_, keepsFeed: true), nil): tracker.noteLateChanges()
            case (_, nil): tracker.invalidateAll()
            case (_, let keys?): for key in keys { tracker.invalidate(key) }
            }
        }
    }
}
