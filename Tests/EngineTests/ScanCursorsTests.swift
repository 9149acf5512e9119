// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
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

    @Test("a key comes once although a moving slot's page ends just after it", arguments: [1, 8, 1_024])
    func pagesThatEndBetweenCursors(slots: Int) {
        let position = { (key: CacheKey) in SlotPlace.position(of: key.hash) }
        let keys = (0..<50).map { CacheKey("key:\($0)") }.sorted { $0.hash < $1.hash }
        var (cursor, listed) = (UInt64(0), [CacheKey]())
        var walk = PageWalk(from: cursor, count: 1, slots: slots)
        while let key = keys.first(where: { position($0) >= walk.place }) {
            guard let page = walk.add([key], next: position(key) + 1) else { continue }
            #expect(page.next > cursor)
            (cursor, listed) = (page.next, listed + page.keys)
            walk = PageWalk(from: cursor, count: 1, slots: slots)
        }
        while cursor != 0 {
            guard let page = walk.add([], next: 0) else { continue }
            (cursor, listed) = (page.next, listed + page.keys)
            walk = PageWalk(from: cursor, count: 1, slots: slots)
        }
        #expect(listed == keys)
    }
}
