// SPDX-License-Identifier: Apache-2.0

/// A map kept sorted by key in one array: iteration order is the keys' order, the same on every replica.
/// Lookup is O(log n), insertion and removal O(n) moves, but none at the ends: many maps are queues by number, from
/// which the oldest goes first. For maps of up to some thousands of entries.
package struct OrderedMap<Key: Comparable, Value> {
    /// The entries, of which those before `head` are removed, and their values nil.
    private var entries: [(key: Key, value: Value?)] = []
    private var head = 0

    package init() {}

    package var count: Int { entries.count - head }

    package var isEmpty: Bool { entries.count == head }

    package var keys: [Key] { entries[head...].map { $0.key } }

    package var values: [Value] { map { $0.value } }

    package var first: (key: Key, value: Value)? { entry(at: head) }

    package var last: (key: Key, value: Value)? { isEmpty ? nil : entry(at: entries.count - 1) }

    private func entry(at index: Int) -> (key: Key, value: Value)? {
        guard index < entries.count, let value = entries[index].value else { return nil }
        return (entries[index].key, value)
    }

    /// The position of the first entry whose key is not below `key`.
    package func position(of key: Key) -> Int { index(of: key) - head }

    private func index(of key: Key) -> Int {
        let low = head
        let high = entries.count
        // What comes last or has waited longest is asked for most.
        guard low < high, entries[low].key < key else { return low }
        if entries[high - 1].key < key { return high }
        return partitionPoint(from: low, to: high) { entries[$0].key < key }
    }

    private func find(_ key: Key) -> Int? {
        let index = index(of: key)
        return index < entries.count && entries[index].key == key ? index : nil
    }

    package subscript(key: Key) -> Value? {
        get { find(key).flatMap { entries[$0].value } }
        set {
            guard let newValue else {
                removeValue(forKey: key)
                return
            }
            let index = index(of: key)
            if index == entries.count {
                entries.append((key, newValue))
            } else if entries[index].key == key {
                entries[index].value = newValue
            } else {
                entries.insert((key, newValue), at: index)
            }
        }
    }

    /// Changes the value of `key` in place; nil when there is none.
    @discardableResult
    package mutating func modify<Result>(_ key: Key, _ body: (inout Value) -> Result) -> Result? {
        guard let index = find(key) else { return nil }
        return body(&entries[index].value!)
    }

    @discardableResult
    package mutating func removeValue(forKey key: Key) -> Value? {
        guard let index = find(key) else { return nil }
        guard index == head else { return entries.remove(at: index).value }
        let value = entries[index].value.take()
        head += 1
        closeGap()
        return value
    }

    /// Removes every entry whose key is below `key`.
    package mutating func removePrefix(below key: Key) {
        let end = index(of: key)
        guard end > head else { return }
        for index in head..<end { entries[index].value = nil }
        head = end
        closeGap()
    }

    /// What is left moves when it is no more than what is removed, so that each removal pays for one move at most.
    private mutating func closeGap() {
        if head == entries.count {
            if head <= 1_024 { entries.clear() } else { entries = [] }
        } else if head >= 16, head * 2 >= entries.count {
            entries.removeSubrange(..<head)
        } else {
            return
        }
        head = 0
    }

    package mutating func removeAll() {
        entries.removeAll()
        head = 0
    }
}

extension OrderedMap: Sequence {
    package struct Iterator: IteratorProtocol, Sequence {
        fileprivate let map: OrderedMap
        fileprivate var index: Int

        package mutating func next() -> (key: Key, value: Value)? {
            defer { index += 1 }
            return map.entry(at: index)
        }
    }

    package func makeIterator() -> Iterator { Iterator(map: self, index: head) }

    /// Returns the entries whose key is not below `key`, in order.
    package func entries(from key: Key) -> Iterator { Iterator(map: self, index: index(of: key)) }

    package var underestimatedCount: Int { count }
}

extension OrderedMap: Sendable where Key: Sendable, Value: Sendable {}
