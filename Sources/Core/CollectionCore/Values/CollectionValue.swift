// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

package enum CollectionType: UInt8, ByteCodable, Sendable, CaseIterable {
    case hash = 1
    case set = 2
    case sortedSet = 3
    case list = 4
    case stream = 5

    /// The form of the members in the order that ranks refer to.
    var layout: Layout {
        switch self {
        case .hash, .set: .hashed
        case .sortedSet: .scored
        case .list: .plain
        case .stream: .timed
        }
    }

    /// A stream has shorter leaves, because a look into a compressed one expands all of it.
    var shape: TreeShape { self == .stream ? TreeShape(leafBytes: 1_024) : TreeShape() }
}

/// One change of a collection.
package enum CollectionEdit: Sendable, Equatable {
    case put(Member)
    case delete(name: [UInt8])
    /// The replacement of the members of these ranks.
    case splice(Range<Int>, ItemTree)
    case lastID(StreamID)
    /// The key and the value of a stream's record, or nil for its removal.
    case record([UInt8], [UInt8]?)
    /// The replacement of the records of these ranks.
    case records(Range<Int>, ItemTree)

    static func remove(_ ranks: Range<Int>) -> CollectionEdit { .splice(ranks, ItemTree()) }

    package var removesRanks: Bool { if case .splice(let ranks, _) = self { !ranks.isEmpty } else { false } }

    package var bytes: Int {
        switch self {
        case .put(let member): member.name.count + member.value.count
        case .delete(let name): name.count
        case .splice(_, let items), .records(_, let items): items.bytes
        case .lastID: 16
        case .record(let key, let value): key.count + (value?.count ?? 0)
        }
    }
}

