// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

protocol KeyRecord: Sendable {
    /// Stands where there is none.
    static var vacant: Self { get }
}

/// A record for each of some keys. It keeps its place while it is there, so that who comes back to it need not look for
/// its key again, and is changed where it stands.
struct KeyTable<Record: KeyRecord>: Sendable {
    private struct Entry: Sendable {
        /// Nil: the place is vacant.
        var key: CacheKey?
        var hash: UInt32
        var record: Record
    }

    private var entries: [Entry] = []
    private var free: [Slot] = []
    private var index = SlotIndex()

    var count: Int { index.count }

    var isEmpty: Bool { index.count == 0 }

    /// All places, in no order of meaning, but the same after the same changes.
    var places: [Slot] { isEmpty ? [] : (0..<Slot(entries.count)).filter { contains($0) } }

    func find(_ key: CacheKey) -> Slot? {
        index.count == 0 ? nil : index.find(Self.hash(key)) { entries[Int($0)].key == key }
    }

    func contains(_ place: Slot) -> Bool { Int(place) < entries.count && entries[Int(place)].key != nil }

    func key(_ place: Slot) -> CacheKey { entries[Int(place)].key! }

    subscript(place: Slot) -> Record {
        _read { yield entries[Int(place)].record }
        _modify { yield &entries[Int(place)].record }
    }

    subscript(key: CacheKey) -> Record? { find(key).map { self[$0] } }

    /// - Precondition: the key has no record.
    @discardableResult
    mutating func insert(_ key: CacheKey, _ record: consuming Record) -> Slot {
        let place = claim(key, Self.hash(key))
        swap(&entries[Int(place)].record, &record)
        return place
    }

    /// Gives the key a vacant record without moving one, or returns nil if it has a record.
    mutating func insertVacant(_ key: CacheKey) -> Slot? {
        let hash = Self.hash(key)
        return index.find(hash, where: { entries[Int($0)].key == key }) == nil ? claim(key, hash) : nil
    }

    private mutating func claim(_ key: CacheKey, _ hash: UInt32) -> Slot {
        let place = free.popLast() ?? Slot(entries.count)
        if Int(place) < entries.count {
            entries[Int(place)].key = key
            entries[Int(place)].hash = hash
        } else {
            entries.append(Entry(key: key, hash: hash, record: .vacant))
        }
        index.insert(hash, place)
        return place
    }

    @discardableResult
    mutating func remove(_ place: Slot) -> Record {
        let record = take(place)
        removeVacant(place)
        return record
    }

    /// The record must be as good as vacant. It stays, so that the next key can use the room of its arrays.
    mutating func removeVacant(_ place: Slot) {
        index.remove(entries[Int(place)].hash, place)
        entries[Int(place)].key = nil
        free.append(place)
        // Room for many is not kept for a few.
        if index.count == 0, entries.count > 1_024 { self = KeyTable() }
    }

    /// Moves the record out, for a step that changes it and whoever has this table; what is written back in its place
    /// stands there again.
    mutating func take(_ place: Slot) -> Record {
        var record = Record.vacant
        swap(&record, &entries[Int(place)].record)
        return record
    }

    /// Seeded, since somebody may look for many keys of one hash.
    private static func hash(_ key: CacheKey) -> UInt32 {
        var hasher = Hasher()
        key.hash(into: &hasher)
        return UInt32(truncatingIfNeeded: hasher.finalize())
    }
}
