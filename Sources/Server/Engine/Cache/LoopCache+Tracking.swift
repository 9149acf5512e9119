// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// The copies that clients keep. Those who track keys hear of this node's lines, and those who follow prefixes hear
/// what the homes report.
extension LoopCache {
    func track(_ key: CacheKey, _ tracker: any CacheTracker) { counted { $0.track(key, tracker) } }

    func track(prefixes: [[UInt8]], _ tracker: any CacheTracker, ready: @escaping () -> Void) {
        counted { for prefix in prefixes { $0.trackPrefix(prefix, tracker) } }
        subscribe()
        subscribing.append((tracker, ready))
        answerSubscribers()
    }

    func untrack(_ tracker: any CacheTracker) {
        let before = tracking.prefixes.count
        counted { $0.untrack(tracker) }
        subscribing.removeAll { $0.tracker === tracker }
        if tracking.prefixes.count < before { subscribe() }
    }

    private func counted(_ change: (inout TrackerTable) -> Void) {
        let before = tracking.trackerCount
        change(&tracking)
        cache.trackers.wrappingAdd(tracking.trackerCount - before, ordering: .relaxed)
    }

    private func subscribe() {
        let (own, number, stripes) = (
            PrefixSubscription.covering(tracking.prefixes.map(\.prefix)), loop.index, cache.stripes
        )
        cache.followed.withLock { followed in
            followed[number] = own
            let all = PrefixSubscription.covering(followed.values.flatMap { $0 })
            for stripe in stripes { stripe.requestor.withLock { $0.subscriber.want(all, withCauses: true) } }
        }
        restsUntil = .zero
    }

    func answerSubscribers() {
        let isReady = cache.stripes.allSatisfy { stripe in stripe.requestor.withLock { $0.subscriber.isConfirmed } }
        if isReady { for waiter in exchange(&subscribing, with: []) { waiter.ready() } }
    }

    func tellOfWrite(_ key: CacheKey) { tellTrackers([.key(key), .change(ChangedKey(key))]) }

    func tellTrackers(_ effects: RequestorEffects, of stripe: CacheStripe) {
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
            other.post(.perform { for departure in news { $0.cache.tellOwnTrackers(departure) } })
        }
        for departure in news { tellOwnTrackers(departure) }
    }

    func tellOwnTrackers(_ departure: TrackerTable.Departure) {
        for (tracker, keys) in tracking.take(departure, slotsOf: routes.slots(seenAt:)) {
            switch (departure, keys) {
            case (.change(let change), _): tracker.note(change)
            case (.lateChanges, _), (.shard(_, keepsFeed: true), nil): tracker.noteLateChanges()
            case (_, nil): tracker.invalidateAll()
            case (_, let keys?): for key in keys { tracker.invalidate(key) }
            }
        }
    }
}
