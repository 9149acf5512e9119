// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Gathers the transactions of one loop that want the same key into convoys (docs/COHERENCE.md).
///
/// A key is *busy* while a transaction or a convoy is under way for it. All keys of that one have the same queue, so
/// that the different scripts of a job queue travel together. Whoever has begun a queue calls `depart` with its key
/// afterwards. The table decides only who runs together: the conditions of the commits keep the results right.
package struct ConvoyTable: Sendable {
    private struct Queue: Sendable {
        /// The deadline of what is under way.
        var deadline: Instant
        /// The waiting transactions, in the order of their deadlines.
        var tickets: [ConvoyTicket] = []
        /// The further keys that lead to this queue.
        var claimed: [CacheKey] = []
    }

    package enum Admission: Sendable, Equatable {
        /// Nothing suggests a crowd, so the transaction tries by itself.
        case uncontended
        /// The transaction runs alone from now on.
        case outside
        case waits
        /// The transaction is the first to wait for this key, whose convoy is to depart now.
        case departs(CacheKey)
    }

    /// How the hold or the commit of a convoy has ended.
    package enum Ending: Sendable {
        case committed([TransactionStep], [StepOutcome])
        /// A key whose writes need no log is never held early, because a commit through a hold is logged.
        case conflict(CacheKey, isLogged: Bool)
        /// Certainly nothing was done.
        case refused
        case unknown
    }

    /// The attempt from which the homes hold the keys, as they do for a transaction that runs alone.
    package static let heldAttempt = 3
    /// The last attempt in a convoy, where the conflicts of the others count too.
    package static let lastAttempt = 6

    private var queues = LookupTable<CacheKey, Queue>()
    /// For each claimed key, the key of its queue.
    private var claims = LookupTable<CacheKey, CacheKey>()
    private var contended = ContendedKeys()
    /// The keys that several members have lately shared. Their callers come back together when nothing is under way,
    /// and would all run in vain but one.
    private var popular = ContendedKeys()

    #if PLANTED_BUGS
        package var plantedTransactionBug: PlantedTransactionBug?
    #endif

    package init() {}

    package var isIdle: Bool { queues.isEmpty }

    package func hasWaiters(_ key: CacheKey) -> Bool { queues[key]?.tickets.isEmpty == false }

    private func isBusy(_ key: CacheKey) -> Bool { queues[key] != nil || claims[key] != nil }

    package func isCrowded(_ key: CacheKey) -> Bool { contended.contains(key) || popular.contains(key) }

    /// Returns the lowest, so that two queues with the same keys become one.
    package func busyKey(among keys: [CacheKey]) -> CacheKey? { isIdle ? nil : keys.lazy.filter(isBusy).min() }

    /// A transaction begins an attempt.
    /// - Parameter lost: The key at which its last attempt was overtaken.
    package mutating func admit(_ ticket: ConvoyTicket, lost: CacheKey?) -> Admission {
        guard ticket.keys.count <= ConvoyLimits.memberKeys, ticket.attempt <= Self.lastAttempt else {
            return .outside
        }

        guard let wanted = busyKey(among: ticket.keys) ?? lost ?? ticket.keys.first(where: isCrowded) else {
            return ticket.attempt == 1 ? .uncontended : .outside
        }
        let key = claims[wanted] ?? wanted
        guard let (deadline, count) = queues[key].map({ ($0.deadline, $0.tickets.count) }) else {
            queues[key] = Queue(deadline: ticket.deadline, tickets: [ticket])
            return .departs(key)
        }
        guard count < ConvoyLimits.waiting, deadline <= ticket.latestCompanion else { return .outside }
        let before = queues[key]?.tickets.lastIndex { $0.deadline <= ticket.deadline }
        queues[key]?.tickets.insert(ticket, at: before.map { $0 + 1 } ?? 0)
        return .waits
    }

    /// An uncontended transaction is about to commit changes of these keys. They get the first one's queue, unless one
    /// is busy. That one is returned, because the commit would lose against what is under way.
    package mutating func occupy(_ keys: [CacheKey], until deadline: Instant) -> CacheKey? {
        if let busy = busyKey(among: keys) { return busy }
        guard let first = keys.first else { return nil }
        var queue = Queue(deadline: deadline)
        queue.claimed = Array(keys.dropFirst())
        for key in queue.claimed { claims[key] = first }
        queues[first] = queue
        return nil
    }

    /// Leads those keys that are not busy to a queue, until its next convoy departs.
    package mutating func claim(_ keys: [CacheKey], for owner: CacheKey) {
        let free = keys.filter { !isBusy($0) }
        for key in free { claims[key] = owner }
        queues[owner]?.claimed += free
    }

    /// Returns the key's next convoy. If nobody waits, the key is no longer busy.
    package mutating func depart(_ key: CacheKey, now: Instant) -> Convoy? {
        guard var queue = queues.removeValue(forKey: key) else { return nil }
        for claimed in exchange(&queue.claimed, with: []) { claims[claimed] = nil }
        guard !queue.tickets.isEmpty else { return nil }
        var convoy = Convoy(key, first: queue.tickets.removeFirst(), now: now)
        Self.fill(&convoy, from: &queue, now: now) { _ in true }
        queues[key] = queue
        guard convoy.needsValues else { return convoy }
        let atHomes = convoy.tickets.flatMap(keysToHoldAtHomes)
        convoy.isClusterWide = !atHomes.isEmpty
        convoy.held = KeyIndex(atHomes + convoy.tickets.flatMap(\.heldKeys))
        // This hold is only a turn among the loop's transactions, and its line serves the next convoy too.
        if atHomes.isEmpty, convoy.named.contains(key) { convoy.held.insert(key) }
        // A home's hold may be lost unnoticed.
        convoy.needsConfirmation = convoy.isClusterWide
        return convoy
    }

    private func keysToHoldAtHomes(_ ticket: ConvoyTicket) -> [CacheKey] {
        guard ticket.attempt < Self.heldAttempt else { return ticket.keys }
        return leavesOut(.neverHeldEarly) ? [] : ticket.keys.filter(contended.contains)
    }

    /// The convoy's keys are held and have these values.
    package mutating func held(_ convoy: inout Convoy, _ values: [LineData], now: Instant) {
        convoy.versions = values.map(\.version)
        refill(&convoy, now: now)
    }

    /// Lets those join who have come since the convoy departed, if it holds all that they need held.
    package mutating func refill(_ convoy: inout Convoy, now: Instant) {
        guard convoy.needsValues, hasWaiters(convoy.key), var queue = queues.removeValue(forKey: convoy.key) else {
            return
        }
        let early = convoy.size
        Self.fill(&convoy, from: &queue, now: now) { [held = convoy.held] in
            !$0.hasChecks && ($0.heldKeys + keysToHoldAtHomes($0)).allSatisfy(held.contains)
        }
        queues[convoy.key] = queue
        // The values may be older than a late member.
        if convoy.size > early, !leavesOut(.lateMembersUnconfirmed) { convoy.needsConfirmation = true }
    }

    private static func fill(
        _ convoy: inout Convoy,
        from queue: inout Queue,
        now: Instant,
        where mayJoin: (ConvoyTicket) -> Bool
    ) {
        let end = min(queue.tickets.count, ConvoyLimits.members - convoy.size)
        let passed = queue.tickets[..<end].filter { !mayJoin($0) || !convoy.take($0, now: now) }
        queue.tickets.replaceSubrange(..<end, with: passed)
        queue.deadline = convoy.last.deadline
    }

    /// Returns what becomes of the members that have stayed to the end. None of them may be answered before.
    package mutating func end(_ convoy: Convoy, _ ending: Ending) -> ConvoyFate {
        for key in convoy.keys { popular.noteCalm(key) }
        switch ending {
        case .committed(let steps, let outcomes):
            for (key, read) in zip(convoy.held.keys, convoy.versions) where contended.contains(key) {
                let written = zip(steps, outcomes).first { $0.0.key == key && $0.0.isWrite }?.1.version
                contended.noteCommit(key, read: read, written: written, isCostly: convoy.isCostlyToRepeat)
            }
            if convoy.needsValues {
                for key in convoy.sharedKeys where convoy.written.contains(key) { popular.noteConflict(key) }
            }
            return .answered
        case .conflict(let key, let isLogged):
            // The convoy had its turn at this loop, so the rival is one that only a home can keep away.
            if isLogged { contended.noteConflict(key) }
            // Each node meets its conflict at another key, but they have to hold a common one.
            for key in convoy.sharedKeys where isLogged && convoy.written.contains(key) { contended.noteConflict(key) }
            return leavesOut(.answeredAfterConflict) ? .answered : .again
        // The refusal may be due to one member, so each finds out by itself.
        case .refused: return .alone
        case .unknown: return leavesOut(.repeatedAfterUnknown) ? .alone : .unknown
        }
    }

    package func leavesOut(_ rule: PlantedTransactionBug) -> Bool {
        #if PLANTED_BUGS
            plantedTransactionBug == rule
        #else
            false
        #endif
    }
}
