// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The application ids that a queue has seen within its window, and the messages they became. Ids are looked up in a
/// table and run out in the order they came, which is also that of their messages' ids.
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
        append(Self.stored(entry.name)[...], hash: hash, message: entry.message, expires: entry.expires)
        if let replaced { forget(replaced, hash: hash) }
    }

    /// Forgets the id of this message, if it has one here.
    mutating func free(_ message: MessageID) {
        let page = partitionPoint(to: pages.count) { pages[$0].records[0].message <= message } - 1
        guard page >= 0 else { return }
        let offset = partitionPoint(to: pages[page].records.count) { pages[page].records[$0].message <= message } - 1
        guard offset >= 0, pages[page].records[offset].message == message else { return }
        forget(number(page: page, offset: offset), hash: pages[page].records[offset].hash)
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
                let name = Self.name(stored: page.name(at: offset))
                body(Entry(name: name, message: record.message, expires: record.expires))
            }
        }
    }

    /// The byte before a packed name. No text in UTF-8 has it.
    private static var packedMark: UInt8 { 0xff }

    /// Many ids are digests in hexadecimal, as all are that SQS derives from a body. Two of their digits share a byte.
    private static func stored(_ name: Name) -> [UInt8] {
        var bytes = Array(name.text.utf8)
        guard bytes.count >= 16, bytes.count % 2 == 0,
            bytes.allSatisfy({ (0x30...0x39).contains($0) || (0x61...0x66).contains($0) })
        else { return bytes }
        func value(_ digit: UInt8) -> UInt8 { digit - (digit < 0x61 ? 0x30 : 0x57) }
        for place in 0..<bytes.count / 2 {
            bytes[place + 1] = value(bytes[2 * place]) << 4 | value(bytes[2 * place + 1])
        }
        bytes[0] = packedMark
        bytes.removeLast(bytes.count / 2 - 1)
        return bytes
    }

    private static func name(stored bytes: ArraySlice<UInt8>) -> Name {
        guard bytes.first == packedMark else { return Name(String(decoding: bytes, as: UTF8.self)) }
        let length = 2 * (bytes.count - 1)
        return Name(
            String(unsafeUninitializedCapacity: length) { digits in
                for (place, byte) in bytes.dropFirst().enumerated() {
                    digits.putHexadecimal(UInt64(byte), at: 2 * place..<2 * place + 2)
                }
                return length
            }
        )
    }

    private mutating func append(_ name: ArraySlice<UInt8>, hash: UInt32, message: MessageID, expires: UInt64) {
        if pages.last?.records.count ?? Self.pageSize == Self.pageSize { beginPage() }
        let last = pages.count - 1
        index.insert(hash, number(page: last, offset: pages[last].records.count))
        pages[last].names += name
        pages[last].records.append((message, expires, hash, UInt32(pages[last].names.count)))
        nameBytes += name.count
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
        if (pages.count - 4) * Self.pageSize > 4 * count { compact() }
    }

    /// Gives back the room of entries that were forgotten behind an older one, which no limit counts.
    private mutating func compact() {
        var kept = DedupWindow()
        for (place, page) in pages.enumerated() {
            for (offset, record) in page.records.enumerated() where isRemembered(page: place, offset: offset) {
                kept.append(page.name(at: offset), hash: record.hash, message: record.message, expires: record.expires)
            }
        }
        self = kept
    }

    private func isRemembered(page: Int, offset: Int) -> Bool {
        index.find(pages[page].records[offset].hash) { $0 == number(page: page, offset: offset) } != nil
    }

    private func number(of name: Name, hash: UInt32) -> Slot? {
        index.find(hash) {
            let (page, offset) = place($0)
            return pages[page].name(at: offset).elementsEqual(Self.stored(name))
        }
    }

    private func number(page: Int, offset: Int) -> Slot {
        Slot((base + page * Self.pageSize + offset) & Self.numberMask)
    }

    private func place(_ number: Slot) -> (Int, Int) {
        ((Int(number) - base) & Self.numberMask).quotientAndRemainder(dividingBy: Self.pageSize)
    }

}
