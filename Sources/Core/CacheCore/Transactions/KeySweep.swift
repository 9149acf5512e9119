// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The keys that a script has listed, and those of them that it removes. A script that does so to more keys than a
/// transaction may have takes the list's word that they exist, and they are removed in batches when it has ended.
package struct KeySweep: Sendable {
    private static let batchKeys = 1_024
    private static let bytesPerKey = 96

    /// Whether each listed key is removed. There are many tables, because a large one would take long to grow.
    private var listed = Array(repeating: LookupTable<CacheKey, Bool>(), count: 64)
    package private(set) var removed: [CacheKey] = []
    package private(set) var bytes = 0
    /// Whether every key counts as listed, because the script takes its keys from the members of a collection.
    private let coversAll: Bool

    package init(coversAll: Bool = false) { self.coversAll = coversAll }

    private func table(_ key: CacheKey) -> Int { Int(key.hash >> 8) % listed.count }

    package mutating func note(_ keys: [CacheKey]) {
        for key in keys where !isListed(key) {
            listed[table(key)][key] = false
            bytes += key.bytes.count + Self.bytesPerKey
        }
    }

    package func isListed(_ key: CacheKey) -> Bool { coversAll || listed[table(key)][key] != nil }
    package func isRemoved(_ key: CacheKey) -> Bool { listed[table(key)][key] == true }

    /// Returns what DEL answers for a listed key.
    package mutating func remove(_ key: CacheKey) -> CacheAnswer {
        guard !isRemoved(key) else { return .count(0) }
        listed[table(key)][key] = true
        removed.append(key)
        if coversAll { bytes += key.bytes.count + Self.bytesPerKey }
        return .count(1)
    }

    /// Returns the steps that remove the next keys after so many.
    package func batch(after count: Int) -> [TransactionStep] {
        removed[count...].prefix(Self.batchKeys).map { TransactionStep($0, [.delete]) }
    }
}

extension CacheOperation {
    package static var delete: CacheOperation { .remove(condition: .always, wantsOld: false) }

    package var onlyRemoves: Bool { self == .delete || isOfCollection && !addsMembers }
}
