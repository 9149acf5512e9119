// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

private let hot = CacheKey("hot")
private let timeout = Interval.milliseconds(800)

private func ticket(_ member: Int, _ keys: [CacheKey] = [hot], at start: UInt64 = 0, attempt: Int = 1) -> ConvoyTicket {
    let deadline = Instant.zero + .milliseconds(start) + timeout
    return ConvoyTicket(member: UInt64(member), keys: keys, deadline: deadline, timeout: timeout, attempt: attempt)
}

extension ConvoyTable {
    /// These wait behind a transaction that is committing.
    fileprivate init(waiting tickets: [ConvoyTicket]) {
        self.init()
        _ = occupy([hot], until: .zero)
        for ticket in tickets { _ = admit(ticket, lost: nil) }
    }

    fileprivate mutating func next(at time: UInt64 = 0) throws -> Convoy {
        let convoy = depart(hot, now: .zero + .milliseconds(time))
        return try #require(convoy)
    }

    /// Runs a convoy of newcomers, and returns whether it was held early. Nil stands for an uncontended key.
    fileprivate mutating func commit(members: Int, read: UInt64, written: UInt64?, beside others: [CacheKey] = [])
        throws -> Bool?
    {
        guard admit(ticket(0), lost: nil) != .uncontended else { return nil }
        for member in 1..<members { _ = admit(ticket(member), lost: nil) }
        var convoy = try next()
        held(&convoy, [LineData(value: [], version: CacheVersion(index: read))], now: .zero)
        let step = TransactionStep(hot, written == nil ? [] : [.add(1)])
        if !others.isEmpty { convoy.written = [hot] + others }
        _ = end(convoy, .committed([step], [StepOutcome([], CacheVersion(index: written ?? read))]))
        _ = depart(hot, now: .zero)
        return convoy.isClusterWide
    }

    fileprivate static func afterConflict(isLogged: Bool = true) throws -> ConvoyTable {
        var table = ConvoyTable(waiting: [ticket(0)])
        _ = table.end(try table.next(), .conflict(hot, isLogged: isLogged))
        _ = table.depart(hot, now: .zero)
        return table
    }
}

extension Convoy {
    fileprivate var members: [Int] { tickets.map { Int($0.member) } }
}

@Suite("Convoys")
struct ConvoyTests {
    private let others = (0..<3_100).map { CacheKey("k\($0)") }

    @Test("a transaction waits only for a key that is busy, whichever of its keys that is")
    func admission() {
        var table = ConvoyTable()
        let answers = [table.admit(ticket(1), lost: nil), table.admit(ticket(2, attempt: 2), lost: nil)]
        #expect(answers == [.uncontended, .outside] && table.isIdle)
        let overtaken = table.admit(ticket(3, attempt: ConvoyTable.lastAttempt + 1), lost: hot)
        #expect(overtaken == .outside)
        let busy = [table.occupy([hot], until: .zero), table.occupy([others[0], hot], until: .zero)]
        #expect(busy == [nil, hot])
        let later = [[others[0], hot], [others[0]], [hot] + others[..<ConvoyLimits.memberKeys]].map {
            table.admit(ticket(3, $0), lost: nil)
        }
        #expect(later == [.waits, .uncontended, .outside])
        let departed = [table.depart(hot, now: .zero)?.keys, table.depart(hot, now: .zero)?.keys]
        #expect(departed == [[others[0], hot], nil] && table.isIdle)
    }

    @Test("members, keys and waiting transactions are bounded")
    func bounds() throws {
        var table = ConvoyTable(waiting: (0..<ConvoyLimits.waiting).map { ticket($0) })
        let (admission, full) = (table.admit(ticket(0), lost: nil), try table.next())
        #expect(admission == .outside && full.members == Array(0..<ConvoyLimits.members))
        table = ConvoyTable(waiting: (0..<50).map { ticket($0, [hot] + others[31 * $0..<31 * $0 + 31], attempt: 3) })
        let (wide, rest) = (try table.next(), try table.next())
        #expect(wide.keys.count == ConvoyLimits.keys && wide.members + rest.members == Array(0..<50))
        #expect(wide.holdTime(now: .zero) == timeout / 4 && full.holdTime(now: .zero) == timeout)
    }

