// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What can be delivered of one queue, tenant and priority: a set of message ids whose first has the lowest rank.
///
/// Ids mostly come in rising order and go to the end: an array, of which full stretches are packed, to a few bits per
/// id or to none when the ids are evenly spaced. They are read where they are; nothing is unpacked when the front gets
/// to them. The few ids that come back take a heap. A message that leaves other than from the front only lowers
/// `live`: its id stays behind and is passed over when it comes up. Nothing outside can see those leftovers, so they
/// are not part of the replicated state. *Retries* have a heap of their own, so that they can take turns with the rest,
/// the *backlog*.
struct ReadyList: Sendable {
    /// Entries that are in no order.
    private struct Heap: Sendable {
        var entries = PagedArray<Entry>()
        /// The place at which the search for leftovers goes on.
        private var cursor = 0

        mutating func push(_ entry: Entry) {
            entries.append(entry)
            entries.siftUp(from: entries.count - 1, by: <)
        }

        /// Leftovers before it are dropped.
        mutating func first(_ store: borrowing MessageStore, _ key: Key) -> Entry? {
            while let top = entries.first {
                if store.isOffered(top, key) { return top }
                entries.removeFromHeap(at: 0, by: <)
            }
            return nil
        }

        /// Looks at one entry, which must exist.
        mutating func dropLeftover(_ store: borrowing MessageStore, _ key: Key) {
            cursor = (cursor + 1) % entries.count
            if !store.isOffered(entries[cursor], key) { entries.removeFromHeap(at: cursor, by: <) }
        }

        /// Goes best first, since children are never below their parent.
        func prefix(_ limit: Int, _ store: borrowing MessageStore, _ key: Key, visits: Int) -> [UInt64] {
            var open: [Int] = entries.isEmpty ? [] : [0]
            var found: [UInt64] = []
            var seen = 0
            while !open.isEmpty, found.count < limit, seen < visits {
                let best = open.indices.min { entries[open[$0]] < entries[open[$1]] } ?? 0
                let node = open.remove(at: best)
                seen += 1
                if store.isOffered(entries[node], key), found.last != entries[node].id {
                    found.append(entries[node].id)
                }
                for child in [2 * node + 1, 2 * node + 2] where child < entries.count { open.append(child) }
            }
            return found
        }
    }

    /// Ids that are packed. Has none once the front has passed it.
    private struct Stretch: Sendable {
        var ids: PackedIDs
        var count: Int
        /// Nil when the ids have no residuals.
        var bits: ColdBlock?

        func id(at index: Int) -> UInt64 {
            guard let bits else { return ids.id(at: index) }
            return bits.withBytes { bytes in bytes.baseAddress.map { ids.id(at: index, $0) } ?? 0 }
        }
    }

    /// Which messages are in the ready list: those for which `MessageStore.isOffered` says so.
    struct Key {
        var queue: Slot
        var tenant: Int
        var priority: Int
    }

    /// The part of a ready list that goes first if it has something.
    enum Turn { case lowestRank, backlog, retries }

    /// A message's rank is its id, unless it was requeued.
    struct Entry: Comparable, Sendable {
        let id: UInt64
        let rank: UInt64

        init(_ id: UInt64, rank: UInt64? = nil) {
            self.id = id
            self.rank = rank ?? id
        }

        var isRetry: Bool { rank != id }

        static func < (left: Self, right: Self) -> Bool { (left.rank, left.id) < (right.rank, right.id) }
    }

    /// Ids that are in the ready list.
    private(set) var live = 0
    private var stretches: [Stretch] = []
    /// After the stretches.
    private var tail: [UInt64] = []
    /// The stretch of the first id; their count when it is in the tail. Its place there is `offset`.
    private var head = 0
    private var offset = 0
    private var stored = 0
    private var last: UInt64 = 0
    private var heap = Heap()
    private var retries = Heap()

    mutating func insert(contentsOf entries: some Sequence<Entry>, _ store: borrowing MessageStore) {
        for entry in entries { insert(entry, store) }
    }

