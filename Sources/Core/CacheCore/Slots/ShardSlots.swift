// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Says which keys a shard serves, once it has taken part in a move. Until then it is asked only for its own slot.
package struct ShardSlots: FieldList, Sendable, Equatable {
    package static let vacant = ShardSlots(own: .system, layout: KeyLayout(slots: 1))

    package var own: ShardID
    /// It is up to date for every key that the shard has, and says where the others went that it had.
    package var layout: KeyLayout
    /// The end of the range that is on its way to another shard.
    package var closedEnd: UInt64?
    /// The amount by which versions lie above log indexes, so that they are above those of the keys that have come.
    var versionOffset: UInt64 = 0
    /// The keys of each database that have left, less those that have come. With it, no move changes a shard's count.
    var keyBalance = [UInt64](repeating: 0, count: CacheDatabase.count)

    package init(own: ShardID, layout: KeyLayout) {
        self.own = own
        self.layout = layout
    }

    /// The place of the slot that is leaving this shard.
    package var leaving: SlotPlace? { layout.places.first { $0.isMoving && $0.source == own } }

    /// The factor on the shard's bounds, so that it accepts as much as its slots did in shards of their own.
    package var weight: Int { max(1, layout.places.count { $0.target == own || $0.isMoving && $0.source == own }) }

    package func has(_ hash: UInt64) -> Bool { layout.shard(of: hash) == own }

    /// Returns where a key is that the shard does not have.
    package func detour(for key: CacheKey) -> SlotPlace? { has(key.hash) ? nil : layout.place(of: key.hash) }

    /// Whether the key is the shard's, and is not on its way to another.
    package func serves(_ hash: UInt64) -> Bool { has(hash) && !isLeaving(hash, before: closedEnd ?? 0) }

    /// Whether one of the shard's keys belongs to the slot that is leaving, and has a position below this one.
    func isLeaving(_ hash: UInt64, before end: UInt64 = SlotPlace.end) -> Bool {
        let place = layout.place(of: hash)
        let position = SlotPlace.position(of: hash)
        return place.source == own && position >= place.boundary && position < end
    }

    /// A fingerprint of the ranges that the shard has gained and lost. The sum over all shards is zero if each key is
    /// in exactly one of them.
    var coverage: UInt64 {
        layout.places.reduce(0) { sum, place in
            func mark(_ position: UInt64) -> UInt64 { StableHash.mix(StableHash.mix(UInt64(place.slot)) &+ position) }
            let below = place.target == own ? mark(place.boundary) &- mark(0) : 0
            let above = place.source == own ? mark(SlotPlace.end) &- mark(place.boundary) : 0
            return sum &+ below &+ above &- (place.slot == own.rawValue ? mark(SlotPlace.end) &- mark(0) : 0)
        }
    }

    var digest: UInt64 {
        var writer = ByteWriter()
        writer.put(self)
        return writer.bytes.withUnsafeBytes(StableHash.bytes)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&own)
        try coder.field(&layout)
        try coder.field(&closedEnd)
        try coder.amount(&versionOffset)
        try coder.field(&keyBalance)
        try coder.require(keyBalance.count == CacheDatabase.count && closedEnd ?? 0 <= SlotPlace.end, "shard's slots")
    }
}

/// What shards that have taken part in a move say to a count or a flush. The numbers wrap around when they are added.
package struct ShardTally: FieldList, Sendable, Equatable {
    package static let vacant = ShardTally(keys: 0)

    var keys: UInt64
    /// The `keyBalance` and the `coverage` of `ShardSlots`.
    var balance: UInt64 = 0
    var coverage: UInt64 = 0

    package init(keys: UInt64) { self.keys = keys }

    /// For the sum over all shards, whether each key was in exactly one of them when they answered.
    package var isWhole: Bool { coverage == 0 }

    /// For that sum, the number of keys. A flush beside a move can leave it below zero for a moment.
    package var count: UInt64 {
        guard !isWhole, !PlantedSlotBug.rangeCountedTwice.isPlanted else { return keys }
        return UInt64(max(0, Int64(bitPattern: keys &+ balance)))
    }

    package mutating func add(_ other: ShardTally) {
        keys &+= other.keys
        balance &+= other.balance
        coverage &+= other.coverage
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&keys)
        try coder.field(&balance)
        try coder.field(&coverage)
    }
}

/// The pieces of a range that a target has so far. Nothing looks at them until the last has come.
struct ArrivingRange: Sendable {
    /// The place that the slot has before the range.
    let place: SlotPlace
    let copy: UInt64
    var pieces: UInt64 = 0
    var keys = CacheStore()
}

extension ArrivingRange: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(place, copy, pieces)
        keys.encode(into: &writer)
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            place: reader.read(),
            copy: reader.read(),
            pieces: reader.position("pieces"),
            keys: CacheStore(decoding: &reader)
        )
    }
}
