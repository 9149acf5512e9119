// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

/// Cuts a closed range into pieces. Every leader cuts it alike, so a target may get them from several.
package struct LeavingRange: Sendable {
    /// The first piece, without its keys.
    let first: SlotPiece
    let entries: [CacheEntry]
    let fences: [MovedKey]
    /// The position of the next piece among the entries and then the fences, and its first member there.
    private var item = 0
    private var member = 0
    private var number: UInt64 = 0

    init(first: SlotPiece, entries: [CacheEntry], fences: [MovedKey]) {
        self.first = first
        self.entries = entries
        self.fences = PlantedSlotBug.fenceLeftBehind.isPlanted ? [] : fences
    }

    /// Times to live count from `stamp`, because the target's cluster time is another.
    mutating func nextPiece(of size: EntrySize, newest: UInt64, stamp: UInt64) -> SlotPiece {
        var piece = first
        piece.number = number
        piece.newest = newest
        number += 1
        var bytes = 0
        while item < entries.count + fences.count {
            let (moved, next) = item < entries.count ? part(of: size, stamp) : (fences[item - entries.count], nil)
            bytes += moved.bytes
            guard piece.keys.isEmpty || bytes <= size.bytes && piece.keys.count < size.keys else { return piece }
            piece.keys.append(moved)
            member = next ?? 0
            guard next == nil else { return piece }
            item += 1
        }
        piece.isLast = true
        return piece
    }

    private func part(of size: EntrySize, _ stamp: UInt64) -> (moved: MovedKey, next: Int?) {
        let entry = entries[item]
        var data = LineData(value: entry.value, version: entry.version, collection: entry.collection)
        data.remaining = entry.remaining(at: stamp)
        guard entry.needsPieces(of: size), let whole = entry.collection?.value else {
            return (MovedKey(key: entry.key, data: data), nil)
        }
        let slice = whole.slice(from: member, maxMembers: size.members, maxBytes: size.bytes)
        data.collection = CacheCollection(slice)
        let next = member + slice.itemCount
        return (MovedKey(key: entry.key, data: data), next < whole.itemCount ? next : nil)
    }
}

extension CacheEntry {
    func remaining(at stamp: UInt64) -> UInt64? {
        expiresAt == 0 || PlantedSlotBug.expiryLeftBehind.isPlanted ? nil : Expiry.left(until: expiresAt, at: stamp)
    }

    fileprivate func needsPieces(of size: EntrySize) -> Bool {
        collection.map { $0.itemCount > 0 && ($0.itemCount > size.members || $0.bytes > size.bytes) } ?? false
    }
}

extension CacheStore {
    /// The most records of other slots that a range may have for each of its own, which bounds the walks.
    private static var strangers: Int { 64 }

    /// Returns the end of a range that begins at the place's boundary, and has about this size.
    func endOfRange(from place: SlotPlace, size: EntrySize, in layout: KeyLayout) -> UInt64 {
        let used = tables.filter { $0.figures.count > 0 }
        return used.reduce(SlotPlace.end) { end, table in
            var left = (keys: size.keys / used.count, bytes: size.bytes / used.count)
            var visits = left.keys * Self.strangers
            var last: UInt64?
            let stop = table.walk(from: place.boundary << 16) { record in
                let position = SlotPlace.position(of: record.hash)
                let hasRoom = left.keys > 0 && left.bytes > 0 && visits > 0
                guard position < end, hasRoom || position == last ?? position else { return false }
                last = position
                visits -= 1
                if layout.slot(of: record.hash) == place.slot { left = (left.keys - 1, left.bytes - record.cost) }
                return true
            }
            return stop.map { min(end, SlotPlace.position(of: $0)) } ?? end
        }
    }

    /// Returns the end of the next range. A collection that needs several pieces has a range of its own.
    func nextRange(from place: SlotPlace, size: EntrySize, in layout: KeyLayout) -> (end: UInt64, large: CacheEntry?) {
        let end = endOfRange(from: place, size: size, in: layout)
        let large = entries(of: place, before: end, in: layout).filter { $0.needsPieces(of: size) }
        guard let first = large.min(by: { $0.hash < $1.hash }) else { return (end, nil) }
        let position = SlotPlace.position(of: first.hash)
        return position > place.boundary ? (position, nil) : (position + 1, first)
    }

    /// Returns the entries of the place's slot from its boundary up to `end`.
    func entries(of place: SlotPlace, before end: UInt64, in layout: KeyLayout) -> [CacheEntry] {
        var keys: [CacheKey] = []
        for table in tables {
            _ = table.walk(from: place.boundary << 16) { record in
                guard SlotPlace.position(of: record.hash) < end else { return false }
                if layout.slot(of: record.hash) == place.slot { keys.append(record.key) }
                return true
            }
        }
        return keys.compactMap { entry($0, hash: $0.hash) }
    }
}
