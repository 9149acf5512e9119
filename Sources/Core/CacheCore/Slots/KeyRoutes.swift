// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Stands for a write from its beginning to its end.
package struct WriteTicket: Sendable {
    fileprivate let slot: Int32
    fileprivate let change: UInt32
}

private struct SlotTraffic {
    /// The number of times that the slot's place has changed.
    var changes: UInt32 = 0
    /// The open writes that have begun since the last change, and before it.
    var newer = 0
    var older = 0
}

/// One loop's knowledge of where the keys are.
///
/// The writes of a key must keep their order, although earlier ones may still be on a detour through the shard that had
/// it. So when the place of a slot changes, its new calls wait until the writes before them have ended.
package struct KeyRoutes<Waiter> {
    package private(set) var layout: KeyLayout
    /// That of the layout, which takes a look at all slots.
    package private(set) var onlyShard: ShardID?
    private var traffic: [SlotTraffic]
    private var waiting: [(slot: Int, deadline: Instant, waiter: Waiter)] = []
    /// For each shard, the slots of which this node may have lines there.
    private var visitors: [[Int]]

    package init(slots: Int) {
        layout = KeyLayout(slots: slots)
        onlyShard = layout.onlyShard
        traffic = Array(repeating: SlotTraffic(), count: slots)
        visitors = (0..<slots).map { [$0] }
    }

    package func slots(seenAt shard: ShardID) -> [Int] { visitors[Int(shard.rawValue)] }

    /// Returns false if the place is no news.
    package mutating func learn(_ place: SlotPlace) -> Bool {
        guard layout.admits(place) else { return false }
        for shard in [place.source, place.target] where !slots(seenAt: shard).contains(place.slot) {
            visitors[Int(shard.rawValue)].append(place.slot)
        }
        guard layout.learn(place) else { return false }
        onlyShard = layout.onlyShard
        let before = traffic[place.slot]
        traffic[place.slot] = SlotTraffic(changes: before.changes &+ 1, older: before.older + before.newer)
        return true
    }

    package func mustWait(_ slot: Int) -> Bool {
        traffic[slot].older > 0 && !PlantedSlotBug.writeOvertakesDetour.isPlanted
    }

    package mutating func wait(_ waiter: Waiter, for slot: Int, until deadline: Instant) {
        waiting.append((slot, deadline, waiter))
    }

    package mutating func beginWrite(in slot: Int) -> WriteTicket {
        traffic[slot].newer += 1
        return WriteTicket(slot: Int32(slot), change: traffic[slot].changes)
    }

    /// Returns whether those who wait for its slot may go on, in which case `takeReady` must follow at once.
    package mutating func endWrite(_ ticket: WriteTicket) -> Bool {
        let slot = Int(ticket.slot)
        guard ticket.change != traffic[slot].changes else {
            traffic[slot].newer -= 1
            return false
        }
        traffic[slot].older -= 1
        return traffic[slot].older == 0
    }

    /// Returns them in the order of their arrival.
    package mutating func takeReady() -> [Waiter] { take { [traffic] slot, _ in traffic[slot].older == 0 } }

    package mutating func takeLate(now: Instant) -> [Waiter] { take { _, deadline in deadline <= now } }

    private mutating func take(where isTaken: (Int, Instant) -> Bool) -> [Waiter] {
        guard !waiting.isEmpty else { return [] }
        defer { waiting = waiting.filter { !isTaken($0.slot, $0.deadline) } }
        return waiting.filter { isTaken($0.slot, $0.deadline) }.map(\.waiter)
    }
}
