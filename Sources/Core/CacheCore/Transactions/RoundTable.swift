// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The bounds of rounds. A transaction that exceeds one of them waits for the next round or runs alone.
package enum RoundLimits {
    package static let members: Int = 128
    /// The sum of the members' sizes, and the size of one.
    package static let size: Int = 2_048
    package static let memberSize: Int = 1_024
    /// The bytes of values and results, and the steps, after which no further member begins.
    package static let bytes: Int = 1 << 20
    package static let steps: Int = 250_000
    /// The steps after which a member leaves, because all run without a pause.
    package static let memberSteps: Int = 25_000
    /// The number of transactions that may wait in one queue.
    package static let waiting: Int = 16_384
}

/// What a `RoundTable` knows of a transaction.
package struct RoundTicket: Sendable {
    package enum Kind: Sendable {
        /// The homes can answer its operations, so nothing is read for it.
        case forwarded
        case needsValues
        /// Its commit is followed to its outcome, however late that comes.
        case pops
    }

    package let member: UInt64
    package let keys: [CacheKey]
    /// The number of its keys or of its requests, whichever is greater.
    let size: Int
    /// The members of a round agree in these two, so that none waits longer or reads more than it would alone.
    let timeout: Interval
    let kind: Kind

    package init(member: UInt64, keys: [CacheKey], size: Int, timeout: Interval, kind: Kind) {
        self.member = member
        self.keys = keys
        self.size = size
        self.timeout = timeout
        self.kind = kind
    }
}

/// Gathers the transactions of one loop that want the same keys into rounds, which share a hold and a commit
/// (docs/COHERENCE.md). It decides only who runs together. The conditions of the commits keep the results right.
///
/// 1. A queue exists exactly while a round of it is under way. Whoever has begun that round calls `next` at its end.
/// 2. A key leads to one queue at most, and only while that queue's round uses it. Nothing is remembered afterwards.
/// 3. A transaction waits in one queue, whose first is always in the next round, so none is passed over for ever.
package struct RoundTable: Sendable {
    private struct Queue: Sendable {
        var waiting: [RoundTicket] = []
        /// The keys of the round that is under way, its first member, and the room that it has left.
        var claimed: [CacheKey] = []
        var first: RoundTicket
        var room = (members: RoundLimits.members, size: RoundLimits.size)
    }

    package enum Admission: Sendable, Equatable {
        /// The transaction begins a round at once, whose queue has the number of that member.
        case begins
        case waits
        /// The transaction is too large for a round, or its queue is full.
        case alone
    }

    private var queues = LookupTable<UInt64, Queue>()
    private var claims = LookupTable<CacheKey, UInt64>()

    package init() {}

    package var isIdle: Bool { queues.isEmpty && claims.isEmpty }

    package func hasWaiters(in queue: UInt64) -> Bool { queues[queue]?.waiting.isEmpty == false }

    package mutating func admit(_ ticket: RoundTicket) -> Admission {
        guard ticket.size <= RoundLimits.memberSize else { return .alone }
        // The oldest is chosen, so that two queues with the same keys become one.
        guard let number = claims.isEmpty ? nil : ticket.keys.lazy.compactMap({ [claims] in claims[$0] }).min() else {
            var queue = Queue(first: ticket)
            add(ticket, to: &queue, ticket.member)
            queues[ticket.member] = queue
            return .begins
        }
        guard queues[number]?.waiting.count ?? 0 < RoundLimits.waiting else { return .alone }
        queues[number]?.waiting.append(ticket)
        return .waits
    }

    /// Leads further keys of a round to its queue. Returns one that another round has, if there is any.
    package mutating func claim(_ keys: [CacheKey], for number: UInt64) -> CacheKey? {
        var queue = take(number)
        defer { queues[number] = queue }
        return claim(keys, &queue, number)
    }

    /// Ends the queue's round, and returns the members of the next. If nobody waits, the queue is gone.
    package mutating func next(in number: UInt64) -> [UInt64] {
        var ended = take(number)
        for key in ended.claimed { claims[key] = nil }
        guard let first = ended.waiting.first else { return [] }
        queues[number] = Queue(waiting: exchange(&ended.waiting, with: []), first: first)
        return join(number) { _ in true }
    }

    /// Adds waiting transactions to the round that is under way, as far as it has room, and returns them.
    package mutating func join(_ number: UInt64, where mayJoin: (RoundTicket) -> Bool) -> [UInt64] {
        var queue = take(number)
        var members: [UInt64] = []
        var passed: [RoundTicket] = []
        let end = min(queue.waiting.count, 2 * RoundLimits.members)
        for place in 0..<end {
            let ticket = queue.waiting[place]
            if queue.room.members > 0, ticket.size <= queue.room.size, ticket.timeout == queue.first.timeout,
                ticket.kind == queue.first.kind, mayJoin(ticket)
            {
                add(ticket, to: &queue, number)
                members.append(ticket.member)
            } else {
                passed.append(ticket)
            }
        }
        queue.waiting.replaceSubrange(..<end, with: passed)
        queues[number] = queue
        return members
    }

    private mutating func take(_ number: UInt64) -> Queue {
        guard let queue = queues.removeValue(forKey: number) else { invariantFailure("a round has outlived its queue") }
        return queue
    }

    private mutating func add(_ ticket: RoundTicket, to queue: inout Queue, _ number: UInt64) {
        queue.room.members -= 1
        queue.room.size -= ticket.size
        _ = claim(ticket.keys, &queue, number)
    }

    private mutating func claim(_ keys: [CacheKey], _ queue: inout Queue, _ number: UInt64) -> CacheKey? {
        var taken: CacheKey?
        for key in keys {
            if let owner = claims[key] {
                if owner != number { taken = key }
            } else {
                claims[key] = number
                queue.claimed.append(key)
            }
        }
        return taken
    }
}
