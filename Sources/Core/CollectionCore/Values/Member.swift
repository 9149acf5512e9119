// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A field with its value, a set's member, a member with its `Score`, a list's element, or a `StreamID` with its
/// fields. The members of sets and lists have only a name.
package struct Member: Sendable, Equatable {
    package var name: [UInt8]
    package var value: [UInt8]

    package init(name: [UInt8], value: [UInt8] = []) {
        self.name = name
        self.value = value
    }
}

/// The form of a member as an item of a tree. Items sort by their bytes.
enum Layout: UInt8, ByteCodable, Sendable {
    /// The name's hash, its length, the name and the value.
    case hashed = 1
    /// The score and the name.
    case scored = 2
    /// The name alone.
    case plain = 3
    /// The id and the fields.
    case timed = 4

    func item(name: [UInt8], value: [UInt8] = []) -> [UInt8] { withItem(name: name, value: value) { Array($0) } }

    /// Lends the item, so that a search allocates nothing.
    @inline(__always)
    func withItem<Result>(name: [UInt8], value: [UInt8] = [], _ body: (Bytes) -> Result) -> Result {
        withUnsafeTemporaryAllocation(byteCount: 18 + name.count + value.count, alignment: 1) { item in
            var end = 0
            func append(_ bytes: Bytes) {
                UnsafeMutableRawBufferPointer(rebasing: item[end...]).copyMemory(from: bytes)
                end += bytes.count
            }
            if self == .hashed {
                item.storeBytes(of: name.withUnsafeBytes(StableHash.bytes).bigEndian, as: UInt64.self)
                end = 8
                var length = name.count
                repeat {
                    item[end] = UInt8(length & 0x7f) | (length < 0x80 ? 0 : 0x80)
                    end += 1
                    length >>= 7
                } while length > 0
            }
            if self == .scored { value.withUnsafeBytes(append) }
            name.withUnsafeBytes(append)
            if self != .scored { value.withUnsafeBytes(append) }
            return body(Bytes(rebasing: item[..<end]))
        }
    }

    @inline(__always)
    func split(_ item: Bytes) -> (name: Bytes, value: Bytes) {
        switch self {
        case .scored: return (Bytes(rebasing: item[8...]), Bytes(rebasing: item[..<8]))
        case .plain: return (item, Bytes(start: nil, count: 0))
        case .timed: return (Bytes(rebasing: item[..<16]), Bytes(rebasing: item[16...]))
        case .hashed:
            var rest = PackedItems(Bytes(rebasing: item[8...]))
            guard let name = rest.next() else { invariantFailure("an item has no name") }
            return (name, Bytes(rebasing: item[(8 + rest.offset)...]))
        }
    }

    /// Whether an item that came from elsewhere can be split.
    func isValid(_ item: Bytes) -> Bool {
        switch self {
        case .scored: return item.count >= 8
        case .plain: return true
        case .timed: return item.count >= 16
        case .hashed:
            guard let last = item.dropFirst(8).prefix(4).firstIndex(where: { $0 < 0x80 }) else { return false }
            return item[8...last].reversed().reduce(0) { $0 << 7 | Int($1 & 0x7f) } < item.count - last
        }
    }
}

/// Members in the order of an answer. They share the nodes of their collection, however many they are.
package struct Members: Sendable, Equatable {
    let layout: Layout
    var items = ItemTree()
    var isReversed = false

    package static var empty: Members { Members(layout: .plain) }

    package var count: Int { items.count }
    package var bytes: Int { items.bytes }

    @inline(__always)
    package func forEach(_ body: (_ name: Bytes, _ value: Bytes) -> Void) {
        items.forEach(reversed: isReversed) { item in
            let (name, value) = layout.split(item)
            body(name, value)
        }
    }

    package var all: [Member] {
        var all: [Member] = []
        forEach { all.append(Member(name: Array($0), value: Array($1))) }
        return all
    }

    /// Removes and returns the first members. They have at most so many bytes, unless it is a single one.
    package mutating func takeFirst(_ most: Int, maxBytes: Int) -> Members {
        var taken = min(most, count)
        var first = self
        while true {
            first.items = items[isReversed ? count - taken..<count : 0..<taken]
            if taken <= 1 || first.bytes <= maxBytes { break }
            taken /= 2
        }
        items = items[isReversed ? 0..<count - taken : taken..<count]
        return first
    }

    /// Undoes `takeFirst`.
    package mutating func append(_ later: Members) { items.insert(contentsOf: later.items, at: isReversed ? 0 : count) }
}

extension Members: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(layout, items, isReversed) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(layout: reader.read(), items: reader.read(), isReversed: reader.read())
        try reader.require(isValid, "member")
    }

    var isValid: Bool {
        var isValid = true
        items.forEach { isValid = isValid && layout.isValid($0) }
        return isValid
    }
}

extension UInt64 {
    var bigEndianBytes: [UInt8] { withUnsafeBytes(of: bigEndian) { Array($0) } }
}
