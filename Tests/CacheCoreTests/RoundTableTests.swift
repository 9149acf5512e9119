// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

private let hot = CacheKey("hot")
private let cold = CacheKey("cold")

private func ticket(
    _ member: Int,
    _ keys: [CacheKey] = [hot],
    size: Int = 1,
    timeout: UInt64 = 800,
    kind: RoundTicket.Kind = .needsValues
) -> RoundTicket {
    RoundTicket(
        member: UInt64(member),
        keys: keys,
        size: size,
        timeout: .milliseconds(timeout),
        kind: kind
    )
}

extension RoundTable {
    /// These wait in queue 0, behind a round that has the hot key.
    fileprivate init(waiting tickets: [RoundTicket]) {
        self.init()
        for one in [ticket(0)] + tickets { _ = admit(one) }
    }

    fileprivate mutating func rounds(in queue: UInt64 = 0) -> [[UInt64]] {
        var found: [[UInt64]] = []
        while case let members = next(in: queue), !members.isEmpty { found.append(members) }
        return found
    }
}

@Suite("The table of rounds")
struct RoundTableTests {
    @Test("a transaction waits only while a round has one of its keys, and nothing is remembered afterwards")
    func admission() {
        var table = RoundTable()
        let answers = [ticket(0), ticket(1, [cold, hot]), ticket(2, [cold]), ticket(3, [cold])].map { table.admit($0) }
        #expect(answers == [.begins, .waits, .begins, .waits])
        let rounds = [table.rounds(in: 2), table.rounds(in: 0)]
        #expect(rounds == [[[3]], [[1]]] && table.isIdle)
    }

    @Test("one that wants the keys of two rounds waits for the older queue")
    func olderQueue() {
        var table = RoundTable()
        for one in [ticket(0), ticket(1, [cold]), ticket(2, [cold, hot])] { _ = table.admit(one) }
        #expect(table.hasWaiters(in: 0) && !table.hasWaiters(in: 1))
    }

    @Test("a round claims further keys, unless another has them, and frees them at its end")
    func claims() {
        var table = RoundTable()
        for one in [ticket(0), ticket(1, [CacheKey("other")])] { _ = table.admit(one) }
        let taken = [table.claim([hot, cold], for: 0), table.claim([cold], for: 1)]
        let admission = table.admit(ticket(2, [cold]))
        let rounds = [table.rounds(in: 0), table.rounds(in: 1)]
        #expect(taken == [nil, cold] && admission == .waits && rounds == [[[2]], []] && table.isIdle)
    }

    @Test("members, their sizes and waiting transactions are bounded")
    func bounds() {
        var table = RoundTable(waiting: (1...RoundLimits.waiting).map { ticket($0) })
        let (admission, full) = (table.admit(ticket(0)), table.next(in: 0))
        #expect(admission == .alone && full == Array(1...UInt64(RoundLimits.members)))
        table = RoundTable(waiting: (1...3).map { ticket($0, size: RoundLimits.memberSize) })
        let (large, rounds) = (table.admit(ticket(4, size: RoundLimits.memberSize + 1)), table.rounds())
        #expect(large == .alone && rounds == [[1, 2], [3]])
    }

    @Test("members agree in their timeout and in their kind, and the longest wait decides")
    func kinds() {
        var table = RoundTable(waiting: [
            ticket(1, kind: .forwarded), ticket(2), ticket(3, timeout: 5), ticket(4, kind: .forwarded), ticket(5),
        ])
        let rounds = table.rounds()
        #expect(rounds == [[1, 4], [2, 5], [3]])
    }

    @Test("latecomers join the round that is under way as far as it has room, and bring their keys")
    func latecomers() {
        let last = RoundLimits.members + 1
        var table = RoundTable(waiting: (1...last).map { ticket($0, $0 == 2 ? [hot, cold] : [hot]) })
        let joined = table.join(0) { $0.member != 1 }
        let admission = table.admit(ticket(last + 1, [cold]))
        let rounds = table.rounds()
        #expect(joined == Array(2..<UInt64(last)) && admission == .waits)
        #expect(rounds == [[1, UInt64(last), UInt64(last + 1)]])
    }
}
