// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
import SynclinePrimitives
import SynclineStorage

/// Short numbers for the cursors of Redis. Those may use all 64 bits; a client's cursor has few bits to spare, since
/// JavaScript keeps only 53 of them, and names the shard too.
///
/// Remembers the latest. A walk that comes back with another number begins anew, so it names keys twice and misses
/// none.
struct WalkPlaces {
    /// The number of bits into which all numbers fit.
    static let numberBits = 32
    private static let indexBits = 12
    static let limit = 1 << indexBits

    private var places: [(number: UInt64, shard: ShardID, cursor: BackingStoreCursor)] = []
    private var oldest = 0

    private let random: RandomSource

    init(random: RandomSource = .system) { self.random = random }

    /// Never zero.
    mutating func number(of cursor: BackingStoreCursor, in shard: ShardID) -> UInt64 {
        let index = places.count < Self.limit ? places.count : oldest
        // So that a number from before a restart, or of another node, is not taken for one of these.
        let check = random.number(in: 1..<1 << UInt64(Self.numberBits - Self.indexBits))
        let place = (number: check << UInt64(Self.indexBits) | UInt64(index), shard: shard, cursor: cursor)
        if index == places.count {
            places.append(place)
        } else {
            places[index] = place
            oldest = (oldest + 1) % Self.limit
        }
        return place.number
    }

    /// Nil: the walk begins.
    func cursor(_ number: UInt64, of shard: ShardID) -> BackingStoreCursor? {
        let index = Int(number % UInt64(Self.limit))
        guard index < places.count, places[index].number == number, places[index].shard == shard else { return nil }
        return places[index].cursor
    }
}
