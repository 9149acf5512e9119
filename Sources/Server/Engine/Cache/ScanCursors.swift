// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineReplica

/// A client's cursors of `SCAN`: the slot, and below it the place where the walk goes on there.
///
/// They have 14 digits at most, because Lua's `tostring` rounds a longer number. That leaves a place fewer bits than
/// its shard has for it, so it is rounded down, and `PageWalk` ends the page there.
package struct ScanCursors {
    package static let bits = 46

    private let slots: UInt64
    /// Bits of a place; one more above them tells places in the backing store (Redis) from those in the shard's store.
    private let placeBits: UInt64

    package init(slots: Int) {
        self.slots = UInt64(slots)
        let slotBits = Int.bitWidth - (slots - 1).leadingZeroBitCount
        placeBits = UInt64(min(CacheStore.cursorBits, Self.bits - 1 - slotBits))
    }

    /// - Parameter place: as `CacheQuery.scan` has it; zero: where the slot begins.
    package func cursor(_ slot: Int, _ place: UInt64) -> UInt64 {
        let start = UInt64(slot) << (placeBits + 1)
        guard place < CacheQuery.backingStoreCursor else {
            return start | 1 << placeBits | (place - CacheQuery.backingStoreCursor)
        }
        return start | place >> (UInt64(CacheStore.cursorBits) - placeBits)
    }

    /// Where the walk goes on when a slot has no more; zero: it has ended.
    package func cursor(after slot: Int) -> UInt64 {
        UInt64(slot) + 1 < slots ? cursor(slot + 1, 0) : 0
    }

    /// Nil: no cursor of this cluster.
    package func place(_ cursor: UInt64) -> (slot: Int, place: UInt64)? {
        let slot = cursor >> (placeBits + 1)
        guard slot < slots else { return nil }
        let short = cursor & (1 << placeBits - 1)
        let isInRedis = cursor & 1 << placeBits != 0
        let place =
            isInRedis ? CacheQuery.backingStoreCursor + short : short << (UInt64(CacheStore.cursorBits) - placeBits)
        return (Int(slot), place)
    }
}
