// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The bounds of convoys. A transaction that exceeds one of them waits for the next convoy or runs alone.
package enum ConvoyLimits {
    package static let members: Int = 128
    package static let keys: Int = 64
    /// The bytes of the values that a convoy reads and changes, and of its results.
    package static let bytes: Int = 1 << 20
    /// The steps after which no further member begins, because all run without a pause.
    package static let steps: Int = 250_000
    package static let memberKeys: Int = 8
    package static let memberRequests: Int = 64
    /// About the steps after which a script would pause.
    package static let memberSteps: Int = 10_000
    /// The number of transactions that may wait for one key.
    package static let waiting: Int = 16_384
}

/// What a `ConvoyTable` knows of a transaction.
package struct ConvoyTicket: Sendable {
    package let member: UInt64
    package let keys: [CacheKey]
    package let deadline: Instant
    /// The time that the transaction had in all.
    package let timeout: Interval
    /// The number of this attempt, from one.
    package let attempt: Int

    package init(member: UInt64, keys: [CacheKey], deadline: Instant, timeout: Interval, attempt: Int) {
        (self.member, self.keys, self.deadline, self.timeout, self.attempt) = (member, keys, deadline, timeout, attempt)
    }

    /// The latest deadline of a transaction that it may wait for, since it has no timer of its own meanwhile.
    var latestCompanion: Instant { deadline + timeout / 8 }

    /// A request that left with only a moment to live would end as unknown on a healthy cluster.
    func timeLeft(_ now: Instant) -> Interval { max(deadline.since(now), timeout / 4) }
}

/// What becomes of a member.
package enum ConvoyFate: Sendable {
    /// It is given its result.
    case answered
    /// It has done nothing, and tries again with a later convoy.
    case again
    /// It has done nothing, and goes on by itself.
    case alone
    /// It is told that its outcome is unknown.
    case unknown
}

/// Transactions that run in order on the same held keys, and share one commit.
package struct Convoy: Sendable {
    /// The key for which they have waited.
    package let key: CacheKey
    /// The members in the order in which they run. There is at least one.
    package private(set) var tickets: [ConvoyTicket]
    /// The keys to hold.
    package private(set) var keys: [CacheKey]
    /// Whether the members' time is up, so that nothing is held for them.
    package let isLate: Bool
    /// Whether the homes must keep other nodes from the keys.
    package internal(set) var isClusterWide = false
    /// Whether what was read must be confirmed by a commit even if nothing was changed.
    package internal(set) var needsConfirmation = false
    /// The versions that the keys had when they were held.
    var versions: [CacheVersion] = []
    /// The earliest and the latest of the members' deadlines belong to these.
    private(set) var first: ConvoyTicket
    private(set) var last: ConvoyTicket
    private var steps = 0
    private var bytes = 0
    private var hasResults = false

    init(_ key: CacheKey, first: ConvoyTicket, now: Instant) {
        (self.key, self.first, last) = (key, first, first)
        (tickets, keys, isLate) = ([first], first.keys, first.deadline <= now)
    }

    /// Returns whether the transaction has become a member.
    mutating func take(_ ticket: ConvoyTicket, mayAddKeys: Bool, now: Instant) -> Bool {
        guard tickets.count < ConvoyLimits.members, isLate == (ticket.deadline <= now),
            ticket.deadline <= first.latestCompanion, last.deadline <= ticket.latestCompanion
        else { return false }
        let added = ticket.keys.count { !keys.contains($0) }
        guard added == 0 || mayAddKeys && keys.count + added <= ConvoyLimits.keys else { return false }
        if added > 0 { for key in ticket.keys where !keys.contains(key) { keys.append(key) } }
        if ticket.deadline < first.deadline { first = ticket }
        if ticket.deadline > last.deadline { last = ticket }
        tickets.append(ticket)
        return true
    }

    /// A member that waits for the keys of others keeps most of its time, in case their shard does not answer.
    package func holdTime(now: Instant) -> Interval {
        tickets.allSatisfy { $0.keys.count == keys.count } ? first.timeLeft(now) : first.timeout / 4
    }

    /// The commit gets the longest time of any member, since an unknown outcome is worse than a late one.
    package func commitTime(now: Instant) -> Interval { last.timeLeft(now) }

    /// What a member has used so far.
    package struct Load: Sendable {
        let steps: Int
        let resultBytes: Int
        /// The bytes and the keys of the overlay, with those of the earlier members.
        let valueBytes: Int
        let keys: Int

        package init(steps: Int, resultBytes: Int, valueBytes: Int, keys: Int) {
            (self.steps, self.resultBytes, self.valueBytes, self.keys) = (steps, resultBytes, valueBytes, keys)
        }
    }

    /// Returns what becomes of the running member if it has to leave, or nil if it may go on.
    package func dismissal(for load: Load) -> ConvoyFate? {
        guard load.steps <= ConvoyLimits.memberSteps else { return .alone }
        guard steps < ConvoyLimits.steps else { return .again }
        let fits = bytes + load.resultBytes + load.valueBytes <= ConvoyLimits.bytes && load.keys <= ConvoyLimits.keys
        return fits ? nil : hasResults ? .again : .alone
    }

    /// A member has run to its end, or has left.
    package mutating func count(_ load: Load, hasLeft: Bool) {
        steps += load.steps
        if !hasLeft { (bytes, hasResults) = (bytes + load.resultBytes, true) }
    }
}
