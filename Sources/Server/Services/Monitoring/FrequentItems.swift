// SPDX-License-Identifier: Apache-2.0

/// Finds the frequent items of a stream in bounded memory, as Misra and Gries do. A count is never too high, and is too
/// low by at most the sum of all weights divided by the capacity.
struct FrequentItems<Key: Hashable & Sendable, Details: Sendable>: Sendable {
    let capacity: Int
    private(set) var items: [Key: (count: Int, details: Details)] = [:]

    init(capacity: Int) { self.capacity = capacity }

    mutating func add(
        _ key: Key,
        weight: Int,
        details first: @autoclosure () -> Details,
        update: (inout Details) -> Void
    ) {
        guard items.count < capacity || items[key] != nil else {
            items = items.compactMapValues { $0.count > weight ? ($0.count - weight, $0.details) : nil }
            return
        }
        var item = items.removeValue(forKey: key) ?? (0, first())
        item.count += weight
        update(&item.details)
        items[key] = item
    }
}
