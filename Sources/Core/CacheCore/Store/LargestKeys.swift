// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

package struct KeySize: Sendable, Equatable, FieldList {
    package static var vacant: KeySize { KeySize(key: CacheKey([]), type: .string, bytes: 0) }

    package var key: CacheKey
    package var type: KeyType
    /// What it counts for in the store.
    package var bytes: Int
    package var members: Int?

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&key)
        try coder.field(&type)
        try coder.field(&bytes)
        try coder.field(&members)
    }
}

/// The keys with the most bytes, and the lists and streams with the most members, each with the largest first.
package struct LargestKeys: Sendable, Equatable, FieldList {
    package static var limit: Int { 100 }
    package static var vacant: LargestKeys { LargestKeys() }

    package private(set) var big: [KeySize] = []
    package private(set) var long: [KeySize] = []

    /// A key that has moved between two walks is kept once.
    package mutating func add(_ other: LargestKeys) {
        for size in other.big where !big.contains(where: { $0.key == size.key }) { big.rank(size) { $0.bytes } }
        for size in other.long where !long.contains(where: { $0.key == size.key }) { long.rank(size) { $0.length } }
    }

    fileprivate func mayTake(_ record: StoreRecord) -> Bool {
        record.type.isSequence || big.count < Self.limit || record.cost > big[Self.limit - 1].bytes
    }

    fileprivate mutating func add(_ size: KeySize) {
        big.rank(size) { $0.bytes }
        if size.type.isSequence { long.rank(size) { $0.length } }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&big)
        try coder.field(&long)
    }
}

/// A walk over a shard's keys that finds the largest, and between whose steps the shard may change.
package struct SizeWalk: Sendable {
    package private(set) var found = LargestKeys.vacant
    private var cursor: StoreCursor? = StoreCursor()

    package init() {}

    package var hasEnded: Bool { cursor == nil }

    /// - Parameter now: What has lapsed by then is left out.
    package mutating func advance(in state: borrowing CacheState, by count: Int, now: UInt64) {
        guard let start = cursor else { return }
        let store = state.store
        let slots = state.slots
        var left = count
        cursor = store.visit(from: start) { record in
            left -= 1
            guard record.exists, found.mayTake(record), !Expiry.hasCome(record.expiresAt, at: now),
                slots?.serves(record.hash) != false
            else { return left > 0 }
            let key = record.key
            let members = record.isCollection ? store.get(key, hash: record.hash)?.collection?.count : nil
            found.add(KeySize(key: key, type: record.type, bytes: record.cost, members: members))
            return left > 0
        }
    }
}

extension KeySize {
    fileprivate var length: Int { members ?? 0 }
}

extension KeyType {
    fileprivate var isSequence: Bool { self == .list || self == .stream }
}

extension [KeySize] {
    fileprivate mutating func rank(_ size: KeySize, by measure: (KeySize) -> Int) {
        insert(size, at: partitionPoint(to: count) { measure(self[$0]) >= measure(size) })
        if count > LargestKeys.limit { removeLast() }
    }
}