    @Test("all keys of what is under way lead to one queue, until it departs")
    func claims() throws {
        var table = ConvoyTable()
        _ = table.occupy([hot, others[0]], until: .zero)
        table.claim([others[1]], for: hot)
        for number in 0..<2 { _ = table.admit(ticket(number, [others[number]]), lost: nil) }
        let convoy = try table.next()
        #expect(convoy.members == [0, 1] && convoy.held.keys.isEmpty && table.busyKey(among: convoy.keys) == nil)
    }

    @Test(
        "the homes hold only the contended keys, and none for a convoy that needs no value",
        arguments: [true, false]
    )
    func heldKeys(needsValues: Bool) throws {
        var table = try ConvoyTable.afterConflict()
        var first = ticket(0, [others[0], hot])
        first.needsValues = needsValues
        _ = table.admit(first, lost: nil)
        #expect(try table.next().held.keys == (needsValues ? [hot] : []))
    }

    @Test("the next caller of a key that several have written begins a convoy, until the key calms down")
    func popular() throws {
        var table = ConvoyTable(waiting: [ticket(0), ticket(1)])
        var convoy = try table.next()
        convoy.written = [hot]
        _ = table.end(convoy, .committed([], []))
        _ = table.depart(hot, now: .zero)
        let held = try (0...ContendedKeys.credit).map { _ in try table.commit(members: 1, read: 1, written: 2) }
        #expect(held == Array(repeating: false, count: ContendedKeys.credit) + [nil])
    }

    @Test("the lost keys of scripts and the crowded keys of commits are bounded, and are forgotten")
    func memories() {
        var lost = LostKeys()
        for key in others[..<9] { lost.note(key, of: "s") }
        lost.keep(of: "s") { $0 != others[7] }
        #expect(lost["s"] == [others[5], others[6], others[8]])
        for number in 0..<LostKeys.maxScripts { lost.note(hot, of: "\(number)") }
        #expect(lost["s"].isEmpty)
        var crowded = CrowdedKeys()
        for key in others[...CrowdedKeys.capacity] { crowded.note([key]) }
        let waits = (0...CrowdedKeys.credit).map { _ in crowded.takeShards(of: others, in: KeyLayout(slots: 1)).count }
        #expect(waits == Array(repeating: 1, count: CrowdedKeys.credit) + [0])
    }

    @Test("a long member runs alone, and one that finds the convoy full takes the next")
    func loads() throws {
        func load(steps: Int = 0, bytes: Int = 0, keys: Int = 1) -> Convoy.Load {
            Convoy.Load(steps: steps, resultBytes: bytes, valueBytes: 0, keys: keys)
        }
        var table = ConvoyTable(waiting: [ticket(0)])
        var convoy = try table.next()
        let tooMuch = [
            load(steps: ConvoyLimits.memberSteps + 1), load(bytes: ConvoyLimits.bytes + 1),
            load(keys: ConvoyLimits.keys + 1),
        ]
        #expect(tooMuch.map(convoy.dismissal) == [.alone, .alone, .alone])
        convoy.count(load(bytes: ConvoyLimits.bytes), hasLeft: false)
        #expect([load(), load(bytes: 1), tooMuch[2]].map(convoy.dismissal) == [nil, .later, .later])
        convoy.count(load(steps: ConvoyLimits.steps), hasLeft: true)
        #expect(convoy.dismissal(for: load()) == .later)
    }

