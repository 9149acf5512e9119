// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Where a message stands among those of its queue in the same state.
package struct MessagePlace: Sendable, Comparable {
    /// When it is due or died; zero for ready ones, whose ids alone count.
    package var time: UInt64
    package var id: MessageID

    package init(time: UInt64, id: MessageID) {
        self.time = time
        self.id = id
    }

    package static func < (one: MessagePlace, other: MessagePlace) -> Bool {
        (one.time, one.id.rawValue) < (other.time, other.id.rawValue)
    }
}

extension MessageView {
    package var place: MessagePlace {
        let time: UInt64 =
            switch state {
            case .ready: 0
            case .inFlight: due ?? 0
            // One that expires before it is due is gone then.
            case .delayed: min(due ?? 0, expires ?? .max)
            case .dead: deadLetter?.died ?? 0
            }
        return MessagePlace(time: time, id: id)
    }
}

extension QueueState {
    /// What follows a place. Ready messages are looked for among all of the shard, a part at a time: `next` says where
    /// to go on when the page is not full and there may be more.
    func page(_ queue: Slot, _ state: MessageState, after place: MessagePlace, _ limit: Int) -> QueueResponse {
        switch state {
        case .ready: return readyPage(queue, after: place.id, limit)
        case .inFlight: return .page(views(queues[queue].leases, after: place, limit), next: nil)
        case .delayed: return .page(views(queues[queue].delays, after: place, limit), next: nil)
        case .dead: return .page(views(queues[queue].deaths, after: place, limit), next: nil)
        }
    }

    private func views(_ heap: DeadlineHeap, after place: MessagePlace, _ limit: Int) -> [MessageView] {
        var first = FirstPlaces(after: place, limit)
        for node in heap.nodes { first.offer(MessagePlace(time: node.due, id: MessageID(rawValue: node.order))) }
        return first.found.map { view(record($0.id.rawValue)) }
    }

    private func readyPage(_ queue: Slot, after id: MessageID, _ limit: Int) -> QueueResponse {
        var views: [MessageView] = []
        var visits = 0
        var next: MessageID?
        store.table.forEach(from: id.rawValue &+ 1) { record in
            visits += 1
            if record.state == .ready, Slot(record.queue) == queue { views.append(view(record)) }
            guard views.count < limit else { return false }
            if visits == QueueLimits.tableVisits { next = MessageID(rawValue: record.id) }
            return next == nil
        }
        return .page(views, next: next)
    }
}

/// The first of the places that are offered, behind a given one and in order.
private struct FirstPlaces {
    private(set) var found: [MessagePlace] = []
    private let start: MessagePlace
    private let limit: Int

    init(after start: MessagePlace, _ limit: Int) {
        self.start = start
        self.limit = limit
    }

    mutating func offer(_ place: MessagePlace) {
        guard place > start else { return }
        if found.count >= limit {
            guard let last = found.last, place < last else { return }
            found.removeLast()
        }
        found.insert(place, at: found.lastIndex { $0 < place }.map { $0 + 1 } ?? 0)
    }
}
