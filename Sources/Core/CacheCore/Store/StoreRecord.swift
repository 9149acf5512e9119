// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// An entry where it lies in its slab, valid while the slab lends it.
///
/// Its bytes are: hash 8, log index 8, length 2, key length 2, flags 1, minor version 0 or 4, expiry 0 or 8, the key
/// and the value. A long value stays in its own array, and the record has its hash 8 and length 4 instead.
/// So has that of a collection, whose type is in the upper three bits of the flags.
struct StoreRecord {
    private enum Flag: UInt8 { case dirty = 1, tombstone = 2, minor = 4, expiry = 8, outside = 16 }

    private static var headerBytes: Int { 21 }
    private static var outsideBytes: Int { 12 }
    /// A longer value is cheaper to share than to copy, and its array adds little to it.
    static var maxInlineBytes: Int { 512 }

    let start: UnsafeRawPointer

    private var flags: UInt8 { start.load(fromByteOffset: 20, as: UInt8.self) }
    private func has(_ flag: Flag) -> Bool { flags & flag.rawValue != 0 }
    /// The flags of the optional fields are also their lengths.
    private var keyOffset: Int { Self.headerBytes &+ Int(flags & (Flag.minor.rawValue | Flag.expiry.rawValue)) }
    private var keyCount: Int { Int(start.loadUnaligned(fromByteOffset: 18, as: UInt16.self)) }

    var hash: UInt64 { start.loadUnaligned(as: UInt64.self) }
    var length: Int { Int(start.loadUnaligned(fromByteOffset: 16, as: UInt16.self)) }
    var exists: Bool { !has(.tombstone) }
    var isDirty: Bool { has(.dirty) }
    var isOutside: Bool { has(.outside) }
    var isCollection: Bool { flags >= 32 }
    var type: KeyType { KeyType(rawValue: flags >> 5) ?? .string }
    var keyBytes: UnsafeRawBufferPointer { .init(start: start + keyOffset, count: keyCount) }
    var key: CacheKey { CacheKey([UInt8](keyBytes)) }
    var tail: UnsafeRawBufferPointer {
        .init(start: start + keyOffset + keyCount, count: length - keyOffset - keyCount)
    }
    var valueCount: Int {
        isOutside || isCollection ? Int(tail.loadUnaligned(fromByteOffset: 8, as: UInt32.self)) : tail.count
    }
    var expiresAt: UInt64 { has(.expiry) ? start.loadUnaligned(fromByteOffset: keyOffset - 8, as: UInt64.self) : 0 }

    var version: CacheVersion {
        CacheVersion(
            index: start.loadUnaligned(fromByteOffset: 8, as: UInt64.self),
            minor: has(.minor) ? start.loadUnaligned(fromByteOffset: Self.headerBytes, as: UInt32.self) : 0
        )
    }

    /// The bytes that it counts for.
    var cost: Int {
        keyCount + (isCollection ? CacheCollection.cost(ofBytes: valueCount) : valueCount) + CacheEntry.overhead
    }

    /// Its part of the store's digest, which replicas of all versions compare.
    var digest: UInt64 {
        // Lengths too: short texts of different lengths may well have one hash.
        let marks = UInt64(keyCount) << 2 | (isDirty ? 2 : 0) | (exists ? 1 : 0)
        var sum = StableHash.combine(hash, version.index)
        sum = StableHash.combine(sum, UInt64(version.minor) | marks << 32)
        sum = StableHash.combine(sum, expiresAt)
        guard exists else { return sum }
        sum = StableHash.combine(sum, UInt64(valueCount))
        return StableHash.combine(sum, valueHash)
    }

    var valueHash: UInt64 { isOutside ? tail.loadUnaligned(as: UInt64.self) : StableHash.bytes(tail) }

    /// Returns a number below zero if the record comes before the key, and zero if it is the key's.
    @inline(__always) func compare(to other: UnsafeRawBufferPointer, _ hash: UInt64) -> Int {
        guard self.hash == hash else { return self.hash < hash ? -1 : 1 }
        let own = keyBytes
        let common = min(own.count, other.count)
        var equal = 0
        while equal &+ 8 <= common,
            own.loadUnaligned(fromByteOffset: equal, as: UInt64.self)
                == other.loadUnaligned(fromByteOffset: equal, as: UInt64.self)
        {
            equal &+= 8
        }
        for place in equal..<common where own[place] != other[place] { return Int(own[place]) - Int(other[place]) }
        return own.count - other.count
    }

    // MARK: Writing

    static func length(of entry: BorrowedEntry) -> Int {
        let count = entry.value?.count ?? 0
        return headerBytes + (entry.version.minor == 0 ? 0 : 4) + (entry.expiresAt == 0 ? 0 : 8)
            + entry.key.count + (count > maxInlineBytes ? outsideBytes : count)
    }

    /// - Parameter valueHash: That of a long value, if it is known.
    static func write(_ entry: BorrowedEntry, length: Int, valueHash: UInt64?, to start: UnsafeMutableRawPointer) {
        var next = start
        func put<Number: FixedWidthInteger & BitwiseCopyable>(_ number: Number) {
            next.storeBytes(of: number, as: Number.self)
            next += MemoryLayout<Number>.size
        }
        func copy(_ bytes: UnsafeRawBufferPointer) {
            UnsafeMutableRawBufferPointer(start: next, count: bytes.count).copyMemory(from: bytes)
            next += bytes.count
        }
        func bit(_ flag: Flag, _ isSet: Bool) -> UInt8 { isSet ? flag.rawValue : 0 }
        let isOutside = entry.value?.count ?? 0 > maxInlineBytes
        let fields =
            bit(.minor, entry.version.minor != 0) | bit(.expiry, entry.expiresAt != 0) | entry.type.rawValue << 5
        put(entry.hash)
        put(entry.version.index)
        put(UInt16(length))
        put(UInt16(entry.key.count))
        put(fields | bit(.dirty, entry.isDirty) | bit(.tombstone, entry.value == nil) | bit(.outside, isOutside))
        if entry.version.minor != 0 { put(entry.version.minor) }
        if entry.expiresAt != 0 { put(entry.expiresAt) }
        copy(entry.key)
        guard let value = entry.value else { return }
        guard isOutside else { return copy(value) }
        put(valueHash ?? StableHash.bytes(value))
        put(UInt32(value.count))
    }

    static func toggleDirty(at start: UnsafeMutableRawPointer) {
        start.storeBytes(of: StoreRecord(start: start).flags ^ Flag.dirty.rawValue, toByteOffset: 20, as: UInt8.self)
    }
}
