// SPDX-License-Identifier: Apache-2.0

/// Where the keys of one slot are. A move takes them from `source` to `target` in the order of their positions.
package struct SlotPlace: FieldList, Sendable, Equatable {
    package static let vacant = SlotPlace(slot: 0)
    /// The position above that of every key.
    package static var end: UInt64 { 1 << 48 }

    package var slot: Int
    /// The number of moves that the slot has begun.
    package var move: UInt64 = 0
    package var source: ShardID
    package var target: ShardID
    /// The keys below this position are at the target.
    package var boundary: UInt64 = SlotPlace.end

    /// A slot that has never moved is in the shard of its own number.
    package init(slot: Int) {
        self.slot = slot
        source = ShardID(UInt16(truncatingIfNeeded: slot))
        target = source
    }

    package static func position(of hash: UInt64) -> UInt64 { hash >> 16 }

    package var isMoving: Bool { boundary < Self.end }

    package func shard(at position: UInt64) -> ShardID { position < boundary ? target : source }

    package func isAhead(of other: SlotPlace) -> Bool { (move, boundary) > (other.move, other.boundary) }

    /// Returns the beginning of the next move.
    package func moving(to shard: ShardID) -> SlotPlace {
        var next = reaching(0)
        next.move += 1
        next.source = target
        next.target = shard
        return next
    }

    /// The place at which the slot was last at rest, except that its source is not known.
    package var lastRest: SlotPlace {
        guard isMoving else { return self }
        var rest = reaching(Self.end)
        rest.move -= min(1, move)
        swap(&rest.source, &rest.target)
        return rest
    }

    package func reaching(_ boundary: UInt64) -> SlotPlace {
        var next = self
        next.boundary = boundary
        return next
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.number(&slot, limit: Int(UInt16.max))
        try coder.amount(&move)
        try coder.field(&source)
        try coder.field(&target)
        try coder.number(&boundary, limit: Self.end)
    }
}

/// The table from slots to shards, as far as its holder knows. There are as many slots as shards.
///
/// Only a shard's own table says for certain which keys it has. Any other may be behind, and learns from the answers.
package struct KeyLayout: Sendable, Equatable {
    /// The position is the slot's number.
    package private(set) var places: [SlotPlace]

    package init(slots: Int) { places = (0..<slots).map(SlotPlace.init) }

    /// It takes the high bits, because tables index by the low ones.
    package static func slot(of hash: UInt64, count: Int) -> Int { Int((hash >> 32) % UInt64(count)) }

    package func slot(of hash: UInt64) -> Int { Self.slot(of: hash, count: places.count) }

    package func place(of hash: UInt64) -> SlotPlace { places[slot(of: hash)] }

    package func shard(of hash: UInt64) -> ShardID { place(of: hash).shard(at: SlotPlace.position(of: hash)) }

    package var hasMoved: Bool { places.contains { $0.move > 0 } }

    /// The shard that has all keys, or nil if they are spread.
    package var onlyShard: ShardID? {
        places.allSatisfy { !$0.isMoving && $0.target == places[0].target } ? places[0].target : nil
    }

    package func admits(_ place: SlotPlace) -> Bool {
        max(place.slot, Int(place.source.rawValue), Int(place.target.rawValue)) < places.count
    }

    /// Returns false, and changes nothing, if the place is no news.
    @discardableResult
    package mutating func learn(_ place: SlotPlace) -> Bool {
        guard admits(place), place.isAhead(of: places[place.slot]) else { return false }
        places[place.slot] = place
        return true
    }
}

extension KeyLayout: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(places) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        places = try reader.list(limit: Int(UInt16.max) + 1, "slots")
        let isValid = places.enumerated().allSatisfy { $1.slot == $0 && admits($1) }
        try reader.require(isValid && !places.isEmpty, "table of slots")
    }
}
