// SPDX-License-Identifier: Apache-2.0

/// Time that a leader has granted, by its own clock. A lease is kept in the leader's memory and is never replicated.
package struct Lease: Sendable {
    package let duration: Interval
    package private(set) var deadline: Instant
    /// Its expiry has been proposed and is not applied yet, so it can no longer be renewed.
    package var isExpiring = false
    /// An earlier leader granted it last, and this one has only assumed the whole duration.
    fileprivate var isInherited = false

    package init(_ duration: Interval, now: Instant) {
        self.duration = duration
        deadline = now + duration
    }

    /// Grants the whole duration from `now` on, unless the lease is expiring. The caller must have confirmed its
    /// leadership for a moment not before the renewal came in.
    package mutating func renew(now: Instant) -> Bool {
        if !isExpiring { (deadline, isInherited) = (max(deadline, now + duration), false) }
        return !isExpiring
    }

    package mutating func giveBack(now: Instant) { deadline = min(deadline, now) }

    package func remaining(now: Instant) -> Interval { isExpiring ? .zero : deadline.since(now) }
}

/// What a leader that has stepped down had left of a lease.
package struct LeaseRest: FieldList, Sendable, Equatable {
    package static let vacant = LeaseRest(began: .zero, milliseconds: 0)

    /// The entry that began the lease. Leases that share one have the same length.
    package var began: LogIndex
    package var milliseconds: UInt64

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&began)
        try coder.amount(&milliseconds)
    }
}

/// Holds a leader's leases and says which have run out (the scheme is Chubby's, OSDI'06 §2.8).
///
/// Time running out changes nothing by itself: the leader proposes a command. Until the lease is ended it is named
/// again every second, because a proposal can get lost; applying one twice does no harm.
///
/// Renewing costs one table write: the heap keeps the old deadline and is put right when that comes up.
package struct LeaseTable<Key: Hashable & Sendable>: Sendable {
    package static var retryInterval: Interval { .milliseconds(1_000) }

    /// The log index at which a lease began tells it from an earlier one under the same key.
    private var leases = LookupTable<Key, (lease: Lease, began: LogIndex)>()
    private var heap = TimerHeap<(key: Key, began: LogIndex)>()

    package init() {}

    package subscript(key: Key) -> Lease? { leases[key]?.lease }

    /// The number of entries in the heap, those of ended leases included.
    package var heapCount: Int { heap.count }

    /// When `popDue` may have something to say; it may turn out to have nothing.
    package var nextDeadline: Instant? { heap.earliest }

    package mutating func grant(_ key: Key, began: LogIndex, milliseconds: UInt64, now: Instant) {
        let lease = Lease(.milliseconds(milliseconds), now: now)
        leases[key] = (lease, began)
        heap.insert((key, began), at: lease.deadline)
        sweep()
    }

    /// An ended lease would stay in the heap until its deadline, which may be days away.
    private mutating func sweep() {
        guard heap.count > 2 * leases.count + 64 else { return }
        heap.sweep { [leases] in leases[$0.key]?.began == $0.began }
    }

    /// Marks the lease as one that an earlier leader granted.
    package mutating func inherit(_ key: Key) { leases[key]?.lease.isInherited = true }

    /// Returns nil if the lease is unknown, or began with no entry of its own.
    package func rest(of key: Key, now: Instant) -> LeaseRest? {
        guard let (lease, began) = leases[key], began > .zero else { return nil }
        return LeaseRest(began: began, milliseconds: lease.remaining(now: now).milliseconds + 1)
    }

    /// Cuts an inherited lease to what the last leader had left of it, unless it has been renewed here.
    package mutating func shorten(_ key: Key, to rests: LookupTable<LogIndex, UInt64>, now: Instant) {
        guard let (lease, began) = leases[key], lease.isInherited, let rest = rests[began] else { return }
        let end = now + .milliseconds(min(rest, lease.duration.milliseconds))
        leases[key]?.lease.giveBack(now: end)
        heap.insert((key, began), at: end)
    }

    package mutating func end(_ key: Key) {
        leases.removeValue(forKey: key)
        sweep()
    }

    /// Returns the milliseconds that were granted. It returns nil when the key is unknown, and while the lease is
    /// expiring: the caller then waits for what comes of that before it answers.
    package mutating func renew(_ key: Key, now: Instant) -> UInt64? {
        leases[key]?.lease.renew(now: now) == true ? self[key]?.duration.milliseconds : nil
    }

    /// Returns the next lease whose expiry is to be proposed, and marks it as expiring.
    package mutating func popDue(_ now: Instant) -> (key: Key, began: LogIndex)? {
        while let timer = heap.popDue(now) {
            guard let (lease, began) = leases[timer.key], began == timer.began else { continue }
            if lease.remaining(now: now) > .zero {
                heap.insert(timer, at: lease.deadline)
                continue
            }
            leases[timer.key]?.lease.isExpiring = true
            heap.insert(timer, at: now + Self.retryInterval)
            return timer
        }
        return nil
    }
}
