// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A tree that is filled from left to right, a whole leaf at a time.
struct TreeBuilder {
    private var tree = ItemTree()
    private var leaf = ByteWriter(capacity: 0)
    private var count = 0

    mutating func append(_ item: Bytes) {
        if leaf.count + item.count + 2 > TreeShape().leafBytes { endLeaf() }
        leaf.varint(UInt64(item.count))
        leaf.bytes.append(contentsOf: item)
        count += 1
    }

    mutating func finish() -> ItemTree {
        endLeaf()
        return tree
    }

    private mutating func endLeaf() {
        guard count > 0 else { return }
        // The copy has no spare room.
        tree.insert(TreeNode(packed: leaf.bytes.withUnsafeBytes { Array($0) }, count: count), at: tree.count)
        leaf.bytes.removeAll(keepingCapacity: true)
        count = 0
    }
}

extension ItemTree {
    func filter(_ isKept: (Bytes) -> Bool) -> ItemTree {
        var builder = TreeBuilder()
        forEach { if isKept($0) { builder.append($0) } }
        return builder.finish()
    }

    /// Combines two sorted trees in one pass.
    func merged(with other: ItemTree, as kind: Combination.Kind) -> ItemTree {
        var packed: [UInt8] = []
        packed.reserveCapacity(other.bytes)
        _ = other.root.visitLeaves(reversed: false) {
            packed += $0
            return true
        }
        return packed.withUnsafeBytes { packed in
            var builder = TreeBuilder()
            var others = PackedItems(packed)
            var next = others.next()
            func pass(before item: Bytes?) {
                while let earlier = next, item.map(earlier.precedes) ?? true {
                    if kind == .union { builder.append(earlier) }
                    next = others.next()
                }
            }
            forEach { item in
                pass(before: item)
                let isShared = next.map { !item.precedes($0) } ?? false
                if isShared { next = others.next() }
                if kind == .union || isShared == (kind == .intersection) { builder.append(item) }
            }
            pass(before: nil)
            return builder.finish()
        }
    }
}
