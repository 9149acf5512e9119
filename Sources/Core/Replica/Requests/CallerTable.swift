// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Which node waits for the answer to which request. Kept in slots beside a lookup table, so that handing all callers
/// back after a lost election happens in an order that a replay repeats.
struct CallerTable: Sendable {
    private struct Caller: Sendable {
        var id: RequestID
        var node: NodeID
    }

    private var slots: [Caller?] = []
    private var free: [Int] = []
    private var index = SlotIndex()

    var count: Int { index.count }

    func contains(_ id: RequestID) -> Bool { find(id) != nil }

    private func find(_ id: RequestID) -> Int? {
        index.find(Self.hash(id)) { slots[Int($0)]?.id == id }.map { Int($0) }
    }

    /// Nodes number their requests, clients have no part in it: there is nobody to keep from choosing ids that collide.
    private static func hash(_ id: RequestID) -> UInt32 {
        UInt32(truncatingIfNeeded: StableHash.combine(id.origin, id.number))
    }

    /// A retry may come by way of another node: the latest caller gets the answer.
    mutating func note(_ id: RequestID, node: NodeID) {
        let caller = Caller(id: id, node: node)
        if let position = find(id) {
            slots[position] = caller
            return
        }
        if let position = free.popLast() {
            slots[position] = caller
            index.insert(Self.hash(id), Slot(position))
        } else {
            index.insert(Self.hash(id), Slot(slots.count))
            slots.append(caller)
        }
    }

    mutating func remove(_ id: RequestID) -> NodeID? {
        guard let position = find(id) else { return nil }
        index.remove(Self.hash(id), Slot(position))
        let node = slots[position]?.node
        slots[position] = nil
        free.append(position)
        return node
    }

    func requests(of node: NodeID) -> [RequestID] { slots.compactMap { $0?.node == node ? $0?.id : nil } }

    /// Empties the table, giving each caller once, in slot order.
    mutating func removeAll(_ body: (RequestID, NodeID) -> Void) {
        for case .some(let caller) in slots { body(caller.id, caller.node) }
        self = CallerTable()
    }
}
