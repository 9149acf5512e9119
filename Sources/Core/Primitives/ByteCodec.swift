// SPDX-License-Identifier: Apache-2.0

/// Why bytes could not be decoded. A peer's or disk's fault, never a trap.
package enum DecodingError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The bytes end before the value does.
    case truncated
    /// A length or count is above its limit.
    case limitExceeded(what: String)
    /// A tag or value that this version does not know.
    case unknownTag(what: String, value: UInt64)
    /// In another format than the one that this version reads.
    case otherVersion(what: String, found: UInt8, known: UInt8)
    /// Text that is not UTF-8.
    case invalidText
    /// Bytes follow the end of the value.
    case trailingBytes
    /// A value outside what its field allows.
    case invalidValue(what: String)
    /// A `ByteSource` cannot deliver the bytes.
    case unreadable(reason: String)

    package var description: String {
        switch self {
        case .truncated: "the bytes end too early"
        case .limitExceeded(let what): "\(what) is above its limit"
        case .unknownTag(let what, let value): "\(what) has the unknown tag \(value)"
        case .otherVersion(let what, let found, let known): "\(what) has format \(found) instead of \(known)"
        case .invalidText: "a text is not UTF-8"
        case .trailingBytes: "bytes follow the end"
        case .invalidValue(let what): "\(what) is not valid"
        case .unreadable(let reason): reason
        }
    }

    /// Who wrote what cannot be read, and what an operator does about it.
    package var remedy: String {
        switch self {
        case .otherVersion(_, let found, let known) where found < known:
            "it was written by an earlier version, in a format that this one does not read: start that version again"
        case .otherVersion, .unknownTag:
            "it was written by a newer version: upgrade this node"
        case .truncated, .limitExceeded, .invalidText, .trailingBytes, .invalidValue:
            "it is damaged, or was written by a newer version: upgrade this node"
        case .unreadable: "check the disk"
        }
    }
}

/// The receiver of a stream's pieces.
package final class ByteSink: Sendable {
    package let take: @Sendable ([UInt8]) -> Void

    package init(_ take: @escaping @Sendable ([UInt8]) -> Void) { self.take = take }
}

/// Bytes that are read piece by piece, so that they are never in memory as a whole.
package final class ByteSource: Sendable {
    package let count: Int
    /// Returns one byte or more, from the offset on.
    package let piece: @Sendable (_ offset: Int) throws(DecodingError) -> [UInt8]

    package init(count: Int, piece: @escaping @Sendable (Int) throws(DecodingError) -> [UInt8]) {
        self.count = count
        self.piece = piece
    }
}

