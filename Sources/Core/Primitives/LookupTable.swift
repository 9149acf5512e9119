// SPDX-License-Identifier: Apache-2.0

/// A hash table that cannot be iterated: Swift seeds hashing per process, so any walk over it would make replicas
/// diverge (the determinism rule). Order, where it matters, is kept beside it in arrays.
package struct LookupTable<Key: Hashable, Value> {
    /// The entries of a small table. A large one has them all in `parts`.
    private var whole: [Key: Value] = [:]
    private var parts: [[Key: Value]] = []
    package private(set) var count = 0

    package init() {}

    package var isEmpty: Bool { count == 0 }
    package var memoryBytes: Int {
        parts.reduce(whole.capacity) { $0 + $1.capacity } * MemoryLayout<(Key, Value)>.stride * 4 / 3
    }

    package subscript(key: Key) -> Value? {
        get { parts.isEmpty ? whole[key] : parts[Self.part(of: key)][key] }
        @inline(__always) _modify { yield &self[partOf: key][key] }
    }

    package subscript(key: Key, default value: @autoclosure () -> Value) -> Value {
        get { self[key] ?? value() }
        @inline(__always) _modify { yield &self[partOf: key][key, default: value()] }
    }

    @discardableResult
    package mutating func removeValue(forKey key: Key) -> Value? { self[partOf: key].removeValue(forKey: key) }

    package mutating func removeAll() { self = LookupTable() }

    private static func part(of key: Key) -> Int { HashParts.part(of: SlotIndex.hash(key)) }

    private subscript(partOf key: Key) -> [Key: Value] {
        get { parts.isEmpty ? whole : parts[Self.part(of: key)] }
        // An accessor that yields in two places allocates its frame, so a part stands in for the whole.
        @inline(__always) _modify {
            let part = parts.isEmpty ? nil : lendPart(of: key)
            count -= whole.count
            defer {
                count += whole.count
                if let part { takeBack(part: part) } else if whole.capacity > HashParts.joinAt { resizeWhole() }
            }
            yield &whole
        }
    }

    @inline(never) private mutating func lendPart(of key: Key) -> Int {
        let part = Self.part(of: key)
        swap(&whole, &parts[part])
        return part
    }

    @inline(never) private mutating func resizeWhole() {
        guard count >= HashParts.splitAt else { return Self.shrink(&whole) }
        parts = Array(repeating: [:], count: HashParts.count)
        for (key, value) in exchange(&whole, with: [:]) { parts[Self.part(of: key)][key] = value }
    }

    @inline(never) private mutating func takeBack(part: Int) {
        swap(&whole, &parts[part])
        guard count <= HashParts.joinAt else { return Self.shrink(&parts[part]) }
        for (key, value) in exchange(&parts, with: []).joined() { whole[key] = value }
    }

    private static func shrink(_ table: inout [Key: Value]) {
        if table.capacity > 8 * table.count + 16 { table = Dictionary(uniqueKeysWithValues: table.map { ($0, $1) }) }
    }
}

extension LookupTable: Sendable where Key: Sendable, Value: Sendable {}
