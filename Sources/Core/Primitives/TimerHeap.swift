// SPDX-License-Identifier: Apache-2.0

/// A binary min-heap of deadlines. Ties come out in the order they went in, so a run can be replayed.
package struct TimerHeap<Payload> {
    fileprivate struct Node {
        var deadline: Instant
        var order: UInt64
        var payload: Payload
    }

    private var nodes = PagedArray<Node>()
    private var swept = 0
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
        nodes.removeFromHeap(at: 0, by: Self.precedes)
        return first.payload
    }

    package mutating func removeAll() { nodes = PagedArray() }

    /// Looks at the next few payloads, and removes those that `isKept` does not want.
    package mutating func sweep(keeping isKept: (Payload) -> Bool) {
        for _ in 0..<min(8, count) {
            swept = (1...count).contains(swept) ? swept - 1 : count - 1
            if !isKept(nodes[swept].payload) { nodes.removeFromHeap(at: swept, by: Self.precedes) }
        }
    }

    private static func precedes(_ left: Node, _ right: Node) -> Bool {
        (left.deadline, left.order) < (right.deadline, right.order)
    }
}

extension TimerHeap: Sendable where Payload: Sendable {}
extension TimerHeap.Node: Sendable where Payload: Sendable {}
