// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

protocol KeyRecord: Sendable {
    /// Stands where there is none.
    static var vacant: Self { get }
}

/// A record for each of some keys. It keeps its place while it is there, so that who comes back to it need not look for
/// its key again, and is changed where it stands.
struct KeyTable<Record: KeyRecord>: Sendable {
    private struct Entry: SlotRecord {
        static var vacant: Entry { Entry(hash: 0, record: .vacant) }

        /// Nil: the place is vacant.
        var key: CacheKey?
        var hash: UInt32
        var record: Record

        var isVacant: Bool { key == nil }
    }

    private var entries = Slots<Entry>()
    private var index = SlotIndex()

    init() { entries.reuseLowestFirst() }

    var count: Int { index.count }

    var isEmpty: Bool { index.count == 0 }
    /// An estimate that takes the keys for short ones.
    var memoryBytes: Int { entries.memoryBytes + index.memoryBytes + 64 * count }

    /// All places, in no order of meaning, but the same after the same changes.
    var places: [Slot] { isEmpty ? [] : (0..<entries.end).filter { contains($0) } }

    func find(_ key: CacheKey) -> Slot? {
        index.count == 0 ? nil : index.find(SlotIndex.hash(key)) { entries[$0].key == key }
    }

    func contains(_ place: Slot) -> Bool { place < entries.end && entries[place].key != nil }

    func key(_ place: Slot) -> CacheKey { entries[place].key! }

    subscript(place: Slot) -> Record {
        @inline(__always) _read { yield entries[place].record }
        @inline(__always) _modify { yield &entries[place].record }
    }

    subscript(key: CacheKey) -> Record? { find(key).map { self[$0] } }

    /// - Precondition: the key has no record.
    @discardableResult
    mutating func insert(_ key: CacheKey, _ record: consuming Record) -> Slot {
        let place = claim(key, SlotIndex.hash(key))
        swap(&entries[place].record, &record)
        return place
    }

    /// Gives the key a vacant record without moving one, or returns nil if it has a record.
    mutating func insertVacant(_ key: CacheKey) -> Slot? {
        let hash = SlotIndex.hash(key)
        return index.find(hash, where: { entries[$0].key == key }) == nil ? claim(key, hash) : nil
    }

    private mutating func claim(_ key: CacheKey, _ hash: UInt32) -> Slot {
        let place = entries.claim()
        entries[place].key = key
        entries[place].hash = hash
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
        index.remove(entries[place].hash, place)
        entries[place].key = nil
        entries.release(place)
    }

    /// Moves the record out, for a step that changes it and whoever has this table; what is written back in its place
    /// stands there again.
    mutating func take(_ place: Slot) -> Record {
        var record = Record.vacant
        swap(&record, &entries[place].record)
        return record
    }

}
