// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineReplica
import Testing

@testable import SynclineEngine

@Suite("Cursors of SCAN")
struct ScanCursorsTests {
    private static let last: UInt64 = 1 << UInt64(CacheStore.cursorBits) - 1

    @Test(
        "they are exact as JavaScript's numbers, and never point behind where the walk stands",
        arguments: [
            1, 2, 3, 16, 17, 32, 1_000, 1_024,
        ]
    )
    func places(slots: Int) throws {
        let cursors = ScanCursors(slots: slots)
        for slot in [0, slots / 2, slots - 1] {
            var before = cursors.cursor(slot, 0)
            #expect(slot == 0 ? before == 0 : before == cursors.cursor(after: slot - 1))
            for place in [
                1 << 20, 1 << 47, Self.last, CacheQuery.backingStoreCursor + 1,
                CacheQuery.backingStoreCursor + 0xffff_ffff,
            ] {
                let cursor = cursors.cursor(slot, place)
                #expect(cursor > before && cursor < 1 << 53 && UInt64(Double(cursor)) == cursor)
                let found = try #require(cursors.place(cursor))
                #expect(found.slot == slot && found.place <= place && cursors.cursor(slot, found.place) == cursor)
                // Nothing of a place in the memory is rounded, and nothing at all where there is room.
                if place > Self.last || slots <= 16 { #expect(found.place == place) }
                before = cursor
            }
        }
        #expect(cursors.cursor(after: slots - 1) == 0)
        #expect(cursors.place(.max) == nil)
    }

    @Test("with up to 16 slots they are those of the first release, so that a walk outlives an upgrade")
    func released() {
        #expect(ScanCursors(slots: 16).cursor(5, 0x1234_5678_9abc) == 5 << 49 | 0x1234_5678_9abc)
        #expect(
            ScanCursors(slots: 16).cursor(5, CacheQuery.backingStoreCursor + 7) == 5 << 49 | 1 << 48 | 7
        )
    }
}
