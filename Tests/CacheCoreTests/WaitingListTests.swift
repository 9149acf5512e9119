// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("The order of blocked clients")
struct WaitingListTests {
    private let other = NodeID(2)
    private let foreign = WaitingList.Ticket(time: 5, origin: 9)
    private var list = WaitingList(origin: 1)

    private mutating func turn(
        _ ticket: WaitingList.Ticket?,
        members: Int,
        at milliseconds: UInt64 = 0,
        isReachable: Bool = true
    ) -> WaitingList.Turn {
        list.turn(of: ticket, in: 7, members: members, now: .zero + .milliseconds(milliseconds)) { _ in isReachable }
    }

    @Test("a client takes only what the earlier ones leave, at whichever node they wait")
    mutating func order() {
        list.add(.init(at: other, lanes: [7, 8], weight: 2), as: foreign)
        let own = list.join(.init(at: nil, lanes: [7], weight: 1))
        let before = [turn(own, members: 2), turn(own, members: 3), turn(nil, members: 3), turn(nil, members: 4)]
        #expect(before == [.yield, .take, .yield, .take])
        let left = list.remove(foreign)
        let after = [turn(own, members: 1), turn(nil, members: 1)]
        #expect(left == [7, 8] && after == [.take, .yield] && list.isFirst(own, in: 7) && list.isFirst(nil, in: 8))
    }

    @Test("a node is given up once it is gone, or has left a member lying for a second on end")
    mutating func patience() {
        list.add(.init(at: other, lanes: [7], weight: 1), as: foreign)
        let gone = turn(nil, members: 1, isReachable: false)
        let turns = [0, 5_000, 5_400, 5_800, 6_000].map { turn(nil, members: 1, at: $0) }
        #expect(gone == .forget(other) && turns == [.yield, .yield, .yield, .yield, .forget(other)])
        let left = list.removeAll(of: other)
        #expect(left == [7] && list.isFirst(nil, in: 7))
    }

    @Test("it keeps only so many waiters of other nodes")
    mutating func bound() {
        let lanes = Array(100..<100 + UInt64(WaitingList.maxForeignLanes))
        let later = WaitingList.Ticket(time: 6, origin: 9)
        list.add(.init(at: other, lanes: lanes, weight: 1), as: foreign)
        list.add(.init(at: other, lanes: [7], weight: 1), as: later)
        #expect(list.isFirst(nil, in: 7))
        _ = list.remove(foreign)
        list.add(.init(at: other, lanes: [7], weight: 1), as: later)
        #expect(!list.isFirst(nil, in: 7))
    }
}
