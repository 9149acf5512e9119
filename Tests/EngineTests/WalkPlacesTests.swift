// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
import SynclinePrimitives
import Testing

@testable import SynclineEngine

@Suite("Places of walks")
struct WalkPlacesTests {
    private let shard = ShardID(3)

    @Test("a cursor of 64 bits has a short number, which counts in its shard only")
    func numbers() {
        var places = WalkPlaces()
        let cursors = [1, 1 << 42, .max].map { BackingStoreCursor(position: $0, runID: "a") }
        let numbers = cursors.map { places.number(of: $0, in: shard) }
        #expect(numbers.allSatisfy { $0 > 0 && $0 < 1 << UInt64(WalkPlaces.numberBits) })
        for (number, cursor) in zip(numbers, cursors) { #expect(places.cursor(number, of: shard) == cursor) }
        #expect(places.cursor(numbers[0], of: ShardID(4)) == nil)
        for invented in [0, numbers[0] ^ 1 << 20, numbers[0] + 1 << 32, .max] as [UInt64] {
            #expect(places.cursor(invented, of: shard) == nil)
        }
    }

    @Test("the latest are remembered, and the oldest makes room")
    func limit() {
        var places = WalkPlaces()
        let numbers = (0...WalkPlaces.limit).map {
            places.number(of: BackingStoreCursor(position: UInt64($0), runID: nil), in: shard)
        }
        #expect(places.cursor(numbers[0], of: shard) == nil)
        for (position, number) in numbers.enumerated().dropFirst() {
            #expect(places.cursor(number, of: shard)?.position == UInt64(position))
        }
    }
}
