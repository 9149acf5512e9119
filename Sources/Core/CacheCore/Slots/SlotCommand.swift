// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

/// The entries by which a slot moves, from rule set 10 on. Each says what it expects, so a late one changes nothing.
package enum SlotCommand: Sendable, Equatable {
    /// The source begins a move.
    case begin(SlotPlace, slots: Int)
    /// The source stops serving the keys from the place's boundary up to `end`, and never serves them again.
    case close(SlotPlace, end: UInt64)
    /// The target stores a piece of the closed range. With the last one it serves the range.
    case take(SlotPiece)
    /// The source removes the range that the target has taken, which ends at the place's boundary.
    case give(SlotPlace)
    /// A shard of a backup without a quorum takes the table on which all of its shards are to agree.
    case adopt(KeyLayout, own: ShardID)
    /// A shard whose disks were put back serves a slot that had come to it, with the keys that it still has.
    case claim(SlotPlace, slots: Int)
}

/// What a target says to a source.
package enum SlotAnswer: UInt8, ByteCodable, Sendable {
    /// The next range may be closed, or the next piece be sent.
    case ready = 0
    /// The target serves the range.
    case taken = 1
    /// The source has to begin the range again later.
    case later = 2
}

/// A part of a closed range on its way to the target.
package struct SlotPiece: FieldList, Sendable, Equatable {
    package static let vacant = SlotPiece(place: .vacant, end: 0, slots: 1)

    /// The range begins at its boundary.
    package var place: SlotPlace
    package var end: UInt64
    var slots: Int
    /// The attempt of an `EarlyCopy`, or zero for the pieces that every leader cuts alike.
    var copy: UInt64 = 0
    /// The pieces of a range count from zero.
    package var number: UInt64 = 0
    var isLast = false
    /// The source has given no higher version than `newest`, and its absent keys have `floor`.
    var newest: UInt64 = 0
    var floor = CacheVersion.zero
    var keys: [MovedKey] = []

    /// Whether it brings what a collection's early copy has missed.
    package var hasEdits: Bool { keys.contains { $0.change?.edits.isEmpty == false } }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&place)
        try coder.number(&end, limit: SlotPlace.end)
        try coder.number(&slots, limit: Int(UInt16.max) + 1)
        try coder.field(&copy)
        try coder.amount(&number)
        try coder.field(&isLast)
        try coder.amount(&newest)
        try coder.field(&floor)
        try coder.field(&keys)
        try coder.require(slots > 0 && keys.allSatisfy { $0.data.collection?.isStub != true }, "piece of a slot")
    }
}

/// A key with its value, with the next members or changes of its collection, or with its fence.
struct MovedKey: FieldList, Sendable, Equatable {
    static let vacant = MovedKey(key: CacheKey([]))

    var key: CacheKey
    var data = LineData(value: nil, version: .zero)
    /// The highest fencing token that the key was written with, or zero.
    var token: UInt64 = 0
    var change: CollectionChange?

    var bytes: Int { key.bytes.count + data.bytes + CacheEntry.overhead }

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&key)
        try coder.field(&data)
        try coder.field(&token)
        try coder.field(&change)
    }
}

extension SlotCommand: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .begin(let place, let slots): writer.put(Byte(1), place, UInt64(slots))
        case .close(let place, let end): writer.put(Byte(2), place, end)
        case .take(let piece): writer.put(Byte(3), piece)
        case .give(let place): writer.put(Byte(4), place)
        case .adopt(let layout, let own): writer.put(Byte(5), layout, own)
        case .claim(let place, let slots): writer.put(Byte(6), place, UInt64(slots))
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .begin(reader.read(), slots: reader.count(limit: Int(UInt16.max) + 1, "slots"))
        case 2: self = try .close(reader.read(), end: reader.read())
        case 3: self = try .take(reader.read())
        case 4: self = try .give(reader.read())
        case 5: self = try .adopt(reader.read(), own: reader.read())
        case 6: self = try .claim(reader.read(), slots: reader.count(limit: Int(UInt16.max) + 1, "slots"))
        case let tag: throw .unknownTag(what: "slot command", value: UInt64(tag))
        }
    }
}

/// The bugs that a test build can plant in the moves of slots.
package enum PlantedSlotBug: String, Plantable {
    /// The target goes on with its own log indexes as versions.
    case versionsNotRaised
    case expiryLeftBehind
    case fenceLeftBehind
    /// The source closes ranges without the epoch that takes the slot's lines back.
    case linesOutliveMove
    case closedRangeServed
    /// The source closes a range in which a transaction has keys.
    case closedWhilePrepared
    /// The source says that a key has moved before it looks for the write in its request table.
    case movedBeforeRepetition
    /// A flush counts as done although a range has changed hands between two of its entries.
    case flushMissesRange
    case rangeCountedTwice
    /// The changes that a collection has during its early copy do not follow it.
    case copyMissesChanges
    /// A write takes its key's new way while earlier ones are still on the old.
    case writeOvertakesDetour
}