    /// The id must not be in the ready list.
    mutating func insert(_ entry: Entry, _ store: borrowing MessageStore) {
        live += 1
        let id = entry.id
        guard !entry.isRetry else { return retries.push(entry) }
        guard stored == 0 || id > last else { return heap.push(entry) }
        if tail.count >= store.table.layout.readyListIDs { packTail(store.table.layout) }
        tail.append(id)
        stored += 1
        last = id
    }

    /// A message that was in the ready list is no more.
    mutating func leave(_ store: borrowing MessageStore, _ key: Key) {
        live -= 1
        if live == 0 {
            clear()
        } else if stored + heap.entries.count + retries.entries.count > 4 * live + 1_024 {
            dropLeftovers(store, key)
        }
    }

    /// The id whose turn it is; leftovers before it are dropped.
    mutating func first(_ store: borrowing MessageStore, _ key: Key, by turn: Turn) -> UInt64? {
        guard live > 0 else { return nil }
        let waiting = firstOfBacklog(store, key)
        guard let retry = retries.first(store, key) else { return waiting?.id }
        guard let waiting else { return retry.id }
        switch turn {
        case .lowestRank: return min(waiting, retry).id
        case .backlog: return waiting.id
        case .retries: return retry.id
        }
    }

    private mutating func firstOfBacklog(_ store: borrowing MessageStore, _ key: Key) -> Entry? {
        while true {
            let front = stored > 0 ? stored(at: offset, of: head) : nil
            let entry: Entry
            switch (front, heap.entries.first) {
            case (nil, nil): return nil
            case (let front?, nil): entry = front
            case (nil, let top?): entry = top
            case (let front?, let top?): entry = min(front, top)
            }
            if store.isOffered(entry, key) { return entry }
            if front == entry { popFront() } else { heap.entries.removeFromHeap(at: 0, by: <) }
        }
    }

    /// The first ids in order, at most `limit`; looks at no more than `visits`.
    func prefix(_ limit: Int, _ store: borrowing MessageStore, _ key: Key, visits: Int) -> [UInt64] {
        var found: [UInt64] = []
        var seen = 0
        var stretch = head
        var place = offset
        while found.count < limit, seen < min(visits, stored) {
            let entry = stored(at: place, of: stretch)
            if store.isOffered(entry, key) { found.append(entry.id) }
            seen += 1
            place += 1
            if stretch < stretches.count, place == stretches[stretch].count {
                stretch += 1
                place = 0
            }
        }
        found += heap.prefix(limit, store, key, visits: visits - seen)
        found += retries.prefix(limit, store, key, visits: visits - seen)
        let merged = found.sorted()
        var result: [UInt64] = []
        for id in merged where result.last != id && result.count < limit { result.append(id) }
        return result
    }

    /// Bytes reserved.
    var reservedBytes: Int {
        let blocks = stretches.reduce(0) { $0 + ($1.bits?.count ?? 0) }
        let objects = stretches.reduce(0) { $0 + ($1.bits == nil ? 0 : MessageTable.objectBytes) }
        let arrays = heapBytes + tail.capacity * 8 + stretches.capacity * MemoryLayout<Stretch>.stride
        return blocks + objects + arrays
    }

    private var heapBytes: Int { heap.entries.memoryBytes + retries.entries.memoryBytes }

    private func stored(at place: Int, of stretch: Int) -> Entry {
        Entry(stretch < stretches.count ? stretches[stretch].id(at: place) : tail[place])
    }

    /// A short ready list keeps its memory: queues that are nearly empty are emptied with every message.
    private mutating func clear() {
        guard stretches.isEmpty, tail.capacity <= 64, heapBytes <= 512 else {
            self = ReadyList()
            return
        }
        tail.removeAll(keepingCapacity: true)
        while heap.entries.popLast() != nil {}
        while retries.entries.popLast() != nil {}
        offset = 0
        stored = 0
    }

