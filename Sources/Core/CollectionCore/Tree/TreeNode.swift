// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The sizes up to which the nodes of a tree grow. No result depends on them.
struct TreeShape: Sendable {
    /// The bytes of a leaf. A longer item has a leaf of its own, so a change beside it does not copy it.
    var leafBytes: Int32 = 2_048
    var children: Int32 = 32
}

/// A leaf with packed items, or an inner node whose children have one height. Only a root may be empty.
struct TreeNode: Sendable {
    private(set) var count = 0
    /// The bytes of the items below it, with their lengths.
    private(set) var bytes = 0
    /// The first item's `head`.
    private(set) var head: UInt64 = 0
    /// The part of `bytes` that compressed leaves do not hold.
    private(set) var savedBytes = 0
    /// A leaf's items, which are compressed if it has `savedBytes`.
    var stored: [UInt8] = []
    private(set) var children: [TreeNode] = []

    init() {}

    init(packed: [UInt8], count: Int) {
        stored = packed
        self.count = count
        bytes = packed.count
        head = packed.withUnsafeBytes {
            var items = PackedItems($0)
            return items.next()?.head ?? 0
        }
    }

    init(children: [TreeNode]) {
        self.children = children
        addUp()
    }

    var isLeaf: Bool { children.isEmpty }

    private mutating func addUp() {
        count = 0
        bytes = 0
        savedBytes = 0
        head = isLeaf ? 0 : children[0].head
        for place in children.indices {
            count += children[place].count
            bytes += children[place].bytes
            savedBytes += children[place].savedBytes
        }
    }

    // MARK: Reading

    /// Returns the child that has the item, and the number of items before that child. The end belongs to the last.
    private func child(at rank: Int) -> (place: Int, start: Int) {
        var place = 0
        var start = 0
        while place < children.count - 1, start + children[place].count <= rank {
            start += children[place].count
            place += 1
        }
        return (place, start)
    }

    func withItem<Result>(at rank: Int, _ body: (Bytes) -> Result) -> Result {
        guard isLeaf else {
            let (place, start) = child(at: rank)
            return children[place].withItem(at: rank - start, body)
        }
        return (rank == 0 ? stored : packed).withUnsafeBytes { packed in
            var items = rank == 0 ? PackedItems(packed) : PackedItems(leaf: packed)
            items.skip(rank)
            guard let item = items.next() else { invariantFailure("a rank lies beyond its tree") }
            return body(item)
        }
    }

    /// Returns the last child that begins before the key, or with its item if that is wanted.
    @inline(__always)
    private func place(of key: ItemKey, wantsItem: Bool = true) -> Int {
        let wanted = key.bytes.head
        return children.withUnsafeBufferPointer { children in
            partitionPoint(from: 1, to: children.count) { place in
                guard children[place].head == wanted else { return children[place].head < wanted }
                return children[place].withItem(at: 0) { $0.precedes(key.bytes) || wantsItem && key.matches($0) }
            } - 1
        }
    }

    /// Returns how many items precede the key.
    func rank(of key: ItemKey) -> Int {
        guard !isLeaf else { return locate(key) { _ in }.rank }
        let found = place(of: key, wantsItem: false)
        var rank = children[found].rank(of: key)
        for place in 0..<found { rank += children[place].count }
        return rank
    }

    /// Shows `body` the rest of the key's item, if it has one.
    func find(_ key: ItemKey, _ body: (Bytes) -> Void) {
        guard !isLeaf else { return _ = locate(key, body) }
        children.withUnsafeBufferPointer { $0[place(of: key)].find(key, body) }
    }

    /// Returns false if `body` has stopped the walk.
    func visitLeaves(reversed: Bool, while body: ([UInt8]) -> Bool) -> Bool {
        guard !isLeaf else { return body(packed) }
        return children.indices.allSatisfy {
            children[reversed ? children.count - 1 - $0 : $0].visitLeaves(reversed: reversed, while: body)
        }
    }

    /// Shares the nodes that lie within the ranks.
    func slice(_ ranks: Range<Int>) -> TreeNode {
        guard ranks.count < count else { return self }
        guard !isLeaf else {
            var leaf = self
            leaf.expand()
            return TreeNode(packed: Array(leaf.stored[leaf.offsets(of: ranks)]), count: ranks.count)
        }
        var (place, start) = child(at: ranks.lowerBound)
        var parts: [TreeNode] = []
        while start < ranks.upperBound {
            parts.append(children[place].slice(ranks.part(from: start, count: children[place].count)))
            start += children[place].count
            place += 1
        }
        return TreeNode(children: parts)
    }

    // MARK: Changing

