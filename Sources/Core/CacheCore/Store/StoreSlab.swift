// SPDX-License-Identifier: Apache-2.0

/// Records that follow each other by hash and then by key, packed into one array that is little longer than they are.
struct StoreSlab: Sendable {
    /// The length above which a slab is split, since it is searched from its start and copied when it grows.
    /// glibc allocates blocks below 1 KiB several times as fast as longer ones.
    static var maxBytes: Int { 832 }
    /// The room that a slab may keep, so that in a full store a new key mostly takes the place of an evicted one.
    static var spareBytes: Int { 192 }

    /// The hash of the first record, by which a slab is found without a look into it.
    private(set) var firstHash: UInt64 = 0
    private(set) var bytes: [UInt8] = []
    /// The long values, in the order of their records.
    private var outside: [[UInt8]] = []
    /// The collections, in the same order.
    private var collections: [CacheCollection] = []

    // MARK: Reading

    @inline(__always) func withRecord<Result>(at offset: Int, _ body: (StoreRecord) -> Result) -> Result {
        bytes.withUnsafeBytes { body(StoreRecord(start: $0.baseAddress.unsafelyUnwrapped + offset)) }
    }

    /// Returns the offset of the first record at which `goesOn` says no, or else the slab's length.
    @inline(__always) func walk(while goesOn: (StoreRecord, _ offset: Int) -> Bool) -> Int {
        bytes.withUnsafeBytes { all in
            var offset = 0
            while offset < all.count {
                let record = StoreRecord(start: all.baseAddress.unsafelyUnwrapped + offset)
                guard goesOn(record, offset) else { break }
                offset &+= record.length
            }
            return offset
        }
    }

    func value(at offset: Int) -> [UInt8]? {
        withRecord(at: offset) { record -> [UInt8]? in
            guard record.exists else { return nil }
            return record.isOutside
                ? outside[outsideCount(before: offset)] : record.isCollection ? [] : [UInt8](record.tail)
        }
    }

    func entry(at offset: Int, key: CacheKey? = nil) -> CacheEntry {
        var entry = withRecord(at: offset) {
            CacheEntry(
                key ?? $0.key,
                value: value(at: offset),
                version: $0.version,
                expiresAt: $0.expiresAt,
                isDirty: $0.isDirty
            )
        }
        entry.collection = collection(at: offset)
        return entry
    }

    @inline(__always)
    func collection(at offset: Int) -> CacheCollection? {
        withRecord(at: offset) { $0.isCollection } ? collections[collectionCount(before: offset)] : nil
    }

    private func outsideCount(before end: Int) -> Int { count(before: end) { $0.isOutside } }
    private func collectionCount(before end: Int) -> Int { count(before: end) { $0.isCollection } }

    @inline(__always)
    private func count(before end: Int, where counts: (StoreRecord) -> Bool) -> Int {
        var count = 0
        _ = walk { record, offset in
            if offset < end, counts(record) { count += 1 }
            return offset < end
        }
        return count
    }

    // MARK: Changing

    mutating func put(_ entry: BorrowedEntry, sharing array: [UInt8]?, at offset: Int, replaces: Bool) {
        let length = StoreRecord.length(of: entry)
        let valueHash = replaces && !outside.isEmpty ? keptHash(of: entry.value, at: offset) : nil
        resize(at: offset, from: replaces ? vacate(at: offset) : 0, to: length)
        bytes.withUnsafeMutableBytes {
            StoreRecord.write(
                entry,
                length: length,
                valueHash: valueHash,
                to: $0.baseAddress.unsafelyUnwrapped + offset
            )
        }
        if offset == 0 { firstHash = entry.hash }
        guard let borrowed = entry.value, borrowed.count > StoreRecord.maxInlineBytes else { return }
        var value = array ?? [UInt8](borrowed)
        // Spare room, as APPEND leaves it, would be memory that nobody counts.
        if value.capacity > value.count + value.count / 8 { value = value.withUnsafeBufferPointer { Array($0) } }
        outside.insert(value, at: outsideCount(before: offset))
    }

