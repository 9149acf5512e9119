// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Bytes that are lent for the length of a call.
package typealias Bytes = UnsafeRawBufferPointer

/// A walk over packed items, each of which stands behind its length as a varint.
struct PackedItems: Sequence, IteratorProtocol {
    private let packed: Bytes
    private(set) var offset = 0

    @inline(__always)
    init(_ packed: Bytes) { self.packed = packed }

    @inline(__always)
    init(leaf: Bytes) {
        leaf.prefetch()
        packed = leaf
    }

    @inline(__always)
    mutating func next() -> Bytes? { offset < packed.count ? take(takeLength()) : nil }

    @inline(__always)
    mutating func takeLength() -> Int {
        var length = Int(packed[offset])
        offset &+= 1
        if _slowPath(length >= 0x80) {
            length &= 0x7f
            var shift = 7
            repeat {
                length |= Int(packed[offset] & 0x7f) &<< shift
                shift &+= 7
                offset &+= 1
            } while packed[offset &- 1] >= 0x80
        }
        return length
    }

    @inline(__always)
    mutating func take(_ length: Int) -> Bytes {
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
    func precedes(_ other: Bytes) -> Bool {
        guard head == other.head else { return head < other.head }
        let shared = sharedLength(with: other)
        return shared < other.count && (shared == count || self[shared] < other[shared])
    }

    @inline(__always)
    func equals(_ other: Bytes) -> Bool { count == other.count && sharedLength(with: other) == count }

    /// Returns how many bytes both begin with. The standard library would compare them one by one.
    @inline(__always)
    func sharedLength(with other: Bytes) -> Int {
        let end = Swift.min(count, other.count)
        var length = 0
        while length + 8 <= end,
            loadUnaligned(fromByteOffset: length, as: UInt64.self)
                == other.loadUnaligned(fromByteOffset: length, as: UInt64.self)
        {
            length += 8
        }
        while length < end, self[length] == other[length] { length += 1 }
        return length
    }
}

extension Bytes {
    /// Has the processor fetch all cache lines of a leaf at once. A walk would wait for one after the other, since each
    /// item tells where the next begins.
    @inline(__always)
    fileprivate func prefetch() {
        @inline(never) @_optimize(none) func keep(_: UInt8) {}
        keep(stride(from: 0, to: Swift.min(count, Int(TreeShape().leafBytes)), by: 64).reduce(0) { $0 | self[$1] })
    }
}

/// What a sorted tree is searched for.
struct ItemKey {
    let bytes: Bytes
    /// Whether an item may go on behind it. Such a key has eight bytes or more, and at most one item begins with it.
    let isPrefix: Bool

    @inline(__always)
    func matches(_ item: Bytes) -> Bool {
        isPrefix ? item.sharedLength(with: bytes) == bytes.count : item.equals(bytes)
    }
}

/// What only leaves do.
extension TreeNode {
    init(item: Bytes, followedBy rest: [UInt8] = []) {
        var writer = ByteWriter(capacity: item.count + rest.count + 4)
        writer.varint(UInt64(item.count + rest.count))
        writer.bytes.append(contentsOf: item)
        writer.bytes += rest
        self.init(packed: writer.bytes, count: 1)
    }

    /// The items, each behind its length.
    @inline(__always)
    var packed: [UInt8] {
        savedBytes == 0 ? stored : stored.withUnsafeBytes { LeafCompression.expand($0, toBytes: bytes) }
    }

    @inline(__always)
    mutating func expand() { if savedBytes > 0 { self = TreeNode(packed: packed, count: count) } }

    /// Returns the rank and the bytes of the key's item, and shows `body` its rest. Without one, those bytes are empty.
    @inline(__always)
    func locate(_ key: ItemKey, _ body: (Bytes) -> Void) -> (rank: Int, offsets: Range<Int>) {
        packed.withUnsafeBytes { packed in
            let wanted = key.bytes.head
            var items = PackedItems(leaf: packed)
            var start = 0
            var rank = 0
            while let item = items.next() {
                guard item.head < wanted || item.precedes(key.bytes) else {
                    guard key.matches(item) else { break }
                    body(Bytes(rebasing: item[key.bytes.count...]))
                    return (rank, start..<items.offset)
                }
                start = items.offset
                rank &+= 1
            }
            return (rank, start..<start)
        }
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
        expand()
        replaceItems(count: ranks.count, at: offsets(of: ranks), with: leaf)
    }

    mutating func replaceItems(count replaced: Int, at gap: Range<Int>, with leaf: TreeNode) {
        let length = bytes - gap.count + leaf.bytes
        expand()
        var changed = exchange(&stored, with: [])
        // An array would double its room when it grows, and never give any back.
        if (length...length + length / 6 + 32).contains(changed.capacity) {
            changed.replaceSubrange(gap, with: leaf.packed)
        } else {
            let old = exchange(&changed, with: [])
            changed.reserveCapacity(max(length, min(length + length / 8, Int(TreeShape().leafBytes))))
            old.withUnsafeBufferPointer { old in
                changed += UnsafeBufferPointer(rebasing: old[..<gap.lowerBound])
                changed += leaf.packed
                changed += UnsafeBufferPointer(rebasing: old[gap.upperBound...])
            }
        }
        self = TreeNode(packed: changed, count: count - replaced + leaf.count)
    }
}