/// Appends fixed-width little-endian numbers, LEB128 varints and length-prefixed bytes to an array.
package struct ByteWriter: Sendable {
    package var bytes: [UInt8]
    private var sink: ByteSink?

    package init(capacity: Int = 0) {
        bytes = []
        if capacity > 0 { bytes.reserveCapacity(capacity) }
    }

    /// Hands what `body` writes to the sink in pieces, so that it is never in memory as a whole.
    package static func stream(to sink: ByteSink, _ body: (inout ByteWriter) -> Void) {
        var writer = ByteWriter(capacity: 4_096)
        writer.sink = sink
        body(&writer)
        sink.take(writer.bytes)
    }

    /// Marks a place at which a piece of a stream may end. It must not lie within a frame.
    package mutating func spill() {
        guard bytes.count >= 64 << 10, let sink else { return }
        sink.take(bytes)
        bytes.removeAll(keepingCapacity: true)
    }

    package var count: Int { bytes.count }

    package mutating func u8(_ value: UInt8) { bytes.append(value) }

    package mutating func bool(_ value: Bool) { bytes.append(value ? 1 : 0) }

    package mutating func u16(_ value: UInt16) { fixed(value) }

    package mutating func u32(_ value: UInt32) { fixed(value) }

    package mutating func u64(_ value: UInt64) { fixed(value) }

    private mutating func fixed<Value: FixedWidthInteger>(_ value: Value) {
        append(MemoryLayout<Value>.size) { free in
            UnsafeMutableRawBufferPointer(free).storeBytes(of: value.littleEndian, as: Value.self)
        }
    }

    /// LEB128: seven bits a byte, low bits first.
    package mutating func varint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(truncatingIfNeeded: rest))
    }

    /// A varint length, then the bytes.
    package mutating func blob(_ value: [UInt8]) {
        value.withUnsafeBufferPointer { blob($0) }
    }

    /// A varint length, then the UTF-8 bytes.
    package mutating func text(_ value: String) {
        var value = value
        value.withUTF8 { blob($0) }
    }

    private mutating func blob(_ value: UnsafeBufferPointer<UInt8>) {
        varint(UInt64(value.count))
        copy(value)
    }

    private mutating func copy(_ value: UnsafeBufferPointer<UInt8>) {
        append(value.count) { free in _ = free.initialize(fromContentsOf: value) }
    }

    /// Looks for room once, and not for each byte. - Parameter body: fills it.
    @inline(__always)
    private mutating func append(_ count: Int, _ body: (UnsafeMutableBufferPointer<UInt8>) -> Void) {
        bytes.append(addingCapacity: count) { room in
            room.withUnsafeMutableBufferPointer { free, filled in
                body(free)
                filled = count
            }
        }
    }

    package mutating func raw(_ value: some Sequence<UInt8>) { bytes.append(contentsOf: value) }

    /// Copies `source[start ..< end]`.
    package mutating func raw(_ source: [UInt8], from start: Int, to end: Int) {
        source.withUnsafeBufferPointer { copy(UnsafeBufferPointer(rebasing: $0[start..<end])) }
    }

    /// A varint length, then what `body` writes: in place, and moved up when the length takes more than one byte.
    package mutating func frame(_ body: (inout ByteWriter) -> Void) {
        let start = bytes.count
        bytes.append(0)
        body(&self)
        let length = bytes.count - start - 1
        guard length >= 0x80 else {
            bytes[start] = UInt8(length)
            return
        }
        var prefix = ByteWriter(capacity: 10)
        prefix.varint(UInt64(length))
        for _ in 1..<prefix.count { bytes.append(0) }
        bytes.withUnsafeMutableBytes { bytes in
            let first = bytes.baseAddress! + start
            (first + prefix.count).copyMemory(from: first + 1, byteCount: length)
            prefix.bytes.withUnsafeBytes { first.copyMemory(from: $0.baseAddress!, byteCount: prefix.count) }
        }
    }

    /// Overwrites four bytes written earlier, for a length or checksum known only later.
    package mutating func patch32(_ value: UInt32, at offset: Int) {
        for position in 0..<4 { bytes[offset + position] = UInt8(truncatingIfNeeded: value >> (8 * UInt32(position))) }
    }
}

