// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The blocked clients of all nodes in the order of their arrival, as far as one node has heard of them.
///
/// It only says who should let others go first. Each client still takes its member by an ordinary pop, so a list that
/// is out of date can cost a turn, and never a member.
package struct WaitingList: Sendable {
    /// A place in the order. Its time is above that of every waiter of whom its node had heard.
    package struct Ticket: Sendable, Hashable, Comparable {
        package let time: UInt64
        package let origin: UInt64

        package init(time: UInt64, origin: UInt64) {
            self.time = time
            self.origin = origin
        }

        package static func < (one: Ticket, other: Ticket) -> Bool {
            (one.time, one.origin) < (other.time, other.origin)
        }
    }

    package struct Waiter: Sendable {
        /// It is nil for this node's own.
        package let node: NodeID?
        /// Each stands for a key, together with the type or the consumer group that is waited for.
        package let lanes: [UInt64]
        /// The most members that it takes.
        package let weight: Int
        /// The time for which others have been leaving members to it.
        fileprivate var served: (since: Instant, until: Instant)?

        package init(at node: NodeID?, lanes: [UInt64], weight: Int) {
            self.node = node
            self.lanes = lanes
            self.weight = weight
        }
    }

    /// The most lanes of other nodes' waiters that it keeps.
    static let maxForeignLanes: Int = 1 << 18
    /// A node whose waiter leaves a member for so long is taken to be stuck.
    static let patience: Interval = .milliseconds(1_000)

    private let origin: UInt64
    private var time: UInt64 = 0
    private var waiters = OrderedMap<Ticket, Waiter>()
    private var lanes = OrderedMap<UInt64, OrderedMap<Ticket, Bool>>()
    private var foreignLanes = 0

    package init(origin: UInt64) { self.origin = origin }

    package var own: [(ticket: Ticket, waiter: Waiter)] {
        waiters.filter { $0.value.node == nil }.map { ($0.key, $0.value) }
    }

    package mutating func join(_ waiter: Waiter) -> Ticket {
        let ticket = Ticket(time: time &+ 1, origin: origin)
        add(waiter, as: ticket)
        return ticket
    }

    package mutating func add(_ waiter: Waiter, as ticket: Ticket) {
        time = max(time, ticket.time)
        let weight = waiter.node == nil ? 0 : waiter.lanes.count
        guard waiters[ticket] == nil, foreignLanes + weight <= Self.maxForeignLanes else { return }
        foreignLanes += weight
        waiters[ticket] = waiter
        for lane in waiter.lanes {
            if lanes[lane] == nil { lanes[lane] = OrderedMap() }
            lanes.modify(lane) { $0[ticket] = true }
        }
    }

    /// Returns the lanes in which others have moved up.
    package mutating func remove(_ ticket: Ticket) -> [UInt64] {
        guard let waiter = waiters.removeValue(forKey: ticket) else { return [] }
        if waiter.node != nil { foreignLanes -= waiter.lanes.count }
        for lane in waiter.lanes {
            let isEmpty = lanes.modify(lane) {
                $0[ticket] = nil
                return $0.isEmpty
            }
            if isEmpty == true { lanes[lane] = nil }
        }
        return waiter.lanes
    }

    package mutating func removeAll(of node: NodeID) -> [UInt64] {
        waiters.filter { $0.value.node == node }.map(\.key).flatMap { remove($0) }
    }

    /// - Parameter ticket: It is nil for a client that has just come.
    package func isFirst(_ ticket: Ticket?, in lane: UInt64) -> Bool {
        lanes[lane]?.first.map { $0.key == ticket } ?? true
    }

    package enum Turn: Sendable, Equatable {
        case take
        /// Earlier waiters may take all the members.
        case yield
        /// The first of them is at a node that is gone or stuck, whose waiters have to be removed.
        case forget(NodeID)
    }

    package mutating func turn(
        of ticket: Ticket?,
        in lane: UInt64,
        members: Int,
        now: Instant,
        isReachable: (NodeID) -> Bool
    ) -> Turn {
        guard let queue = lanes[lane], let first = queue.first?.key else { return .take }
        var left = members
        for (earlier, _) in queue {
            guard left > 0, earlier != ticket else { break }
            left -= min(left, waiters[earlier]?.weight ?? 0)
        }
        guard left <= 0 else { return .take }
        guard let node = waiters[first]?.node else { return .yield }
        let since = waiters[first]?.served.flatMap { now.since($0.until) < Self.patience / 2 ? $0.since : nil } ?? now
        waiters.modify(first) { $0.served = (since, now) }
        return isReachable(node) && now.since(since) < Self.patience ? .yield : .forget(node)
    }
}