    /// Returns the nodes that follow this one if it had to be split.
    mutating func insert(_ leaf: TreeNode, at rank: Int, shape: TreeShape) -> [TreeNode] {
        guard !isLeaf else {
            guard bytes + leaf.bytes > shape.leafBytes else {
                replaceItems(rank..<rank, with: leaf)
                return []
            }
            // The parent joins what is too small. A list that grows at an end thus keeps full leaves.
            var parts = [slice(0..<rank), leaf, slice(rank..<count)].filter { $0.count > 0 }
            self = parts.removeFirst()
            return parts
        }
        let (place, start) = child(at: rank)
        let saved = children[place].savedBytes
        let added = children[place].insert(leaf, at: rank - start, shape: shape)
        guard !added.isEmpty else {
            count += leaf.count
            bytes += leaf.bytes
            savedBytes += children[place].savedBytes - saved
            if rank == 0 { head = leaf.head }
            return []
        }
        defer { addUp() }
        children.insert(contentsOf: added, at: place + 1)
        join(around: place...place + added.count, shape: shape)
        guard children.count > shape.children else { return [] }
        let rest = TreeNode(children: Array(children[(children.count / 2)...]))
        children = Array(children[..<(children.count / 2)])
        return [rest]
    }

    /// Replaces the key's item with that of the leaf, which may be empty, and shows `body` the old one's rest. Returns
    /// false, and does nothing, if a node might have to be split or joined.
    mutating func replace(_ key: ItemKey, with leaf: TreeNode, shape: TreeShape, _ body: (Bytes) -> Void) -> Bool {
        guard !isLeaf else {
            let gap = locate(key, body).offsets
            let length = bytes - gap.count + leaf.bytes
            guard length <= shape.leafBytes, length >= bytes || 8 * length > 3 * shape.leafBytes else { return false }
            replaceItems(count: gap.isEmpty ? 0 : 1, at: gap, with: leaf)
            return true
        }
        let place = place(of: key)
        let before = (count: children[place].count, bytes: children[place].bytes, saved: children[place].savedBytes)
        guard children[place].replace(key, with: leaf, shape: shape, body) else { return false }
        count += children[place].count - before.count
        bytes += children[place].bytes - before.bytes
        savedBytes += children[place].savedBytes - before.saved
        if place == 0 { head = children[0].head }
        return true
    }

    mutating func remove(_ ranks: Range<Int>, shape: TreeShape) {
        guard ranks.count < count else { return self = TreeNode() }
        guard !isLeaf else { return replaceItems(ranks, with: TreeNode()) }
        var (place, start) = child(at: ranks.lowerBound)
        let first = place
        while start < ranks.upperBound {
            let part = ranks.part(from: start, count: children[place].count)
            start += children[place].count
            children[place].remove(part, shape: shape)
            if children[place].count == 0 { children.remove(at: place) } else { place += 1 }
        }
        join(around: first...place, shape: shape)
        addUp()
    }

    /// Compresses the leaves whose last item has one of the ranks. A change expands a leaf again.
    mutating func compress(endingIn ranks: Range<Int>) {
        guard !isLeaf else {
            guard ranks.contains(count - 1), count > 1, savedBytes == 0 else { return }
            let compressed = stored.withUnsafeBytes(LeafCompression.compress)
            savedBytes = max(0, bytes - compressed.count)
            if savedBytes > 0 { stored = compressed }
            return
        }
        var (place, start) = child(at: ranks.lowerBound)
        while start < ranks.upperBound {
            let part = ranks.part(from: start, count: children[place].count)
            savedBytes -= children[place].savedBytes
            children[place].compress(endingIn: part)
            savedBytes += children[place].savedBytes
            start += children[place].count
            place += 1
        }
    }

    /// Joins these children with their neighbours where that leaves room, so that the next change splits none again.
    private mutating func join(around places: ClosedRange<Int>, shape: TreeShape) {
        for place in stride(
            from: min(places.upperBound, children.count - 2),
            through: max(0, places.lowerBound - 1),
            by: -1
        ) {
            let fits =
                children[place].isLeaf
                ? 4 * (children[place].bytes + children[place + 1].bytes) <= 3 * shape.leafBytes
                : 4 * (children[place].children.count + children[place + 1].children.count) <= 3 * shape.children
            guard fits else { continue }
            let next = children.remove(at: place + 1)
            children[place].append(next, shape: shape)
        }
    }

    private mutating func append(_ next: TreeNode, shape: TreeShape) {
        guard !isLeaf else { return replaceItems(count..<count, with: next) }
        let seam = children.count
        children += next.children
        join(around: seam...seam, shape: shape)
        addUp()
    }
}

extension Range<Int> {
    /// Returns the ranks that lie in a child, as that counts them.
    fileprivate func part(from start: Int, count: Int) -> Range<Int> {
        Swift.max(0, lowerBound - start)..<Swift.min(count, upperBound - start)
    }
}
