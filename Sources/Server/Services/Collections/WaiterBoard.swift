// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// A node's `WaitingList`, which it keeps in step with those of the others by notes between their hubs. Any thread may
/// use it.
final class WaiterBoard: Sendable {
    typealias Ticket = WaitingList.Ticket
    private typealias Call = NIOLoopBound<() -> Void>

    private struct State {
        var list: WaitingList
        /// Those who have let others go first, by lane.
        var yielding: [UInt64: [Call]] = [:]

        mutating func calls(for lanes: [UInt64]) -> [Call] { lanes.flatMap { yielding.removeValue(forKey: $0) ?? [] } }
    }

    private let peers: (any RelayPeers)?
    private let state: Mutex<State>

    init(peers: (any RelayPeers)?, origin: UInt64) {
        self.peers = peers
        state = Mutex(State(list: WaitingList(origin: origin)))
    }

    // MARK: This node's waiters

    /// Notes leave under the lock, so that they keep their order.
    func join(lanes: [UInt64], weight: Int) -> Ticket {
        state.withLock { state in
            let ticket = state.list.join(.init(at: nil, lanes: lanes, weight: weight))
            if PlantedServiceBug.waitersUnannounced.isPlanted { return ticket }
            tellAll(.waiting(ticket, lanes: lanes, weight: weight))
            return ticket
        }
    }

    func leave(_ ticket: Ticket) {
        change { list in
            tellAll(.left(ticket))
            return list.remove(ticket)
        }
    }

    func isFirst(_ ticket: Ticket?, in lane: UInt64) -> Bool { state.withLock { $0.list.isFirst(ticket, in: lane) } }

    /// Returns whether earlier waiters may take all the members. `retry` is then called when one of them has left.
    func mustYield(
        _ ticket: Ticket?,
        in lane: UInt64,
        members: Int,
        on loop: any EventLoop,
        retry: @escaping () -> Void
    )
        -> Bool
    {
        let (call, now) = (Call(retry, eventLoop: loop), Instant(loop.now))
        while true {
            let turn = state.withLock { state in
                let turn = state.list.turn(of: ticket, in: lane, members: members, now: now) {
                    peers?.reachable.contains($0) == true
                }
                if turn == .yield { state.yielding[lane, default: []].append(call) }
                return turn
            }
            guard case .forget(let node) = turn else { return turn == .yield }
            forget(node)
        }
    }

    // MARK: Other nodes

    func add(_ ticket: Ticket, at node: NodeID, lanes: [UInt64], weight: Int) {
        state.withLock { $0.list.add(.init(at: node, lanes: lanes, weight: weight), as: ticket) }
    }

    func remove(_ ticket: Ticket) { change { $0.remove(ticket) } }

    /// A node that greets names all its waiters anew.
    func forget(_ node: NodeID) { change { $0.removeAll(of: node) } }

    /// Must follow each greeting.
    func introduce(to node: NodeID) {
        state.withLock { state in
            for (ticket, waiter) in state.list.own {
                peers?.send(ChannelNote.waiting(ticket, lanes: waiter.lanes, weight: waiter.weight).encoded, to: node)
            }
        }
    }

    private func tellAll(_ note: @autoclosure () -> ChannelNote) {
        guard let peers, case let nodes = peers.reachable, !nodes.isEmpty else { return }
        let bytes = note().encoded
        for node in nodes { peers.send(bytes, to: node) }
    }

    /// - Parameter body: It returns the lanes that somebody has left.
    private func change(_ body: (inout WaitingList) -> [UInt64]) {
        let calls = state.withLock { state in
            let lanes = body(&state.list)
            return state.calls(for: lanes)
        }
        for call in calls { call.eventLoop.execute { call.value() } }
    }
}