/// A hash, set, sorted set, list or stream. All that can be seen of it depends on its members alone, and not on the
/// shape of its trees, which differs after a snapshot is loaded.
package struct CollectionValue: Sendable, Equatable {
    package let type: CollectionType
    private(set) var items: ItemTree
    /// A sorted set's members again, by the hashes of their names. A stream has its records here.
    private var index = ItemTree()
    /// The highest id that a stream has had.
    private(set) var lastID = StreamID.zero
    /// The digests of the members and of the records.
    private var sum: UInt64 = 0
    private var recordSum: UInt64 = 0

    package init(_ type: CollectionType) {
        self.type = type
        items = ItemTree(shape: type.shape)
    }

    package var count: Int { items.count }
    package var bytes: Int { items.bytes + index.bytes }
    /// The part of `bytes` that takes no memory. It differs between replicas, so no result may depend on it.
    package var savedBytes: Int { items.root.savedBytes }
    /// Whether its key exists. Only a stream does so without members.
    package var exists: Bool { itemCount > 0 || lastID != .zero }
    /// What a stream knows beside its entries, such as its consumer groups. `RecordKey` lists the kinds.
    var records: ItemTree { type == .stream ? index : ItemTree() }
    /// The members and the records, which a copy in slices has to carry.
    package var itemCount: Int { count + (type == .stream ? index.count : 0) }

    package var isSmall: Bool {
        count <= CollectionLimits.smallMembers && (type == .stream ? bytes : items.bytes) <= CollectionLimits.smallBytes
    }

    package var digest: UInt64 {
        sum &+ recordSum &+ StableHash.combine(StableHash.combine(UInt64(type.rawValue), lastID.time), lastID.sequence)
    }

    // MARK: Reading

    /// The members in the order in which their names are found. A list has none.
    var named: Members {
        type == .sortedSet ? Members(layout: .hashed, items: index) : Members(layout: type.layout, items: items)
    }

    func withValue<Result>(of name: [UInt8], _ body: (Bytes) -> Result) -> Result? {
        // Each write of a new key asks this, and need not make an item for it.
        guard count > 0 else { return nil }
        return type == .sortedSet
            ? Layout.hashed.withItem(name: name) { index.find($0, body) }
            : type.layout.withItem(name: name) { items.find($0, body) }
    }

    func value(of name: [UInt8]) -> [UInt8]? { withValue(of: name) { Array($0) } }

    // MARK: Changing

    /// Returns the edit that undoes this one.
    @discardableResult
    package mutating func apply(_ edit: CollectionEdit) -> CollectionEdit {
        switch edit {
        case .put(let member): replace(member.name, with: member.value)
        case .delete(let name): replace(name, with: nil)
        case .splice(let ranks, let added): splice(ranks, with: added)
        case .lastID(let id): .lastID(exchange(&lastID, with: id))
        case .record(let key, let value): replaceRecord(key, with: value)
        case .records(let ranks, let added): spliceRecords(ranks, with: added)
        }
    }

    private mutating func replaceRecord(_ key: [UInt8], with new: [UInt8]?) -> CollectionEdit {
        let old = index.replace(key, rest: new)
        if let old { recordSum &-= (key + old).withUnsafeBytes(StableHash.bytes) }
        if let new { recordSum &+= (key + new).withUnsafeBytes(StableHash.bytes) }
        return .record(key, old)
    }

    private mutating func spliceRecords(_ ranks: Range<Int>, with added: ItemTree) -> CollectionEdit {
        let removed = index[ranks]
        index.remove(ranks)
        index.insert(contentsOf: added, at: ranks.lowerBound)
        recordSum &+= Self.digest(ofRecords: added) &- Self.digest(ofRecords: removed)
        return .records(ranks.lowerBound..<ranks.lowerBound + added.count, removed)
    }

    private mutating func replace(_ name: [UInt8], with new: [UInt8]?) -> CollectionEdit {
        let old =
            type == .sortedSet
            ? index.replace(Layout.hashed.item(name: name), rest: new)
            : items.replace(type.layout.item(name: name), rest: new)
        if let old {
            sum &-= Self.digest(name: name, value: old)
            if type == .sortedSet {
                items.replace(Layout.scored.item(name: name, value: old), isPrefix: false, rest: nil)
            }
        }
        if let new {
            sum &+= Self.digest(name: name, value: new)
            if type == .sortedSet {
                items.replace(Layout.scored.item(name: name, value: new), isPrefix: false, rest: [])
            }
            compressEntries(from: count - 2)
        }
        return old.map { .put(Member(name: name, value: $0)) } ?? .delete(name: name)
    }

    /// Compresses the leaves of a stream that no entry will be appended to.
    private mutating func compressEntries(from rank: Int) {
        if type == .stream, count > 1 { items.compressLeaves(endingIn: rank..<count - 1) }
    }

    private mutating func splice(_ ranks: Range<Int>, with added: ItemTree) -> CollectionEdit {
        let removed = items[ranks]
        let first = ranks.lowerBound
        let before = link(at: first - 1)
        let after = link(at: ranks.upperBound)
        if ranks.count == count, type != .stream { index = ItemTree() } else { updateIndex(removed, arePresent: false) }
        updateIndex(added, arePresent: true)
        items.remove(ranks)
        items.insert(contentsOf: added, at: first)
        if count <= removed.count + added.count {
            sum = digest(of: Members(layout: type.layout, items: items))
        } else {
            sum &-= digest(of: Members(layout: type.layout, items: removed), between: before, and: after)
            sum &+= digest(of: Members(layout: type.layout, items: added), between: before, and: after)
        }
        return .splice(first..<first + added.count, removed)
    }

    private mutating func updateIndex(_ changed: ItemTree, arePresent: Bool) {
        guard type == .sortedSet else { return }
        if !arePresent, changed.count > max(256, index.count / 64) { return sweepIndex(of: changed) }
        Members(layout: .scored, items: changed).forEach { name, score in
            index.replace(Layout.hashed.item(name: Array(name)), rest: arePresent ? Array(score) : nil)
        }
    }

    /// Takes neighbours out of the index in one pass, which costs less than a search for each of many.
    private mutating func sweepIndex(of removed: ItemTree) {
        func bound(at rank: Int) -> (score: UInt64, name: [UInt8]) {
            removed.withItem(at: rank) { ($0.head, Array(Layout.scored.split($0).name)) }
        }
        let first = bound(at: 0)
        let last = bound(at: removed.count - 1)
        @inline(never) func isOutside(_ item: Bytes, score: UInt64) -> Bool {
            let name = Layout.hashed.split(item).name
            return score == first.score && first.name.withUnsafeBytes(name.precedes)
                || score == last.score && last.name.withUnsafeBytes { $0.precedes(name) }
        }
        var kept = TreeBuilder()
        index.forEachLeaf { items in
            for item in items {
                let score = UInt64(bigEndian: item.loadUnaligned(fromByteOffset: item.count - 8, as: UInt64.self))
                let isTied = score == first.score || score == last.score
                kept.append(
                    item,
                    if: isTied ? isOutside(item, score: score) : score &- first.score > last.score &- first.score
                )
            }
        }
        index = kept.finish()
    }

    // MARK: The digest

    private static let linkBytes = 256

    private static func digest(name: [UInt8], value: [UInt8]) -> UInt64 {
        StableHash.combine(name.withUnsafeBytes(StableHash.bytes), value.withUnsafeBytes(StableHash.bytes))
    }

    private static func digest(ofRecords records: ItemTree) -> UInt64 {
        var sum: UInt64 = 0
        records.forEach { sum &+= StableHash.bytes($0) }
        return sum
    }

    /// A list's order counts by each pair of neighbours. A push beside a long element must not read all of that.
    private static func link(_ element: Bytes) -> UInt64 {
        StableHash.bytes(Bytes(rebasing: element.prefix(linkBytes)))
    }

    private func link(at rank: Int) -> UInt64 {
        type == .list && (0..<count).contains(rank) ? items.withItem(at: rank, Self.link) : 0
    }

    private func digest(of members: Members, between before: UInt64 = 0, and after: UInt64 = 0) -> UInt64 {
        var sum: UInt64 = 0
        var last = before
        let ofNothing = StableHash.bytes(Bytes(start: nil, count: 0))
        members.items.forEachLeaf { items in
            for item in items {
                let (name, value) = members.layout.split(item)
                let ofName = StableHash.bytes(name)
                sum &+= StableHash.combine(ofName, value.isEmpty ? ofNothing : StableHash.bytes(value))
                guard type == .list else { continue }
                let next = name.count <= Self.linkBytes ? ofName : Self.link(name)
                sum &+= StableHash.combine(last, next)
                last = next
            }
        }
        return sum &+ StableHash.combine(last, after)
    }
}

