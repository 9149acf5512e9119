// SPDX-License-Identifier: Apache-2.0

/// A copy of what a `CacheStore` holds of one key.
package struct CacheEntry: Sendable, Equatable {
    package let key: CacheKey
    /// Nil: a tombstone, of a removed key that Redis may still have.
    package let value: [UInt8]?
    package let version: CacheVersion
    /// The `Expiry` in cluster time.
    package let expiresAt: UInt64
    /// Still to be written back.
    package let isDirty: Bool
    package var collection: CacheCollection?

    init(_ key: CacheKey, value: [UInt8]?, version: CacheVersion, expiresAt: UInt64, isDirty: Bool) {
        (self.key, self.value, self.version, self.expiresAt, self.isDirty) = (key, value, version, expiresAt, isDirty)
    }

    package var hash: UInt64 { key.hash }

    /// The bytes that an entry takes beyond its key and value: its record's header, and its part of its slab and of
    /// the allocator's waste, as measured with a million entries.
    package static let overhead = 48
}

/// An entry on its way into a store, whose bytes belong to the caller.
struct BorrowedEntry {
    let key: UnsafeRawBufferPointer
    let hash: UInt64
    let value: UnsafeRawBufferPointer?
    let version: CacheVersion
    let expiresAt: UInt64
    let isDirty: Bool
    /// The type. The value of a collection is its digest and its length.
    var type = KeyType.string
}
