// SPDX-License-Identifier: Apache-2.0

/// A position in a `Slots` table. Four bytes instead of a pointer, and the same number on every replica.
package typealias Slot = Int32

/// No slot.
package let noSlot: Slot = -1

/// What a `Slots` table holds. A vacant record is recognised by its own fields, so no flag is stored beside it.
package protocol SlotRecord: Sendable {
    static var vacant: Self { get }
    var isVacant: Bool { get }
    /// The memory of its names, which must stay the same while the record is in a table.
    var nameBytes: Int { get }
}

extension SlotRecord {
    package var nameBytes: Int { 0 }
}

/// Records at stable small numbers. Which slot a record gets is a function of the commands applied, so slot order is an
/// order that replicas share (the determinism rule).
///
/// The storage is cut into pages. Growing never moves records, a page without records is given back, and a value copy
/// taken for a snapshot costs only the pages that change while it lives.
package struct Slots<Record: SlotRecord>: Sendable {
    private static var pageBits: Int { 6 }
    private static var pageSize: Int { 1 << pageBits }
    /// The first pages stay, so that an ordinary load allocates nothing.
    private static var keptPages: Int { 16 }

    /// What few commands need. It lies in an array of one, so that a copy of the table retains less.
    private struct Spares {
        /// The vacant slots, of which the last is reused first, until `reuseLowestFirst`.
        var freed = PagedArray<Slot>()
        /// The page that stands for all that were given back.
        var vacantPage: [Record] = []
        /// The page that became empty last. It stays until the next does.
        var emptiedPage = 0
    }

    private var pages: [[Record]] = []
    /// One bit for each slot in use, and one word for each page.
    private var used: [UInt64] = []
    private var spares = [Spares()]
    /// A page below which all are full, or nil until `reuseLowestFirst`.
    private var firstOpenPage: Int?
    private var nameBytes = 0
    /// A slot above all that are in use.
    package private(set) var end: Slot = 0
    package private(set) var count = 0

    package init() {}

    package var memoryBytes: Int {
        let held = pages.count <= Self.keptPages ? pages.count : used.count { $0 != 0 }
        return held * (pages.first?.count ?? 0) * MemoryLayout<Record>.stride + 16 * pages.count + nameBytes
    }

    package func contains(_ slot: Slot) -> Bool { slot >= 0 && slot < end && !self[slot].isVacant }

    package subscript(slot: Slot) -> Record {
        _read { yield pages[Int(slot) >> Self.pageBits][Int(slot) & (Self.pageSize - 1)] }
        _modify { yield &pages[Int(slot) >> Self.pageBits][Int(slot) & (Self.pageSize - 1)] }
    }

    package mutating func insert(_ record: Record) -> Slot {
        let slot = claim()
        put(record, at: slot)
        return slot
    }

    package mutating func remove(_ slot: Slot) {
        nameBytes -= self[slot].nameBytes
        self[slot] = .vacant
        release(slot)
    }

    /// Takes a slot without moving a record. The caller fills in the vacant one that stands there.
    package mutating func claim() -> Slot {
        let slot = count == end ? end : takeVacantSlot()
        claim(slot)
        return slot
    }

    /// Frees a slot whose record the caller has made vacant.
    package mutating func release(_ slot: Slot) {
        let page = Int(slot) >> Self.pageBits
        used[page] &= ~(1 &<< UInt64(slot))
        count -= 1
        guard let open = firstOpenPage else { return spares[0].freed.append(slot) }
        firstOpenPage = min(open, page)
        if slot == end - 1 { lowerEnd() }
        guard page >= Self.keptPages, used[page] == 0, page != spares[0].emptiedPage else { return }
        releaseIfEmpty(exchange(&spares[0].emptiedPage, with: page))
    }

    /// Changes to the order of rule set 7, in which the records gather in few pages after a burst.
    package mutating func reuseLowestFirst() {
        guard firstOpenPage == nil else { return }
        firstOpenPage = 0
        spares[0].freed = PagedArray()
        lowerEnd()
        for page in pages.indices { releaseIfEmpty(page) }
    }

    private mutating func takeVacantSlot() -> Slot {
        guard var page = firstOpenPage else { return spares[0].freed.removeLast() }
        while used[page] == .max { page += 1 }
        firstOpenPage = page
        return Slot(page << Self.pageBits + (~used[page]).trailingZeroBitCount)
    }

    @inline(__always) private mutating func put(_ record: Record, at slot: Slot) {
        nameBytes += record.nameBytes
        self[slot] = record
    }

    @inline(__always) private mutating func claim(_ slot: Slot) {
        let page = Int(slot) >> Self.pageBits
        if page == pages.count || Int(slot) & (Self.pageSize - 1) == pages[page].count { appendVacant() }
        used[page] |= 1 &<< UInt64(slot)
        count += 1
        end = max(end, slot + 1)
    }

    private mutating func appendVacant() {
        if Int(end) & (Self.pageSize - 1) == 0 {
            releaseIfEmpty(pages.count - 1)
            pages.append([])
            used.append(0)
            if end > 0 { pages[pages.count - 1].reserveCapacity(Self.pageSize) }
        }
        pages[pages.count - 1].append(.vacant)
        end += 1
    }

    private mutating func lowerEnd() {
        guard count > 0 else { return end = 0 }
        var page = Int(end - 1) >> Self.pageBits
        while used[page] == 0 { page -= 1 }
        end = Slot((page + 1) << Self.pageBits - used[page].leadingZeroBitCount)
    }

    private mutating func releaseIfEmpty(_ page: Int) {
        guard page >= Self.keptPages, used[page] == 0 else { return }
        if spares[0].vacantPage.isEmpty { spares[0].vacantPage = Array(repeating: .vacant, count: Self.pageSize) }
        pages[page] = spares[0].vacantPage
    }
}

// A snapshot has a table's end, its vacant slots with the next to be reused last, then each record behind its slot.
extension Slots where Record: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(UInt64(end), UInt64(Int(end) - count))
        for slot in spares[0].freed { writer.slot(slot) }
        for slot in (0..<end).reversed() where firstOpenPage != nil && !contains(slot) { writer.slot(slot) }
        for slot in 0..<end where contains(slot) {
            writer.slot(slot)
            writer.put(self[slot])
            writer.spill()
        }
    }

    init(decoding reader: inout ByteReader, what: String) throws(DecodingError) {
        let total = try reader.count(limit: Int(Slot.max), what)
        let vacant = try reader.count(limit: total, what)
        // Each record and each vacant slot takes at least a byte, so a count cannot ask for more than there is.
        guard total <= reader.remaining else { throw .truncated }
        for _ in 0..<vacant { spares[0].freed.append(try reader.slot()) }
        for _ in 0..<(total - vacant) {
            let slot = try reader.slot()
            try reader.require(slot >= end && slot < total, what)

            while end < slot { appendVacant() }
            claim(slot)
            put(try reader.read(), at: slot)
            reader.release()
        }
        while end < total { appendVacant() }
        try reader.require((0..<end).count(where: contains) == count, what)
        var listed = used
        for slot in spares[0].freed {
            let page = Int(slot) >> Self.pageBits
            try reader.require(slot >= 0 && slot < end && listed[page] &>> UInt64(slot) & 1 == 0, what)
            listed[page] |= 1 &<< UInt64(slot)
        }
    }
}