    @Test("members have nearly the same deadline, the earliest go first, and those whose time is up hold nothing")
    func deadlines() throws {
        var table = ConvoyTable(waiting: [ticket(3, at: 251), ticket(1, at: 150), ticket(0), ticket(2, at: 250)])
        let (late, timely) = (try table.next(at: 800), try table.next(at: 800))
        #expect(late.isLate && late.members == [0] && !timely.isLate && timely.members == [1, 2])
        #expect(timely.commitTime(now: .zero + timeout) == .milliseconds(250))
        let answers = [149, 150].map { table.admit(ticket(4, at: $0), lost: nil) }
        #expect(answers == [.outside, .waits])
    }

    @Test("those who come during the hold join if they need no further key held")
    func lateMembers() throws {
        var table = ConvoyTable(waiting: [ticket(0)])
        var convoy = try table.next()
        var watcher = ticket(1, [hot, others[0]])
        watcher.heldKeys = [others[0]]
        for late in [watcher, ticket(2, [hot, others[1]])] { _ = table.admit(late, lost: nil) }
        table.held(&convoy, [LineData(value: nil, version: .zero)], now: .zero)
        let next = try table.next()
        #expect(convoy.members == [0, 2] && convoy.needsConfirmation && next.members == [1])
    }

    @Test("a key is held early as long as several write it here and others in between")
    func staysContended() throws {
        var table = try ConvoyTable.afterConflict()
        let held = try (1...UInt64(40)).map { try table.commit(members: 2, read: 2 * $0, written: 2 * $0 + 1) }
        #expect(held.allSatisfy { $0 == true })
    }

    @Test("a lone writer of three keys goes on holding while it has a rival", arguments: [1, 2], [false, true])
    func wideWriter(otherKeys: Int, hasRival: Bool) throws {
        var table = try ConvoyTable.afterConflict()
        let others = (0..<otherKeys).map { CacheKey("job \($0)") }
        let held = try (1...UInt64(40)).map { round in
            let read = hasRival ? 2 * round : round
            return try table.commit(members: 1, read: read, written: read + 1, beside: others)
        }
        #expect(held.allSatisfy { $0 == true } == (otherKeys == 2 && hasRival))
    }

    @Test("a key is no longer held early once its writer is alone, has no rival, or only reads", arguments: 0..<3)
    func calmsDown(reason: Int) throws {
        var table = try ConvoyTable.afterConflict()
        let held = try (0...UInt64(ContendedKeys.credit)).map { round in
            let read = reason == 1 ? round : 2 * round + 5
            return try table.commit(members: reason == 0 ? 1 : 2, read: read, written: reason == 2 ? nil : read + 1)
        }
        #expect(held == Array(repeating: true, count: ContendedKeys.credit) + [nil])
    }

    @Test("a key that needs no log is held only from the third attempt on")
    func unlogged() throws {
        var table = try ConvoyTable.afterConflict(isLogged: false)
        let admission = table.admit(ticket(0), lost: nil)
        let held = try [2, 3].map {
            _ = table.admit(ticket(0, attempt: $0), lost: hot)
            return try table.next().isClusterWide
        }
        #expect(admission == .uncontended && held == [false, true])
    }

    @Test("under conflicts, refusals and lost answers, a crowd counts without a mistake")
    func crowd() {
        for seed in 1...UInt64(200) {
            var counter = CrowdedCounter(seed: seed)
            let mistake = counter.run()
            #expect(mistake == nil, "seed \(seed)")
        }
    }

    #if PLANTED_BUGS
        @Test(
            "without a rule it does not",
            arguments: [
                (PlantedTransactionBug.answeredAfterConflict, "a lost write was answered"),
                (.repeatedAfterUnknown, "a write was done twice"), (.lateMembersUnconfirmed, "a read was stale"),
                (.neverHeldEarly, "a contended key was not held"),
            ]
        )
        func planted(_ bug: PlantedTransactionBug, _ mistake: String) {
            let found = (1...UInt64(200)).map { seed in
                var counter = CrowdedCounter(seed: seed)
                counter.table.plantedTransactionBug = bug
                return counter.run()
            }
            #expect(found.contains(mistake))
        }
    #endif
}