extension CollectionValue: ByteCodable {
    /// What stands before a stream with records, which only feature level 7 has.
    private static let recordsMark: UInt8 = 0x80

    package func encode(into writer: inout ByteWriter) { encode(into: &writer, spills: false) }

    /// A sorted set is written in both orders, so that it loads without being sorted.
    /// - Parameter spills: Whether pieces of the writer's stream may end within the collection.
    package func encode(into writer: inout ByteWriter, spills: Bool) {
        let hasRecords = itemCount > count
        if hasRecords { writer.u8(Self.recordsMark) }
        writer.put(type)
        items.encode(into: &writer, spills: spills)
        if type == .sortedSet || hasRecords { index.encode(into: &writer, spills: spills) }
        if type == .stream { writer.put(lastID) }
        writer.u64(digest)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(trusting: &reader)
        let members = Members(layout: type.layout, items: items)
        try reader.require(members.isSorted && (type != .sortedSet || named.isSorted), "order of members")
        try reader.require(
            digest(of: members) == sum && (type != .sortedSet || digest(of: named) == sum),
            "digest of members"
        )
    }

    /// Reads from a snapshot. To compress a whole stream takes too long for the loop that reads messages and the log.
    package init(loading reader: inout ByteReader) throws(DecodingError) {
        try self.init(decoding: &reader)
        compressEntries(from: 0)
    }

    /// Reads what this process has written, without checking the members.
    package init(trusting reader: inout ByteReader) throws(DecodingError) {
        let hasRecords = try reader.skip(byte: Self.recordsMark)
        type = try reader.read()
        try reader.require(!hasRecords || type == .stream, "records")
        items = try ItemTree(decoding: &reader, shape: type.shape)
        if type == .sortedSet || hasRecords { index = try reader.read() }
        if hasRecords { recordSum = Self.digest(ofRecords: index) }
        if type == .stream { lastID = try reader.read() }
        sum = try reader.u64() &- digest
    }

    /// Finds a field in what this process has encoded, and copies nothing. Returns false if that is no hash.
    package static func withField(_ name: Bytes, in encoded: Bytes, _ body: (Bytes?) -> Void) -> Bool {
        guard encoded.first == CollectionType.hash.rawValue,
            let countEnd = encoded.dropFirst().firstIndex(where: { $0 < 0x80 })
        else { return false }
        let hash = StableHash.bytes(name)
        let found = PackedItems(Bytes(rebasing: encoded[countEnd + 1..<encoded.count - 8])).first {
            $0.head == hash && Layout.hashed.split($0).name.equals(name)
        }
        body(found.map { Layout.hashed.split($0).value })
        return true
    }
}

extension Members {
    /// Whether each is valid and can be found by a search.
    fileprivate var isSorted: Bool {
        guard layout != .plain else { return true }
        var last: [UInt8] = []
        var isSorted = true
        items.visit { item in
            isSorted =
                layout.isValid(item) && last.withUnsafeBytes { $0.precedes(item) }
                && (layout != .hashed || item.head == StableHash.bytes(layout.split(item).name))
            last.removeAll(keepingCapacity: true)
            last.append(contentsOf: item)
            return isSorted
        }
        return isSorted
    }
}
