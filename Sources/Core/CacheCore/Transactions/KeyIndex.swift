// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The index numbers keys in the order in which they first come.
package struct KeyIndex: Sendable {
    /// The most keys that are searched. Most transactions have no more, and searching them costs less than hashing one.
    package static let searchedKeys = 16

    package private(set) var keys: [CacheKey] = []
    /// The position of each key. The table is empty while the keys are searched.
    private var places = LookupTable<CacheKey, Int>()

    package init(_ keys: [CacheKey] = []) {
        self.keys.reserveCapacity(keys.count)
        for key in keys { insert(key) }
    }

    package subscript(key: CacheKey) -> Int? { places.isEmpty ? keys.firstIndex(of: key) : places[key] }

    package func contains(_ key: CacheKey) -> Bool { self[key] != nil }

    /// Returns the key's number.
    @discardableResult
    package mutating func insert(_ key: CacheKey) -> Int {
        if let place = self[key] { return place }
        if keys.capacity == 0 { keys.reserveCapacity(4) }
        keys.append(key)
        if keys.count > Self.searchedKeys {
            for place in places.count..<keys.count { places[keys[place]] = place }
        }
        return keys.count - 1
    }
}

extension [CacheKey] {
    /// Each key stays where it stands first.
    package var distinct: [CacheKey] { count > 1 ? KeyIndex(self).keys : self }
}
