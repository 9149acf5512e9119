// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Records that know their place in a `DeadlineHeap`.
protocol HeapSlots {
    /// `place` is -1 when the record is in no heap.
    mutating func setHeapPlace(_ place: Int32, of slot: Slot)
}

/// A binary min-heap of slots keyed by (time due, order). Every record knows its place, so any of them can be taken
/// out in logarithmic time and nothing is left behind. Equal times come out by `order`, which is unique, so what comes
/// out does not depend on how the heap was built.
struct DeadlineHeap: Sendable {
    struct Node: Sendable {
        var due: UInt64
        var order: UInt64
        var slot: Slot
    }

    private(set) var nodes = PagedArray<Node>()

    var count: Int { nodes.count }

    var first: Node? { nodes.first }

    mutating func insert(_ slot: Slot, due: UInt64, order: UInt64, _ slots: inout some HeapSlots) {
        nodes.append(Node(due: due, order: order, slot: slot))
        nodes.siftUp(from: nodes.count - 1, by: Self.precedes) { slots.setHeapPlace(Int32($1), of: $0.slot) }
    }

    /// Takes out the node at `place`, as its record knows it.
    mutating func remove(at place: Int32, _ slots: inout some HeapSlots) {
        guard place >= 0, Int(place) < nodes.count else { return }
        let index = Int(place)
        slots.setHeapPlace(-1, of: nodes[index].slot)
        nodes.removeFromHeap(at: index, by: Self.precedes) { slots.setHeapPlace(Int32($1), of: $0.slot) }
    }

    mutating func postpone(by milliseconds: UInt64) {
        for place in nodes.indices { nodes[place].due += milliseconds }
    }

    /// The first nodes in order, at most `limit`.
    func prefix(_ limit: Int) -> [Node] {
        var open: [Int] = nodes.isEmpty ? [] : [0]
        var found: [Node] = []
        while !open.isEmpty, found.count < limit {
            let best = open.indices.min { Self.precedes(nodes[open[$0]], nodes[open[$1]]) } ?? 0
            let node = open.remove(at: best)
            found.append(nodes[node])
            for child in [2 * node + 1, 2 * node + 2] where child < nodes.count { open.append(child) }
        }
        return found
    }

    private static func precedes(_ left: Node, _ right: Node) -> Bool {
        (left.due, left.order) < (right.due, right.order)
    }
}
