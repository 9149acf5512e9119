// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The receives that have an attempt id. One is kept only while it waits or all its deliveries are untouched, so the
/// table is no larger than the waits and the flight.
struct AttemptTable: Sendable {
    struct Key: Hashable {
        var lane: Name
        var id: Name
    }

    struct Record: SlotRecord, FieldList {
        static let vacant = Self(key: Key(lane: "", id: ""), messages: [], expires: 0)

        var key: Key
        var messages: [UInt64]
        var expires: UInt64

        var isVacant: Bool { messages.isEmpty }
        var nameBytes: Int { key.id.heapBytes + 32 + 8 * messages.count }

        mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
            try coder.field(&key.lane)
            try coder.field(&key.id)
            try coder.field(&messages)
            try coder.amount(&expires)
        }
    }

    /// The time for which a receive can be repeated.
    static let milliseconds: UInt64 = 300_000

    var records = Slots<Record>()
    /// The slots of the receives that wait.
    var waits = LookupTable<Key, Slot>()
    private var byKey = LookupTable<Key, Slot>()
    private var byMessage = LookupTable<UInt64, Slot>()

    var memoryBytes: Int { records.memoryBytes + waits.memoryBytes + byKey.memoryBytes + byMessage.memoryBytes }

    /// The key must not be in the table.
    mutating func insert(_ record: Record) {
        if !record.isVacant { index(records.insert(record)) }
    }

    mutating func index(_ slot: Slot) {
        byKey[records[slot].key] = slot
        for message in records[slot].messages { byMessage[message] = slot }
    }

    mutating func take(_ key: Key) -> Record? {
        guard let slot = byKey.removeValue(forKey: key) else { return nil }
        let record = records[slot]
        for message in record.messages { byMessage[message] = nil }
        records.remove(slot)
        return record
    }

    /// Is due when the delivery of a message ends or is changed.
    @inline(__always) mutating func forget(message: UInt64) {
        if records.count > 0, let slot = byMessage[message] { _ = take(records[slot].key) }
    }
}
