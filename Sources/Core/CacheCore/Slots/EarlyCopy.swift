// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

/// A change of the collection that is being copied, with the key's versions before and after it.
package struct CopiedChange: Sendable {
    let before: CacheVersion
    let after: CacheVersion
    /// It is nil unless the key has kept its collection.
    let change: CollectionChange?
}

/// Sends a large collection while its range is still open, and then the changes that it has had meanwhile. Requests
/// for the key thus wait only for the last few changes.
struct EarlyCopy: Sendable {
    let key: CacheKey
    /// The first piece, without its keys.
    let first: SlotPiece
    /// What has yet to be sent of the collection as it was.
    private var members: LeavingRange?
    private var changes: ArraySlice<CollectionChange> = []
    private var changeBytes = 0
    private var version: CacheVersion
    /// When changes of so many bytes have been sent or wait, the writers are too fast, and the range is closed anyway.
    private let maxBytes: Int
    private var sentBytes = 0
    private var number: UInt64 = 0
    private var unanswered: SlotPiece?

    /// - Parameter first: Its `copy` must differ from that of every other attempt.
    init(of entry: CacheEntry, first: SlotPiece, size: EntrySize) {
        key = entry.key
        self.first = first
        members = LeavingRange(first: first, entries: [entry], fences: [])
        version = entry.version
        maxBytes = max(entry.collection?.bytes ?? 0, 64 * size.bytes)
    }

    /// Returns false if the copy is of no use any more.
    mutating func note(_ copied: CopiedChange) -> Bool {
        guard copied.before == version, let change = copied.change, change.bytes <= EntrySize.largest.bytes else {
            return false
        }
        version = copied.after
        guard !change.edits.isEmpty, !PlantedSlotBug.copyMissesChanges.isPlanted else { return true }
        changes.append(CollectionChange(edits: change.edits, expiresAt: 0))
        changeBytes += change.bytes
        return changeBytes <= 2 * maxBytes
    }

    func isWorthGoingOn(with size: EntrySize) -> Bool {
        members != nil || unanswered != nil || changeBytes > size.bytes && sentBytes + changeBytes < maxBytes
    }

    /// Whether the closed range is what the copy and its changes come to.
    func leads(to closed: LeavingRange) -> Bool {
        closed.first.place == first.place && closed.first.end == first.end && members == nil
            && closed.entries.count == 1 && closed.entries[0].key == key && closed.entries[0].version == version
    }

    /// Returns the same piece until `advance`, or nil if only the last one is left.
    mutating func nextPiece(of size: EntrySize) -> SlotPiece? {
        if let unanswered { return unanswered }
        var piece = first
        if let slice = members?.nextPiece(of: size, newest: 0, stamp: 0) {
            piece.keys = slice.keys
            if slice.isLast { members = nil }
        } else {
            guard !changes.isEmpty else { return nil }
            piece.keys = [MovedKey(key: key, data: LineData(value: [], version: version), change: takeChanges(size))]
        }
        piece.number = number
        unanswered = piece
        return piece
    }

    private mutating func takeChanges(_ size: EntrySize) -> CollectionChange {
        var sum = CollectionChange(expiresAt: 0)
        var bytes = 0
        while let next = changes.first, bytes == 0 || bytes + next.bytes <= size.bytes {
            sum.edits += changes.removeFirst().edits
            bytes += next.bytes
        }
        // A slice would keep what it has given up.
        changes = ArraySlice(Array(changes))
        changeBytes -= bytes
        sentBytes += bytes
        return sum
    }

    mutating func advance() {
        unanswered = nil
        number += 1
    }

    /// It gives the key its version, its expiry and its fence.
    func lastPiece(of closed: LeavingRange, newest: UInt64, stamp: UInt64) -> SlotPiece {
        var piece = closed.first
        piece.copy = first.copy
        piece.number = number
        piece.isLast = true
        piece.newest = newest
        let data = LineData(value: [], version: version, remaining: closed.entries[0].remaining(at: stamp))
        piece.keys = [MovedKey(key: key, data: data, change: CollectionChange(expiresAt: 0))] + closed.fences
        return piece
    }
}
