// SPDX-License-Identifier: Apache-2.0
import NIOCore

/// What a consumer has of its queue: a value without clock, connection or task.
struct PrefetchWindow: Sendable {
    private enum Place {
        case unread
        /// The program has the message.
        case handedOut
    }

    let prefetch: Int
    private var unread = CircularBuffer<QueueMessage>()
    private var places: [String: Place] = [:]
    /// Deliveries that ended while the program had them.
    private var lost: Set<String> = []
    /// The latest deliveries that the program let go of without settling them, as when its handler throws.
    private(set) var abandoned = CircularBuffer<String>()
    private(set) var isEnded = false

    init(prefetch: Int) { self.prefetch = max(1, prefetch) }

    /// How many to ask the cluster for; 0 until it is worth a request.
    var wanted: Int {
        let room = prefetch - places.count
        return !isEnded && (room * 2 >= prefetch || unread.isEmpty) ? max(0, room) : 0
    }

    /// Everything here that is not settled.
    var held: [String] { Array(places.keys) }

    var unreadReceipts: [String] { unread.map(\.receipt) }

    var isEmpty: Bool { places.isEmpty }

    /// Messages have come. Returns the receipts of those that came too late and are to be given back.
    mutating func received(_ deliveries: [QueueMessage]) -> [String] {
        guard !isEnded else { return deliveries.map(\.receipt) }
        for delivery in deliveries where places[delivery.receipt] == nil {
            places[delivery.receipt] = .unread
            unread.append(delivery)
        }
        return []
    }

    /// The next one for the program.
    mutating func next() -> QueueMessage? {
        guard let delivery = unread.popFirst() else { return nil }
        places[delivery.receipt] = .handedOut
        return delivery
    }

    mutating func settled(_ receipt: String) { places[receipt] = nil }

    /// The program has released it. What was not settled stays in flight in the cluster until its lease runs out.
    mutating func dropped(_ receipt: String) {
        if places.removeValue(forKey: receipt) == .handedOut { abandoned.append(receipt) }
        // The consumer's credit allows no more of them to be in flight.
        if abandoned.count > 4_096 { abandoned.removeFirst() }
        lost.remove(receipt)
    }

    mutating func forget(abandoned receipts: Set<String>) { abandoned.removeAll(where: receipts.contains) }

    /// Notes that these deliveries have ended without having been settled.
    mutating func lose(_ receipts: [String]) {
        for receipt in receipts {
            if places.removeValue(forKey: receipt) == .handedOut { lost.insert(receipt) }
        }
        unread.removeAll { [places] in places[$0.receipt] == nil }
    }

    func isLost(_ receipt: String) -> Bool { lost.contains(receipt) }

    /// No more are read. Returns the receipts of those that nobody has read.
    mutating func end() -> [String] {
        isEnded = true
        let receipts = unreadReceipts
        unread.removeAll()
        for receipt in receipts { places[receipt] = nil }
        return receipts
    }

    /// Whose leases are to be extended.
    func extended(includingHandedOut: Bool) -> [String] {
        places.compactMap { includingHandedOut || $0.value == .unread ? $0.key : nil }
    }
}
