// SPDX-License-Identifier: Apache-2.0

/// A binary min-heap of deadlines. Ties come out in the order they went in, so a run can be replayed.
package struct TimerHeap<Payload> {
    fileprivate struct Node {
        var deadline: Instant
        var order: UInt64
        var payload: Payload
    }

    private var nodes: [Node] = []
    private var nextOrder: UInt64 = 0

    package init() {}

    package var count: Int { nodes.count }

    package var earliest: Instant? { nodes.first?.deadline }

    package mutating func insert(_ payload: Payload, at deadline: Instant) {
        nodes.append(Node(deadline: deadline, order: nextOrder, payload: payload))
        nextOrder += 1
        nodes.siftUp(from: nodes.count - 1, by: Self.precedes)
    }

    /// The payload with the earliest deadline, if that deadline is not after `now`.
    package mutating func popDue(_ now: Instant) -> Payload? {
        guard let first = nodes.first, first.deadline <= now else { return nil }
        let last = nodes.removeLast()
        if !nodes.isEmpty {
            nodes[0] = last
            nodes.siftDown(from: 0, by: Self.precedes)
        }
        return first.payload
    }

    package mutating func removeAll() { nodes.removeAll() }

    /// Keeps the payloads that `isKept` wants, in time proportional to their number.
    package mutating func filter(_ isKept: (Payload) -> Bool) {
        nodes.removeAll { !isKept($0.payload) }
        for index in stride(from: nodes.count / 2 - 1, through: 0, by: -1) {
            nodes.siftDown(from: index, by: Self.precedes)
        }
    }

    private static func precedes(_ left: Node, _ right: Node) -> Bool {
        (left.deadline, left.order) < (right.deadline, right.order)
    }
}

extension TimerHeap: Sendable where Payload: Sendable {}
extension TimerHeap.Node: Sendable where Payload: Sendable {}
