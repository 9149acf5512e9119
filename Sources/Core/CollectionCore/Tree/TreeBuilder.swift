// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A tree that is filled from left to right, a whole leaf at a time.
struct TreeBuilder: ~Copyable {
    private var leaves: [TreeNode] = []
    /// The leaf that is being filled. An array's checks would cost more than the copying of a short item.
    private let leaf = UnsafeMutableRawBufferPointer.allocate(byteCount: Int(TreeShape().leafBytes), alignment: 1)
    private var length = 0
    private var count = 0

    deinit { leaf.deallocate() }

    @inline(__always)
    mutating func append(_ item: Bytes) {
        if length + item.count + 2 > leaf.count { endLeaf() }
        guard item.count + 2 <= leaf.count else { return leaves.append(TreeNode(item: item)) }
        // The length of an item that fits is a varint of one or two bytes.
        if item.count >= 0x80 {
            leaf[length] = UInt8(truncatingIfNeeded: item.count) | 0x80
            length += 1
        }
        leaf[length] = UInt8(item.count >= 0x80 ? item.count >> 7 : item.count)
        UnsafeMutableRawBufferPointer(rebasing: leaf[(length + 1)...]).copyMemory(from: item)
        length += 1 + item.count
        count += 1
    }

    mutating func finish() -> ItemTree {
        endLeaf()
        return ItemTree(leaves: leaves)
    }

    private mutating func endLeaf() {
        guard count > 0 else { return }
        leaves.append(TreeNode(packed: Array(Bytes(rebasing: leaf[..<length])), count: count))
        length = 0
        count = 0
    }
}

extension ItemTree {
    @inline(__always)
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
