// SPDX-License-Identifier: Apache-2.0
import Glibc
import NIOCore
import SynclineCacheCore

/// The values that one loop has decrypted lately, because decrypting costs more than all the rest of a hit.
///
/// An entry counts only for the very bytes that were authenticated, so nothing has to invalidate it. The oldest gives
/// way, which costs a value in use a few more decryptions in each round.
final class DecryptedValues {
    private typealias Entry = (stored: [UInt8], value: [UInt8], ringNumber: UInt64)

    /// What the tables and three arrays add to an entry's bytes.
    private static let entryBytes = 200
    /// The most entries, so that growing the table does not hold up the loop.
    static let maxEntries = 196_000
    /// The number of new values of which a full table takes one, since replacing a value costs as much as decrypting.
    static let admissionInterval = 8

    private let capacity: Int
    private var entries: [CacheKey: Entry] = [:]
    private var order = CircularBuffer<CacheKey>()
    private var bytes = 0
    private var turnedAway = 0

    init(bytes: Int) { capacity = bytes }

    /// Calls `decrypt` unless these bytes were decrypted for this key with the same ring.
    func value<Failure>(
        of stored: [UInt8],
        _ key: CacheKey,
        ringNumber: UInt64,
        decrypt: () throws(Failure) -> [UInt8]
    ) throws(Failure) -> [UInt8] {
        let known = entries[key]
        if let known, known.ringNumber == ringNumber, known.stored.hasBytes(of: stored) { return known.value }
        let entry: Entry = (stored, try decrypt(), ringNumber)
        let weight = Self.weight(entry, key)
        // A long value would push out many short ones, and setting up the cipher is the least of its cost.
        if weight <= capacity / 16, known != nil || admits(weight) { keep(entry, key) }
        return entry.value
    }

    private func admits(_ weight: Int) -> Bool {
        guard bytes + weight > capacity || entries.count == Self.maxEntries else { return true }
        turnedAway = (turnedAway + 1) % Self.admissionInterval
        return turnedAway == 0
    }

    private func keep(_ entry: Entry, _ key: CacheKey) {
        if let old = entries.updateValue(entry, forKey: key) {
            bytes -= Self.weight(old, key)
        } else {
            order.append(key)
        }
        bytes += Self.weight(entry, key)
        while bytes > capacity || entries.count > Self.maxEntries, let oldest = order.popFirst() {
            bytes -= entries.removeValue(forKey: oldest).map { Self.weight($0, oldest) } ?? 0
        }
    }

    private static func weight(_ entry: Entry, _ key: CacheKey) -> Int {
        key.bytes.count + entry.stored.count + entry.value.count + entryBytes
    }
}

extension [UInt8] {
    /// `==` would compare byte by byte.
    fileprivate func hasBytes(of other: [UInt8]) -> Bool { count == other.count && memcmp(self, other, count) == 0 }
}
