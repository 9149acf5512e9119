// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A sequence of byte strings in a counted B+ tree with value semantics. A copy costs O(1), and a change of a shared
/// tree copies one path.
package struct ItemTree: Sendable {
    private(set) var root = TreeNode()
    private let shape: TreeShape

    init(shape: TreeShape = TreeShape()) { self.shape = shape }

    init(_ items: [[UInt8]]) {
        self.init()
        guard items.count != 1 else {
            insert(items[0], at: 0)
            return
        }
        var builder = TreeBuilder()
        for item in items { item.withUnsafeBytes { builder.append($0) } }
        root = builder.finish().root
    }

    /// The inner nodes get some spare room, so that the first changes split none.
    init(leaves: [TreeNode], shape: TreeShape = TreeShape()) {
        self.init(shape: shape)
        let width = Int(shape.children) * 3 / 4
        var level = leaves
        while level.count > 1 {
            level = stride(from: 0, to: level.count, by: width).map {
                TreeNode(children: Array(level[$0...].prefix(width)))
            }
        }
        root = level.first ?? TreeNode()
    }

    var count: Int { root.count }
    var bytes: Int { root.bytes }

    // MARK: Reading

    func withItem<Result>(at rank: Int, _ body: (Bytes) -> Result) -> Result { root.withItem(at: rank, body) }

    /// Returns how many items precede the key, in a tree that is sorted by bytes.
    func rank(of key: [UInt8]) -> Int { key.withUnsafeBytes { root.rank(of: ItemKey(bytes: $0, isPrefix: false)) } }

    /// Shows `body` the rest of the only item that begins with the key.
    func find<Result>(_ key: [UInt8], _ body: (Bytes) -> Result) -> Result? { key.withUnsafeBytes { find($0, body) } }

    func find<Result>(_ key: Bytes, _ body: (Bytes) -> Result) -> Result? {
        var found: Result?
        root.find(ItemKey(bytes: key, isPrefix: true)) { found = body($0) }
        return found
    }

    @inline(__always)
    func visit(reversed: Bool = false, while body: (Bytes) -> Bool) {
        _ = root.visitLeaves(reversed: reversed) { packed in
            packed.withUnsafeBytes {
                let items = PackedItems(leaf: $0)
                return reversed ? items.reversed().allSatisfy(body) : items.allSatisfy(body)
            }
        }
    }

    @inline(__always)
    func forEach(reversed: Bool = false, _ body: (Bytes) -> Void) {
        visit(reversed: reversed) { item in
            body(item)
            return true
        }
    }

    /// A loop within `body` spares the calls that `forEach` makes for each item.
    func forEachLeaf(_ body: (PackedItems) -> Void) {
        _ = root.visitLeaves(reversed: false) { packed in
            packed.withUnsafeBytes { body(PackedItems(leaf: $0)) }
            return true
        }
    }

    /// A part of any length in O(log n), which keeps nothing else alive.
    subscript(ranks: Range<Int>) -> ItemTree {
        var part = ItemTree(shape: shape)
        if !ranks.isEmpty { part.root = root.slice(ranks) }
        part.lowerRoot()
        return part
    }

    // MARK: Changing

    mutating func insert(_ item: [UInt8], at rank: Int) {
        item.withUnsafeBytes { insert(TreeNode(item: $0), at: rank) }
    }

    /// Stores the key and the rest as one item of a sorted tree, or removes that for nil. Returns the old rest.
    @discardableResult
    mutating func replace(_ key: [UInt8], isPrefix: Bool = true, rest: [UInt8]?) -> [UInt8]? {
        key.withUnsafeBytes { bytes in
            let key = ItemKey(bytes: bytes, isPrefix: isPrefix)
            let leaf = rest.map { TreeNode(item: bytes, followedBy: $0) } ?? TreeNode()
            var old: [UInt8]?
            if root.replace(key, with: leaf, shape: shape, { old = Array($0) }) { return old }
            let rank = root.rank(of: key)
            if old != nil { remove(rank..<rank + 1) }
            if rest != nil { insert(leaf, at: rank) }
            return old
        }
    }

    mutating func append(_ item: Bytes) { insert(TreeNode(item: item), at: count) }

    mutating func insert(contentsOf other: ItemTree, at rank: Int) {
        guard count > 0 else { return root = other.root }
        let after = count - rank
        func insertLeaves(of node: TreeNode) {
            if node.isLeaf, node.count > 0 { insert(node, at: count - after) }
            for child in node.children { insertLeaves(of: child) }
        }
        insertLeaves(of: other.root)
    }

    mutating func insert(_ leaf: TreeNode, at rank: Int) {
        guard count > 0 else { return root = leaf }
        let added = root.insert(leaf, at: rank, shape: shape)
        if !added.isEmpty { root = TreeNode(children: [root] + added) }
        lowerRoot()
    }

    mutating func remove(_ ranks: Range<Int>) {
        guard !ranks.isEmpty else { return }
        root.remove(ranks, shape: shape)
        lowerRoot()
    }

    mutating func compressLeaves(endingIn ranks: Range<Int>) { root.compress(endingIn: ranks) }

    private mutating func lowerRoot() { while root.children.count == 1 { root = root.children[0] } }
}

extension ItemTree: ByteCodable, Equatable {
    package func encode(into writer: inout ByteWriter) { encode(into: &writer, spills: false) }

    /// - Parameter spills: Whether a piece of the writer's stream may end after each leaf.
    func encode(into writer: inout ByteWriter, spills: Bool) {
        writer.varint(UInt64(count))
        _ = root.visitLeaves(reversed: false) { packed in
            writer.raw(packed, from: 0, to: packed.count)
            if spills { writer.spill() }
            return true
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(decoding: &reader, shape: TreeShape())
    }

    init(decoding reader: inout ByteReader, shape: TreeShape) throws(DecodingError) {
        var leaves: [TreeNode] = []
        let total = try reader.count(limit: reader.remaining, "members")
        var leaf = reader.offset
        var items = 0
        for _ in 0..<total {
            let start = reader.offset
            try reader.skip(reader.count(limit: reader.remaining, "member"))
            if items > 0, reader.offset - leaf > shape.leafBytes {
                leaves.append(TreeNode(packed: reader.copy(leaf..<start), count: items))
                let length = reader.offset - start
                reader.release(keeping: length)
                leaf = reader.offset - length
                items = 0
            }
            items += 1
        }
        leaves.append(TreeNode(packed: reader.copy(leaf..<reader.offset), count: items))
        self.init(leaves: leaves, shape: shape)
    }

    package static func == (left: ItemTree, right: ItemTree) -> Bool {
        guard left.count == right.count, left.bytes == right.bytes else { return false }
        var one = ByteWriter()
        var other = ByteWriter()
        one.put(left)
        other.put(right)
        return one.bytes == other.bytes
    }
}
