// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The application ids that a queue has seen within its window, and the messages they became. Ids are looked up in a
/// table and forgotten in the order they came.
struct DedupWindow: Sendable {
    struct Entry: Sendable, Equatable {
        var name: Name
        var message: MessageID
        var expires: UInt64
    }

    /// Entries whose names lie side by side, since a string for each would take more than the entry.
    private struct Page: Sendable {
        var records: [(message: MessageID, expires: UInt64, hash: UInt32, nameEnd: UInt32)] = []
        var names: [UInt8] = []

        func name(at offset: Int) -> ArraySlice<UInt8> {
            names[(offset == 0 ? 0 : Int(records[offset - 1].nameEnd))..<Int(records[offset].nameEnd)]
        }
    }

    private static var pageSize: Int { 256 }
    /// Entries are numbered in the order they came, and the numbers wrap round at this mask.
    private static var numberMask: Int { 1 << 30 - 1 }

    /// The numbers of the entries that no newer one of the same name has replaced. The oldest entry is always one.
    private var index = SlotIndex()
    private var pages: [Page] = []
    /// The number of the first page's first entry, and the offset of the oldest entry there.
    private var base = 0
    private var head = 0
    private var nameBytes = 0

    var count: Int { index.count }
    var firstExpiry: UInt64? { pages.isEmpty ? nil : pages[0].records[head].expires }
    var memoryBytes: Int { index.memoryBytes + nameBytes + 24 * count }

    func find(_ name: Name, at stamp: UInt64) -> MessageID? {
        guard let (page, offset) = number(of: name, hash: SlotIndex.hash(name)).map(place) else { return nil }
        let record = pages[page].records[offset]
        return record.expires > stamp ? record.message : nil
    }

    mutating func insert(_ entry: Entry) {
        let hash = SlotIndex.hash(entry.name)
        let replaced = number(of: entry.name, hash: hash)
        if pages.last?.records.count ?? Self.pageSize == Self.pageSize { beginPage() }
        let last = pages.count - 1
        index.insert(hash, number(page: last, offset: pages[last].records.count))
        pages[last].names.append(contentsOf: entry.name.text.utf8)
        pages[last].records.append((entry.message, entry.expires, hash, UInt32(pages[last].names.count)))
        nameBytes += entry.name.byteCount
        if let replaced { forget(replaced, hash: hash) }
    }

    /// Forgets what has run out, at most `limit` ids, and returns their number.
    @discardableResult
    mutating func prune(at stamp: UInt64, limit: Int) -> Int {
        let before = count
        while before - count < limit, let expiry = firstExpiry, expiry <= stamp {
            forget(number(page: 0, offset: head), hash: pages[0].records[head].hash)
        }
        return before - count
    }

    /// Shows what is remembered, oldest first.
    func visit(_ body: (Entry) -> Void) {
        for (place, page) in pages.enumerated() {
            for (offset, record) in page.records.enumerated() where isRemembered(page: place, offset: offset) {
                let name = Name(String(decoding: page.name(at: offset), as: UTF8.self))
                body(Entry(name: name, message: record.message, expires: record.expires))
            }
        }
    }

    private mutating func beginPage() {
        if let full = pages.popLast() {
            // The arrays have grown by doubling, and the copies have no spare room.
            pages.append(
                Page(
                    records: full.records.withUnsafeBufferPointer { Array($0) },
                    names: full.names.withUnsafeBufferPointer { Array($0) }
                )
            )
        }
        pages.append(Page())
    }

    private mutating func forget(_ number: Slot, hash: UInt32) {
        index.remove(hash, number)
        guard count > 0 else { return self = DedupWindow() }
        while !isRemembered(page: 0, offset: head) {
            head = (head + 1) % Self.pageSize
            guard head == 0 else { continue }
            nameBytes -= pages.removeFirst().names.count
            base += Self.pageSize
        }
    }

    private func isRemembered(page: Int, offset: Int) -> Bool {
        index.find(pages[page].records[offset].hash) { $0 == number(page: page, offset: offset) } != nil
    }

    private func number(of name: Name, hash: UInt32) -> Slot? {
        index.find(hash) {
            let (page, offset) = place($0)
            return pages[page].name(at: offset).elementsEqual(name.text.utf8)
        }
    }

    private func number(page: Int, offset: Int) -> Slot {
        Slot((base + page * Self.pageSize + offset) & Self.numberMask)
    }

    private func place(_ number: Slot) -> (Int, Int) {
        ((Int(number) - base) & Self.numberMask).quotientAndRemainder(dividingBy: Self.pageSize)
    }

}
