// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The bounds of convoys. A transaction that exceeds one of them waits for the next convoy or runs alone.
package enum ConvoyLimits {
    package static let members: Int = 128
    package static let keys: Int = 1_024
    /// The bytes of the values that a convoy reads and changes, and of its results.
    package static let bytes: Int = 1 << 20
    /// The steps after which no further member begins, because all may run without a pause.
    package static let steps: Int = 250_000
    package static let memberKeys: Int = 32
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
    /// The keys for which a peek will not do.
    package var heldKeys: [CacheKey] = []

    /// Whether the node has to work out some value, so that it cannot just forward the operations.
    package var needsValues = true
    /// Whether it watches keys. Values from before its arrival would not show that one has come and gone.
    package var hasChecks = false
    /// Whether some of the keys are only expected, so that it may do without them.
    package var hasGuesses = false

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
    /// It has found the convoy full, and makes the same attempt with the next.
    case later
    /// It has done nothing, and goes on by itself.
    case alone
    /// It is told that its outcome is unknown.
    case unknown
}

/// Transactions that run in order and share one commit.
package struct Convoy: Sendable {
    /// The key for which they have waited.
    package let key: CacheKey
    /// The members in the order in which they run. There is at least one.
    package private(set) var tickets: [ConvoyTicket]
    private(set) var named: KeyIndex
    /// The keys to hold. It peeks at the others.
    package internal(set) var held = KeyIndex()
    /// Whether the members run on an overlay. Otherwise their operations go to the homes as they are.
    package private(set) var needsValues: Bool
    /// Whether the members' time is up, so that nothing is held for them.
    package let isLate: Bool
    /// Whether the homes must keep other nodes from the keys.
    package internal(set) var isClusterWide = false
    /// Whether what was read must be confirmed by a commit even if nothing was changed.
    package var needsConfirmation = false
    /// The keys that its commit changes.
    package var written: [CacheKey] = []
    /// The versions that the keys had when they were held.
    var versions: [CacheVersion] = []
    /// The earliest and the latest of the members' deadlines belong to these.
    private(set) var first: ConvoyTicket
    private(set) var last: ConvoyTicket
    var size: Int { tickets.count }
    private var steps = 0
    private var bytes = 0
    private var hasResults = false

    init(_ key: CacheKey, first: ConvoyTicket, now: Instant) {
        (self.key, self.first, last) = (key, first, first)
        tickets = [first]
        named = KeyIndex(first.keys)

        needsValues = first.needsValues
        isLate = first.deadline <= now
    }

    /// The keys that the members have named.
    package var keys: [CacheKey] { named.keys }

    /// Whether a conflict wastes more than a hold costs: the work of several members, or log entries in many shards.
    var isCostlyToRepeat: Bool { size > 1 || written.count > 2 }

    /// Keys that several members have named, as far as a look at two of them shows.
    var sharedKeys: [CacheKey] {
        guard tickets.count > 1 else { return [] }
        let others = tickets[tickets.count - 1].keys.prefix(ConvoyLimits.memberKeys)
        return tickets[0].keys.prefix(ConvoyLimits.memberKeys).filter(others.contains)
    }

    /// Returns whether the transaction has become a member.
    mutating func take(_ ticket: ConvoyTicket, now: Instant) -> Bool {
        guard size < ConvoyLimits.members, isLate == (ticket.deadline <= now),
            ticket.deadline <= first.latestCompanion, last.deadline <= ticket.latestCompanion
        else { return false }
        let room = ConvoyLimits.keys - keys.count
        guard ticket.keys.count <= room || ticket.keys.count(where: { !named.contains($0) }) <= room else {
            return false
        }
        for key in ticket.keys { named.insert(key) }

        needsValues = needsValues || ticket.needsValues
        if ticket.deadline < first.deadline { first = ticket }
        if ticket.deadline > last.deadline { last = ticket }
        tickets.append(ticket)
        return true
    }

    /// The wait for keys that not all members need. They keep most of their time, in case that shard does not answer.
    package var patience: Interval { first.timeout / 4 }

    /// Returns whether each member needs all of these keys.
    package func isCommon(_ wanted: [CacheKey]) -> Bool {
        guard !tickets.contains(where: \.hasGuesses) else { return false }
        return size == 1 || tickets.allSatisfy { wanted.allSatisfy($0.keys.contains) }
    }

    package func holdTime(now: Instant) -> Interval { isCommon(held.keys) ? first.timeLeft(now) : patience }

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
        guard steps < ConvoyLimits.steps else { return .later }
        let fits = bytes + load.resultBytes + load.valueBytes <= ConvoyLimits.bytes && load.keys <= ConvoyLimits.keys
        return fits ? nil : overflow
    }

    /// What becomes of a member for which there is no room or time. The first would find none in the next either.
    package var overflow: ConvoyFate { hasResults ? .later : .alone }

    /// A member has run to its end, or has left.
    package mutating func count(_ load: Load, hasLeft: Bool) {
        steps += load.steps
        if !hasLeft { (bytes, hasResults) = (bytes + load.resultBytes, true) }
    }
}
