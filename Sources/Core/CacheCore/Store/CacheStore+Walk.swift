// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A part of a pass over a store's keys.
package struct CacheStorePage: Sendable, Equatable {
    package var keys: [CacheKey]
    /// Where the pass goes on; zero: it has ended.
    package var next: UInt64

    package init(keys: [CacheKey], next: UInt64) {
        self.keys = keys
        self.next = next
    }
}

extension CacheStore {
    /// Cursors are below two to this, so that a front end can put a shard's number above them.
    package static var cursorBits: Int { 48 }

    /// Keys in the order of their hashes, from the cursor on. A pass from zero until `next` is zero names every key
    /// that was there all the time, each once: a cursor is a place among the hashes, which no change moves, and keys
    /// that share one are never put on two pages.
    /// - Parameters:
    ///   - count: entries to look at, which bounds the work; a page may hold fewer keys, even none, and not be last.
    ///   - now: what has lapsed by then is left out.
    ///   - slot: the only one to look at, as far as it lies below `end`, if the store may have several.
    package func scan(
        cursor: UInt64,
        count: Int,
        now: UInt64,
        in database: CacheDatabase = .zero,
        only type: KeyType? = nil,
        of slot: (number: Int, among: Int) = (0, 1),
        before end: UInt64 = SlotPlace.end
    ) -> CacheStorePage {
        var page = CacheStorePage(keys: [], next: end % SlotPlace.end)
        guard cursor < end, database.number < tables.count else { return page }
        let shift = UInt64(64 - Self.cursorBits)
        var (seen, place) = (0, cursor)
        let next = tables[database.number].walk(from: cursor << shift) { record in
            let hasRoom = seen / slot.among < max(1, count) || record.hash >> shift == place
            guard hasRoom, record.hash >> shift < end else { return false }
            place = record.hash >> shift
            let isOfSlot = KeyLayout.slot(of: record.hash, count: slot.among) == slot.number
            // A key of another slot costs little, but the work has to be bounded.
            seen += isOfSlot ? slot.among : 1
            guard isOfSlot else { return true }
            if record.exists, type ?? record.type == record.type, !Expiry.hasCome(record.expiresAt, at: now) {
                page.keys.append(record.key)
            }
            return true
        }
        if let next { page.next = min(next >> shift, end) }
        return page
    }

    /// Shows the records of all databases from the cursor on, until `wantsMore` has said no. Returns where to go on, or
    /// nil at the end.
    func visit(from cursor: StoreCursor, _ wantsMore: (StoreRecord) -> Bool) -> StoreCursor? {
        var (goesOn, last) = (true, UInt64(0))
        for table in tables.indices.dropFirst(cursor.table) {
            let next = tables[table].walk(from: table == cursor.table ? cursor.hash : 0) { record in
                // A cursor cannot stand between keys of one hash.
                guard goesOn || record.hash == last else { return false }
                (goesOn, last) = (wantsMore(record), record.hash)
                return true
            }
            if let next { return StoreCursor(table: table, hash: next) }
        }
        return nil
    }

    /// Shows the records of a short stretch of hashes in all databases, and returns where the next stretch begins.
    /// - Parameter limit: The most records, which only keys that were made to collide can reach.
    func visitStretch(at hash: UInt64, limit: Int, _ body: (StoreRecord) -> Void) -> UInt64 {
        let width = UInt64.max >> (Int.bitWidth - (count / 32).leadingZeroBitCount)
        var left = limit
        for table in tables where table.figures.count > 0 {
            _ = table.walk(from: hash & ~width) { record in
                guard record.hash <= hash | width, left > 0 else { return false }
                left -= 1
                body(record)
                return true
            }
        }
        return (hash | width) &+ 1
    }

    /// Every entry, by database and hash, tombstones included.
    package func forEach(_ body: (CacheEntry) -> Void) {
        for table in tables {
            for slab in table.buckets.joined() {
                _ = slab.walk { _, offset in
                    body(slab.entry(at: offset))
                    return true
                }
            }
        }
    }
}

/// A position among all entries of a store, which no change moves.
struct StoreCursor: Sendable {
    var table = 0
    var hash: UInt64 = 0
}
