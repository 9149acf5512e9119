// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives

/// A blocking command's place among the waiters of all nodes.
struct WaitingTurn {
    /// The pause after which a waiter looks whether those before it still have a node.
    private static let pause = TimeAmount.milliseconds(100)

    private let board: WaiterBoard
    /// One for each of the command's keys.
    private let lanes: [UInt64]
    private let weight: Int
    private var ticket: WaiterBoard.Ticket?
    private var timer: Scheduled<Void>?

    /// Returns nil if the command takes nothing from others.
    init?(of request: CollectionRequest, type: CollectionType, on board: WaiterBoard?) {
        guard let board else { return nil }
        var group: [UInt8] = []
        switch request.program {
        case .each(let reads):
            guard case .group(let name, .deliver(_, let count, _)) = reads[0].action, reads[0].isGroupRead else {
                return nil
            }
            (group, weight) = (name, max(1, count))
        case .popFirst(let pop): weight = if case .remove(let taken, _) = pop.action { max(1, taken.limit) } else { 1 }
        default: weight = 1
        }
        let kind = StableHash.combine(UInt64(type.rawValue), group.isEmpty ? 0 : CacheKey(group).hash)
        lanes = request.sources.map { StableHash.combine($0.hash, kind) }
        self.board = board
    }

    func isFirst(at position: Int) -> Bool { board.isFirst(ticket, in: lanes[position]) }

    /// Returns whether earlier waiters may take all the key's members. `retry` is then called when that may be over.
    mutating func mustYield(at position: Int, members: Int, on loop: any EventLoop, retry: @escaping () -> Void) -> Bool
    {
        guard board.mustYield(ticket, in: lanes[position], members: members, on: loop, retry: retry) else {
            return false
        }
        timer?.cancel()
        timer = loop.assumeIsolated().scheduleTask(in: Self.pause, retry)
        return true
    }

    mutating func join() { if ticket == nil { ticket = board.join(lanes: lanes, weight: weight) } }

    mutating func leave() {
        timer.take()?.cancel()
        if let ticket = ticket.take() { board.leave(ticket) }
    }
}