    /// Returns the record's hash of its long value if the new value is the same array, as after a change of its expiry.
    private func keptHash(of value: UnsafeRawBufferPointer?, at offset: Int) -> UInt64? {
        guard let value, withRecord(at: offset, { $0.isOutside }) else { return nil }
        let isSame = outside[outsideCount(before: offset)].withUnsafeBytes {
            $0.baseAddress == value.baseAddress && $0.count == value.count
        }
        return isSame ? withRecord(at: offset) { $0.valueHash } : nil
    }

    mutating func changeCollection(at offset: Int, _ body: (inout CacheCollection) -> Void) {
        if withRecord(at: offset, { $0.isCollection }) { body(&collections[collectionCount(before: offset)]) }
    }

    /// Must follow the `put` of a collection's record.
    mutating func attach(_ collection: CacheCollection, at offset: Int) {
        collections.insert(collection, at: collectionCount(before: offset))
    }

    mutating func remove(at offset: Int) {
        resize(at: offset, from: vacate(at: offset), to: 0)
        if offset == 0, !bytes.isEmpty { firstHash = withRecord(at: 0) { $0.hash } }
    }

    mutating func toggleDirty(at offset: Int) {
        bytes.withUnsafeMutableBytes { StoreRecord.toggleDirty(at: $0.baseAddress.unsafelyUnwrapped + offset) }
    }

    /// Takes out about the second half, unless the records are too few to be worth two arrays.
    mutating func split() -> StoreSlab? {
        var count = 0
        _ = walk { _, _ in
            count += 1
            return true
        }
        guard count >= 4 else { return nil }
        let middle = walk { _, _ in
            count -= 2
            return count >= 0
        }
        let kept = outsideCount(before: middle)
        var rest = StoreSlab()
        if !collections.isEmpty {
            rest.collections = Array(collections[collectionCount(before: middle)...])
            collections.removeLast(rest.collections.count)
        }
        rest.firstHash = withRecord(at: middle) { $0.hash }
        (rest.bytes, rest.outside) = (Array(bytes[middle...]), Array(outside[kept...]))
        (bytes, outside) = (Array(bytes[..<middle]), Array(outside[..<kept]))
        return rest
    }

    mutating func append(_ next: StoreSlab) {
        bytes.reserveCapacity(bytes.count + next.bytes.count)
        bytes += next.bytes
        outside += next.outside
        collections += next.collections
    }

    /// Releases the record's long value, and returns the record's length.
    private mutating func vacate(at offset: Int) -> Int {
        let (length, isOutside) = withRecord(at: offset) { ($0.length, $0.isOutside) }
        if isOutside { outside.remove(at: outsideCount(before: offset)) }
        if withRecord(at: offset, { $0.isCollection }) { collections.remove(at: collectionCount(before: offset)) }
        return length
    }

    /// An array would double its room when it grows, and never give any back.
    private mutating func resize(at offset: Int, from old: Int, to new: Int) {
        guard old != new else { return }
        let (end, count) = (bytes.count, bytes.count + new - old)
        guard bytes.capacity < count || bytes.capacity > count + Self.spareBytes else {
            if count > end { bytes.append(contentsOf: repeatElement(0, count: count - end)) }
            bytes.withUnsafeMutableBytes {
                let record = $0.baseAddress.unsafelyUnwrapped + offset
                (record + new).copyMemory(from: record + old, byteCount: end - offset - old)
            }
            if count < end { bytes.removeSubrange(count..<end) }
            return
        }
        // `Array(repeating:count:)` would look its type's metadata up each time. The caller fills the gap.
        var resized: [UInt8] = []
        resized.append(addingCapacity: count) { room in
            room.withUnsafeMutableBufferPointer { target, filled in
                bytes.withUnsafeBytes { source in
                    UnsafeMutableRawBufferPointer(target).copyMemory(from: .init(rebasing: source[..<offset]))
                    let rest = UnsafeMutableRawBufferPointer(
                        rebasing: UnsafeMutableRawBufferPointer(target)[(offset + new)...]
                    )
                    rest.copyMemory(from: .init(rebasing: source[(offset + old)...]))
                }
                filled = count
            }
        }
        bytes = resized
    }
}
