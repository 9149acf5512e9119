// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

/// A client's page of `SCAN`, while it is being gathered from the pages of slots.
struct PageWalk {
    /// Each slot may be a round trip, so this bounds the time of a page.
    private static let slotsPerPage: Int = 16

    /// The page of a slot that is needed next.
    private(set) var slot: Int
    private(set) var place: UInt64
    let count: Int
    private let cursors: ScanCursors
    private let first: UInt64
    private var keys: [CacheKey] = []

    /// A cursor that is none of this cluster's begins a walk, since one that ended would look complete.
    init(from cursor: UInt64, count: Int, slots: Int) {
        cursors = ScanCursors(slots: slots)
        let start = cursors.place(cursor)
        slot = start?.slot ?? 0
        place = start?.place ?? 0
        first = start == nil ? 0 : cursor
        self.count = max(0, min(count, Int(CacheQuery.maxScanCount)))
    }

    /// Takes the slot's page, and returns the client's if that is complete.
    mutating func add(_ found: [CacheKey], next: UInt64) -> CachePage? {
        let after = next == 0 ? cursors.cursor(after: slot) : cursors.cursor(slot, next)
        if next != 0, after > first {
            // The cursor is rounded down, and the next page has the keys from there on.
            let end = cursors.place(after)?.place ?? next
            return CachePage(keys: keys + found.filter { SlotPlace.position(of: $0.hash) < end }, next: after)
        }
        keys += found
        place = next
        // The walk has not come far enough for a client's cursor to tell: it would begin there again.
        guard next == 0 else { return nil }
        // As in Redis, a page that is large enough for a small database has all its keys.
        guard after != 0, keys.count < count, !(slot + 1).isMultiple(of: Self.slotsPerPage) else {
            return CachePage(keys: keys, next: after)
        }
        slot += 1
        return nil
    }
}
