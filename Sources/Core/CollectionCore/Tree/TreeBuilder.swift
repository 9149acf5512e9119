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

    /// An item that is not kept is copied too, which costs less than a branch that the processor cannot predict.
    @inline(__always)
    mutating func append(_ item: Bytes, if isKept: Bool = true) {
        if length + item.count + 2 > leaf.count {
            guard isKept else { return }
            endLeaf()
            guard item.count + 2 <= leaf.count else { return leaves.append(TreeNode(item: item)) }
        }
        var end = length
        // The length of an item that fits is a varint of one or two bytes.
        if item.count >= 0x80 {
            leaf[end] = UInt8(truncatingIfNeeded: item.count) | 0x80
            end += 1
        }
        leaf[end] = UInt8(item.count >= 0x80 ? item.count >> 7 : item.count)
        UnsafeMutableRawBufferPointer(rebasing: leaf[(end + 1)...]).copyMemory(from: item)
        let kept = isKept ? 1 : 0
        length &+= kept &* (end + 1 + item.count - length)
        count &+= kept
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
