// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Bytes that are lent for the length of a call.
package typealias Bytes = UnsafeRawBufferPointer

/// A walk over packed items, each of which stands behind its length as a varint.
struct PackedItems: Sequence, IteratorProtocol {
    private let packed: Bytes
    private(set) var offset = 0

    init(_ packed: Bytes) { self.packed = packed }

    @inline(__always)
    mutating func next() -> Bytes? {
        guard offset < packed.count else { return nil }
        var length = 0
        var shift = 0
        repeat {
            length |= Int(packed[offset] & 0x7f) &<< shift
            shift &+= 7
            offset &+= 1
        } while packed[offset &- 1] >= 0x80
        defer { offset &+= length }
        return Bytes(start: packed.baseAddress.unsafelyUnwrapped + offset, count: length)
    }

    mutating func skip(_ count: Int) { for _ in 0..<count { _ = next() } }
}

extension Bytes {
    /// The first eight bytes as a number, which decides most comparisons.
    @inline(__always)
    var head: UInt64 {
        guard count < 8 else { return UInt64(bigEndian: loadUnaligned(as: UInt64.self)) }
        return reduce(0) { $0 << 8 | UInt64($1) } << (8 * (8 - count))
    }

    @inline(__always)
    func precedes(_ other: Bytes) -> Bool { head == other.head ? lexicographicallyPrecedes(other) : head < other.head }
}

/// What only leaves do.
extension TreeNode {
    init(item: Bytes) {
        var writer = ByteWriter(capacity: item.count + 4)
        writer.varint(UInt64(item.count))
        writer.bytes.append(contentsOf: item)
        self.init(packed: writer.bytes, count: 1)
    }

    /// Returns where the items of these ranks lie in `packed`.
    func offsets(of ranks: Range<Int>) -> Range<Int> {
        guard ranks.lowerBound < count else { return bytes..<bytes }
        return packed.withUnsafeBytes { packed in
            var items = PackedItems(packed)
            items.skip(ranks.lowerBound)
            let start = items.offset
            guard ranks.upperBound < count else { return start..<bytes }
            items.skip(ranks.count)
            return start..<items.offset
        }
    }

    mutating func replaceItems(_ ranks: Range<Int>, with leaf: TreeNode) {
        let gap = offsets(of: ranks)
        let length = bytes - gap.count + leaf.bytes
        var changed = exchange(&packed, with: [])
        // An array would double its room when it grows, and never give any back.
        if (length...length + length / 8 + 32).contains(changed.capacity) {
            changed.replaceSubrange(gap, with: leaf.packed)
        } else {
            let old = exchange(&changed, with: [])
            changed.reserveCapacity(length + length / 16)
            changed += old[..<gap.lowerBound]
            changed += leaf.packed
            changed += old[gap.upperBound...]
        }
        self = TreeNode(packed: changed, count: count - ranks.count + leaf.count)
    }
}
