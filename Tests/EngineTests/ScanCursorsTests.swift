// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineReplica
import Testing

@testable import SynclineEngine

@Suite("Cursors of SCAN")
struct ScanCursorsTests {
    private static let last: UInt64 = 1 << UInt64(CacheStore.cursorBits) - 1

    @Test(
        "they are exact after Lua's tostring, and never point behind where the walk stands",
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
                #expect(cursor > before && String(cursor).count <= 14)
                let found = try #require(cursors.place(cursor))
                #expect(found.slot == slot && found.place <= place && cursors.cursor(slot, found.place) == cursor)
                // Nothing of a place in the memory is rounded.
                if place > Self.last { #expect(found.place == place) }
                before = cursor
            }
        }
        #expect(cursors.cursor(after: slots - 1) == 0)
        #expect(cursors.place(.max) == nil)
    }
}