/// Reads what `ByteWriter` wrote, checking every bound. Works on a slice of an array without copying it.
package struct ByteReader: Sendable {
    package private(set) var bytes: [UInt8]
    package private(set) var offset: Int
    private var end: Int
    /// The source, and the number of its bytes that have not been fetched.
    private var source: ByteSource?
    private var unfetched = 0

    package init(_ bytes: [UInt8]) { self.init(bytes, from: 0, to: bytes.count) }

    /// Reads `bytes[start ..< end]`.
    package init(_ bytes: [UInt8], from start: Int, to end: Int) {
        invariant(start >= 0 && start <= end && end <= bytes.count, "reader range outside its bytes")
        self.bytes = bytes
        self.offset = start
        self.end = end
    }

    package init(_ source: ByteSource) {
        self.init([])
        self.source = source
        unfetched = source.count
    }

    package var remaining: Int { end - offset + unfetched }

    package var isAtEnd: Bool { remaining == 0 }

    @inline(__always) private mutating func need(_ length: Int) throws(DecodingError) {
        if end - offset < length { try fetch(length) }
    }

    @inline(never) private mutating func fetch(_ length: Int) throws(DecodingError) {
        guard let source, length <= remaining else { throw .truncated }
        while end - offset < length {
            let piece = try source.piece(source.count - unfetched)
            invariant((1...unfetched).contains(piece.count), "a source has delivered a piece that it does not have")
            bytes += piece
            end += piece.count
            unfetched -= piece.count
        }
    }

    /// Lets the reader of a source forget what it has read, which moves all offsets. It mirrors `ByteWriter.spill`.
    /// - Parameter kept: The number of bytes before the offset that are still needed.
    @inline(__always) package mutating func release(keeping kept: Int = 0) {
        guard source != nil, case let count = offset - kept, count >= max(1, end / 2) else { return }
        bytes.removeFirst(count)
        offset -= count
        end -= count
    }

    package mutating func u8() throws(DecodingError) -> UInt8 {
        try need(1)
        defer { offset += 1 }
        return byte(offset)
    }

    /// `end` lies within the array, so a byte before it is there.
    private func byte(_ position: Int) -> UInt8 { bytes.withUnsafeBufferPointer { $0[position] } }

    /// The byte that a format begins with.
    package mutating func version(_ known: UInt8, _ what: String) throws(DecodingError) {
        let found = try u8()
        guard found == known else { throw .otherVersion(what: what, found: found, known: known) }
    }

    package mutating func bool() throws(DecodingError) -> Bool {
        switch try u8() {
        case 0: return false
        case 1: return true
        default: throw .invalidValue(what: "bool")
        }
    }

    package mutating func u16() throws(DecodingError) -> UInt16 { try fixed() }

    package mutating func u32() throws(DecodingError) -> UInt32 { try fixed() }

    package mutating func u64() throws(DecodingError) -> UInt64 { try fixed() }

    private mutating func fixed<Value: FixedWidthInteger>() throws(DecodingError) -> Value {
        try need(MemoryLayout<Value>.size)
        defer { offset += MemoryLayout<Value>.size }
        return bytes.withUnsafeBytes { Value(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: Value.self)) }
    }

    package mutating func varint() throws(DecodingError) -> UInt64 {
        if offset < end {
            let first = byte(offset)
            if first < 0x80 {
                offset += 1
                return UInt64(first)
            }
        }
        return try longVarint()
    }

    @inline(never) private mutating func longVarint() throws(DecodingError) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            try need(1)
            let byte = byte(offset)
            offset += 1
            guard shift < 63 || byte <= 1 else { throw .invalidValue(what: "varint") }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
            shift += 7
        }
    }

    /// A varint that must not exceed `limit`, as an `Int`.
    package mutating func count(limit: Int, _ what: String) throws(DecodingError) -> Int {
        let value = try varint()
        guard value <= UInt64(limit) else { throw .limitExceeded(what: what) }
        return Int(value)
    }

    package mutating func raw(_ length: Int) throws(DecodingError) -> [UInt8] {
        guard length >= 0 else { throw .truncated }
        try need(length)
        defer { offset += length }
        return copy(offset..<offset + length)
    }

    /// The range must lie within what has been read or made sure of.
    @inline(__always) package func copy(_ range: Range<Int>) -> [UInt8] {
        range.isEmpty ? [] : bytes.withUnsafeBufferPointer { Array(UnsafeBufferPointer(rebasing: $0[range])) }
    }

    package mutating func skip(_ length: Int) throws(DecodingError) {
        guard length >= 0 else { throw .truncated }
        try need(length)
        offset += length
    }

    /// Skips the next byte if it is this one, and returns whether it was.
    package mutating func skip(byte wanted: UInt8) throws(DecodingError) -> Bool {
        guard try u8() != wanted else { return true }
        offset -= 1
        return false
    }

    package mutating func blob(limit: Int = .max, _ what: String = "bytes") throws(DecodingError) -> [UInt8] {
        let length = try varint()
        guard length <= UInt64(limit) else { throw .limitExceeded(what: what) }
        guard length <= UInt64(remaining) else { throw .truncated }
        return try raw(Int(length))
    }

    package mutating func text(limit: Int = .max, _ what: String = "text") throws(DecodingError) -> String {
        let length = try varint()
        guard length <= UInt64(limit) else { throw .limitExceeded(what: what) }
        guard length <= UInt64(remaining) else { throw .truncated }
        let start = offset
        try skip(Int(length))
        guard let text = try? UTF8Span(validating: bytes.span.extracting(start..<offset)) else { throw .invalidText }
        return String(copying: text)
    }

    package func expectEnd() throws(DecodingError) {
        guard isAtEnd else { throw .trailingBytes }
    }
}
