// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

// How a snapshot holds a store: what kind it is, its floor's index, then the entries by database and hash.

extension CacheStore {
    private static let dirtyMark: UInt8 = 1
    private static let tombstoneMark: UInt8 = 2
    private static let collectionMark: UInt8 = 4

    package func encode(into writer: inout ByteWriter) {
        writer.bool(isWrittenBack)
        writer.varint(floor.index)
        writer.varint(UInt64(entryCount))
        forEach { entry in
            let marks = (entry.isDirty ? Self.dirtyMark : 0) | (entry.value == nil ? Self.tombstoneMark : 0)
            writer.u8(entry.collection == nil ? marks : Self.collectionMark)
            writer.blob(entry.key.bytes)
            entry.version.encode(into: &writer)
            writer.varint(entry.expiresAt)
            if let collection = entry.collection {
                collection.value.encode(into: &writer, spills: true)
            } else if let value = entry.value {
                writer.blob(value)
            }
            writer.spill()
        }
        // Recomputed by the reader: no entry can be changed unseen.
        writer.u64(digest)
    }

    package init(decoding reader: inout ByteReader, policies: StorePolicies = .none) throws(DecodingError) {
        self.init(isWrittenBack: try reader.bool(), policies: policies)
        let floor = try reader.varint()
        // An entry takes more than one byte, so the count cannot ask for more work than there are bytes.
        let count = try reader.count(limit: reader.remaining, "cache entries")
        var last: CacheEntry?
        for _ in 0..<count {
            let entry = try Self.decodeEntry(&reader, isWrittenBack: isWrittenBack)
            if let last {
                guard
                    (last.key.database.number, last.hash, last.key) < (entry.key.database.number, entry.hash, entry.key)
                else {
                    throw .invalidValue(what: "order of cache entries")
                }
            }
            last = entry
            _ = put(entry)
            reader.release()
        }
        self.floor = CacheVersion(index: floor)
        guard try reader.u64() == digest else { throw .invalidValue(what: "digest of cache entries") }
    }

    private static func decodeEntry(
        _ reader: inout ByteReader,
        isWrittenBack: Bool
    ) throws(DecodingError) -> CacheEntry {
        let marks = try reader.u8()
        guard isWrittenBack ? marks <= dirtyMark | tombstoneMark : marks == 0 || marks == collectionMark else {
            throw .invalidValue(what: "marks of a cache entry")
        }
        let key = try CacheKey(decoding: &reader)
        let version = try CacheVersion(decoding: &reader)
        let expiresAt = try reader.varint()
        let isTombstone = marks & tombstoneMark != 0
        guard !isTombstone || expiresAt == 0 else { throw .invalidValue(what: "expiry of a tombstone") }
        var entry = CacheEntry(
            key,
            value: isTombstone ? nil : marks == collectionMark ? [] : try reader.cacheValue(),
            version: version,
            expiresAt: expiresAt,
            isDirty: marks & dirtyMark != 0
        )
        if marks == collectionMark { entry.collection = CacheCollection(try CollectionValue(loading: &reader)) }
        return entry
    }
}
