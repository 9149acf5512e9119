// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A name, which is any bytes, in a database.
package struct CacheKey: Sendable {
    /// The stored form, which has the mark of its database before the name.
    package let bytes: [UInt8]
    /// Spreads keys over shards and tables; the same on every node and at every start.
    package let hash: UInt64

    package init(_ bytes: [UInt8]) {
        self.bytes = bytes
        hash = bytes.withUnsafeBytes { Self.hash(of: $0) }
    }

    package init(_ text: String) { self.init(Array(text.utf8)) }

    package init(_ name: UnsafeRawBufferPointer, in database: CacheDatabase) {
        var stored: [UInt8] = []
        let isMarked =
            database.needsMark(name)
            && database.withMark(name) {
                stored = [UInt8]($0)
                return true
            }
        self.init(isMarked ? stored : [UInt8](name))
    }

    package init(_ name: [UInt8], in database: CacheDatabase) {
        self = name.withUnsafeBytes { database.needsMark($0) ? CacheKey($0, in: database) : CacheKey(name) }
    }

    package var database: CacheDatabase { mark ?? .zero }
    package var name: [UInt8] { isMarked ? Array(bytes[CacheDatabase.markBytes...]) : bytes }
    package var isMarked: Bool { mark != nil }
    private var mark: CacheDatabase? { bytes.withUnsafeBytes { CacheDatabase(markOf: $0) } }

    package var isTooLong: Bool { bytes.count > CacheLimits.keyBytes && name.count > CacheLimits.keyBytes }

    package static func name(of stored: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        CacheDatabase(markOf: stored) == nil ? stored : .init(rebasing: stored[CacheDatabase.markBytes...])
    }

    package static func hash(of bytes: UnsafeRawBufferPointer) -> UInt64 { StableHash.bytes(bytes) }

    package static func hash(of name: UnsafeRawBufferPointer, in database: CacheDatabase) -> UInt64 {
        database.needsMark(name) ? CacheKey(name, in: database).hash : hash(of: name)
    }

    /// Returns the shard that has the key as long as its slot has not moved.
    package static func shard(hash: UInt64, count: Int) -> ShardID {
        ShardID(UInt16(truncatingIfNeeded: KeyLayout.slot(of: hash, count: count)))
    }
}

extension CacheKey: Hashable {
    package static func == (left: CacheKey, right: CacheKey) -> Bool {
        left.hash == right.hash && left.bytes == right.bytes
    }

    /// Of the bytes at once, since an array hashes each element by itself. Not of `hash`, which is not seeded: somebody
    /// may look for many keys that share one.
    package func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }
}

extension CacheKey: Comparable {
    package static func < (left: CacheKey, right: CacheKey) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

extension CacheKey: CustomStringConvertible {
    package var description: String { String(decoding: name, as: UTF8.self) }
}
