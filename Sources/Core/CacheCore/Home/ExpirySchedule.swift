// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Tells a home in one epoch which keys have expired.
///
/// Only the keys that end before the *horizon* have timers, because a timer takes more memory than a short entry. The
/// store is searched for the later ones from time to time. A timer may be early or outdated, so the store decides
/// whether its key has expired.
struct ExpirySchedule: Sendable {
    private(set) var timers = ExpiryTimers()
    /// The cluster time up to which keys have timers.
    private(set) var horizon: UInt64 = 0
    /// The position of the search, while it lasts.
    private var unsearched: StoreCursor?

    func isBehind(now: Instant) -> Bool { unsearched != nil || timers.earliest ?? .distantFuture <= now }

    /// A key has got an expiry, or has lost it if `expiresAt` is zero.
    mutating func note(_ key: CacheKey, _ expiresAt: UInt64, _ context: HomeContext) {
        guard Expiry.hasCome(expiresAt, at: horizon) else { return timers.remove(key) }
        let left = Expiry.time(of: Expiry.left(until: expiresAt, at: context.stamp))
        timers.insert(key, at: context.now + .milliseconds(left))
    }

    /// The key has expired, but cannot be removed yet.
    mutating func retry(_ key: CacheKey, at time: Instant) { timers.insert(key, at: time) }

    /// - Parameter budget: The number of timers that may still be looked at.
    mutating func nextExpired(_ context: HomeContext, budget: inout Int) -> CacheKey? {
        while budget > 0, let key = timers.popDue(context.now) {
            budget -= 1
            guard let current = context.store.current(key), current.expiresAt != 0, current.value != nil else {
                continue
            }
            if current.isExpired(context.stamp) { return key }
            note(key, current.expiresAt, context)
        }
        return nil
    }

    /// Sets timers for the next slice of the keys. A key that ends before its turn is removed by the first request that
    /// meets it.
    mutating func search(_ context: HomeContext, _ configuration: HomeConfiguration) {
        let span = configuration.timerHorizon.milliseconds
        if unsearched == nil, context.stamp &+ span / 2 >= horizon {
            unsearched = StoreCursor()
            horizon = context.stamp &+ span
        }
        guard let cursor = unsearched, context.store.expiringCount > 0 else { return unsearched = nil }
        var seen = 0
        unsearched = context.store.visit(from: cursor) { record in
            if Expiry.hasCome(record.expiresAt, at: horizon) { note(record.key, record.expiresAt, context) }
            seen += 1
            return seen < configuration.maxSlice
        }
    }
}