    /// Makes room in a full tail: of what has left the ready list, or by packing it.
    private mutating func packTail(_ layout: IndexLayout) {
        if head == stretches.count, offset > 0 {
            tail.removeFirst(offset)
            offset = 0
            guard tail.count * 2 > layout.readyListIDs else { return }
        }
        let stretch = Self.pack(tail, layout)
        tail.removeAll(keepingCapacity: true)
        if let before = stretches.last, head < stretches.count,
            before.ids.isContinued(after: before.count, by: stretch.ids)
        {
            stretches[stretches.count - 1].count += stretch.count
        } else {
            stretches.append(stretch)
        }
    }

    private static func pack(_ ids: [UInt64], _ layout: IndexLayout) -> Stretch {
        withUnsafeTemporaryAllocation(of: UInt64.self, capacity: ids.count) { keys in
            for (place, id) in ids.enumerated() { keys.initializeElement(at: place, to: id) }
            let packed = PackedIDs(keys)
            guard packed.column.width > 0 else { return Stretch(ids: packed, count: ids.count) }
            let size = packed.column.byteCount(ids.count) + PackedColumn.padding
            let block = withUnsafeTemporaryAllocation(byteCount: size, alignment: 1) { bytes in
                bytes.initializeMemory(as: UInt8.self, repeating: 0)
                if let start = bytes.baseAddress { packed.column.write(UnsafeBufferPointer(keys), to: start) }
                return layout.makeBlock(UnsafeRawBufferPointer(bytes))
            }
            return Stretch(ids: packed, count: ids.count, bits: block)
        }
    }

    private mutating func popFront() {
        offset += 1
        stored -= 1
        if stored == 0 {
            stretches = []
            tail = []
            head = 0
            offset = 0
        } else if head < stretches.count, offset == stretches[head].count {
            stretches[head].bits = nil
            head += 1
            offset = 0
            if head >= 64, head * 2 > stretches.count {
                stretches.removeFirst(head)
                head = 0
            }
        }
    }

    /// Looks at a few ids in the largest of the three parts, where at least a quarter are leftovers.
    private mutating func dropLeftovers(_ store: borrowing MessageStore, _ key: Key) {
        for _ in 0..<16 {
            if stored > max(heap.entries.count, retries.entries.count) {
                let entry = stored(at: offset, of: head)
                popFront()
                if store.isOffered(entry, key) { heap.push(entry) }
            } else if heap.entries.count > retries.entries.count {
                heap.dropLeftover(store, key)
            } else {
                retries.dropLeftover(store, key)
            }
        }
    }

    /// All ids that are in the ready list, in order.
    private func offered(_ store: borrowing MessageStore, _ key: Key) -> [UInt64] {
        var ids: [UInt64] = []
        for entry in heap.entries where store.isOffered(entry, key) { ids.append(entry.id) }
        for entry in retries.entries where store.isOffered(entry, key) { ids.append(entry.id) }
        var stretch = head
        var place = offset
        for _ in 0..<stored {
            let entry = stored(at: place, of: stretch)
            if store.isOffered(entry, key) { ids.append(entry.id) }
            place += 1
            if stretch < stretches.count, place == stretches[stretch].count {
                stretch += 1
                place = 0
            }
        }
        ids.sort()
        var unique: [UInt64] = []
        for id in ids where unique.last != id { unique.append(id) }
        return unique
    }

    /// What is wrong with the ready list; nil when nothing is.
    func fault(_ store: borrowing MessageStore, _ key: Key) -> String? {
        guard offered(store, key).count == live else { return "a ready list lacks ids" }
        let packed = stretches.dropFirst(head).reduce(tail.count) { $0 + $1.count }
        guard packed - offset == stored, head <= stretches.count else { return "a ready list counts its ids wrongly" }
        for stretch in stretches.dropFirst(head) {
            let size = stretch.bits.map { $0.count } ?? PackedColumn.padding
            guard stretch.ids.isSound, size == stretch.ids.column.byteCount(stretch.count) + PackedColumn.padding else {
                return "a stretch of a ready list is packed wrongly"
            }
        }
        return nil
    }
}
