// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Gathers the transactions of one loop that want the same key into convoys (docs/COHERENCE.md).
///
/// A key is *busy* while a transaction or a convoy is under way for it. Whoever makes it so calls `depart` when that
/// has ended. The table decides only who runs together: the conditions of the commits keep the results right.
package struct ConvoyTable: Sendable {
    private struct Queue: Sendable {
        /// The deadline of what is under way.
        var deadline: Instant
        /// The waiting transactions, in the order of their deadlines.
        var tickets: [ConvoyTicket] = []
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

    private var queues = LookupTable<CacheKey, Queue>()
    private var contended = ContendedKeys()

    #if PLANTED_BUGS
        package var plantedTransactionBug: PlantedTransactionBug?
    #endif

    package init() {}

    package var isIdle: Bool { queues.isEmpty }

    package func hasWaiters(_ key: CacheKey) -> Bool { queues[key]?.tickets.isEmpty == false }

    /// A transaction begins an attempt.
    /// - Parameter lost: The key at which its last attempt was overtaken.
    package mutating func admit(_ ticket: ConvoyTicket, lost: CacheKey?) -> Admission {
        guard ticket.keys.count <= ConvoyLimits.memberKeys else { return .outside }
        let busy = ticket.keys.first { queues[$0] != nil }
        guard let key = busy ?? lost ?? ticket.keys.first(where: contended.contains) else {
            return ticket.attempt == 1 ? .uncontended : .outside
        }
        guard let (deadline, count) = queues[key].map({ ($0.deadline, $0.tickets.count) }) else {
            queues[key] = Queue(deadline: ticket.deadline, tickets: [ticket])
            return .departs(key)
        }
        guard count < ConvoyLimits.waiting, deadline <= ticket.latestCompanion else { return .outside }
        let before = queues[key]?.tickets.lastIndex { $0.deadline <= ticket.deadline }
        queues[key]?.tickets.insert(ticket, at: before.map { $0 + 1 } ?? 0)
        return .waits
    }

    /// An uncontended transaction is about to commit changes of these keys. They become busy, unless one is already.
    /// That one is returned, because the commit would lose against what is under way.
    package mutating func occupy(_ keys: [CacheKey], until deadline: Instant) -> CacheKey? {
        if let busy = keys.first(where: { queues[$0] != nil }) { return busy }
        for key in keys { queues[key] = Queue(deadline: deadline) }
        return nil
    }

    /// Returns the key's next convoy. If nobody waits, the key is no longer busy.
    package mutating func depart(_ key: CacheKey, now: Instant) -> Convoy? {
        guard var queue = queues.removeValue(forKey: key), !queue.tickets.isEmpty else { return nil }
        var convoy = Convoy(key, first: queue.tickets.removeFirst(), now: now)
        Self.fill(&convoy, from: &queue, mayAddKeys: true, now)
        queues[key] = queue
        convoy.isClusterWide =
            convoy.keys.contains(where: contended.contains) && !leavesOut(.neverHeldEarly)
            || convoy.tickets.contains { $0.attempt >= Self.heldAttempt }
        return convoy
    }

    /// The convoy's keys are held and have these values. Those who have come meanwhile and need no others join it.
    package mutating func held(_ convoy: inout Convoy, _ values: [LineData], now: Instant) {
        let early = convoy.tickets.count
        if var queue = queues.removeValue(forKey: convoy.key) {
            Self.fill(&convoy, from: &queue, mayAddKeys: false, now)
            queues[convoy.key] = queue
        }
        convoy.versions = values.map(\.version)
        // The values may be older than a late member, and a home's hold may have been lost unnoticed.
        let hasLate = convoy.tickets.count > early && !leavesOut(.lateMembersUnconfirmed)
        convoy.needsConfirmation = convoy.isClusterWide || hasLate
    }

    private static func fill(_ convoy: inout Convoy, from queue: inout Queue, mayAddKeys: Bool, _ now: Instant) {
        let end = min(queue.tickets.count, ConvoyLimits.members)
        let passed = queue.tickets[..<end].filter { !convoy.take($0, mayAddKeys: mayAddKeys, now: now) }
        queue.tickets.replaceSubrange(..<end, with: passed)
        queue.deadline = convoy.last.deadline
    }

    /// Returns what becomes of the members that have stayed to the end. None of them may be answered before.
    package mutating func end(_ convoy: Convoy, _ ending: Ending) -> ConvoyFate {
        switch ending {
        case .committed(let steps, let outcomes):
            for (key, read) in zip(convoy.keys, convoy.versions) {
                let written = zip(steps, outcomes).first { $0.0.key == key && $0.0.isWrite }?.1.version
                contended.noteCommit(key, read: read, written: written, isShared: convoy.tickets.count > 1)
            }
            return .answered
        case .conflict(let key, let isLogged):
            // The convoy had its turn at this loop, so the rival is one that only a home can keep away.
            if isLogged { contended.noteConflict(key) }
            return leavesOut(.answeredAfterConflict) ? .answered : .again
        // The refusal may be due to one member, so each finds out by itself.
        case .refused: return .alone
        case .unknown: return leavesOut(.repeatedAfterUnknown) ? .alone : .unknown
        }
    }

    private func leavesOut(_ rule: PlantedTransactionBug) -> Bool {
        #if PLANTED_BUGS
            plantedTransactionBug == rule
        #else
            false
        #endif
    }
}
