// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// At most one timer for each key, in a binary min-heap. Ties come out in the order they went in, so a run can be
/// replayed.
struct ExpiryTimers: Sendable {
    private struct Node: Sendable {
        var deadline: Instant
        var order: UInt64
        var slot: Slot
    }

    private struct Position: KeyRecord {
        var index: Int32 = 0

        static var vacant: Position { Position() }
    }

    private var nodes = PagedArray<Node>()
    private var positions = KeyTable<Position>()
    private var nextOrder: UInt64 = 0

    var count: Int { nodes.count }
    var memoryBytes: Int { nodes.memoryBytes + positions.memoryBytes }

    var earliest: Instant? { nodes.first?.deadline }

    /// An earlier timer of the key stays, since whoever takes it looks at the key and sets it again. So the usual
    /// write, which prolongs a key's life, moves nothing.
    mutating func insert(_ key: CacheKey, at deadline: Instant) {
        var index = nodes.count
        if let slot = positions.find(key) {
            index = Int(positions[slot].index)
            guard deadline < nodes[index].deadline else { return }
            nodes[index].deadline = deadline
        } else {
            nodes.append(Node(deadline: deadline, order: nextOrder, slot: positions.insert(key, Position())))
            nextOrder += 1
        }
        nodes.siftUp(from: index, by: Self.precedes) { positions[$0.slot].index = Int32($1) }
    }

    mutating func remove(_ key: CacheKey) {
        if let slot = positions.find(key) { remove(at: Int(positions[slot].index)) }
    }

    /// Takes out the key with the earliest deadline, if that deadline is not after `now`.
    mutating func popDue(_ now: Instant) -> CacheKey? {
        guard let first = nodes.first, first.deadline <= now else { return nil }
        let key = positions.key(first.slot)
        remove(at: 0)
        return key
    }

    private mutating func remove(at index: Int) {
        positions.remove(nodes[index].slot)
        nodes.removeFromHeap(at: index, by: Self.precedes) { positions[$0.slot].index = Int32($1) }
    }

    private static func precedes(_ left: Node, _ right: Node) -> Bool {
        (left.deadline, left.order) < (right.deadline, right.order)
    }
}
