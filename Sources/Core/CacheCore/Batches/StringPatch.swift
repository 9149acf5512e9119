// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The parts in which a long string differs from an earlier one.
struct StringPatch: Sendable, Equatable {
    private struct Part: Sendable, Equatable {
        let offset: Int
        let bytes: [UInt8]
    }

    /// A shorter string is logged whole.
    static let shortestValue = 1_024
    /// The strings are compared in words of this type.
    private typealias Word = UInt64
    private static let partBytes = 8

    /// The new string is the old one, cut to this length or filled up with zeros, with the parts written over it.
    private let length: Int
    private var parts: [Part] = []

    /// Returns nil if the patch would not be much shorter than the new string.
    init?(from old: [UInt8], to new: [UInt8]) {
        length = new.count
        var room = new.count / 2
        var offset = 0
        while offset < new.count {
            let start = Self.skip(same: true, from: offset, before: new.count, old, new)
            offset = Self.skip(same: false, from: start, before: min(new.count, start + room + 1), old, new)
            guard start < offset else { break }
            room -= offset - start + Self.partBytes
            guard room >= 0 else { return nil }
            parts.append(Part(offset: start, bytes: Array(new[start..<offset])))
        }
    }

    /// Returns the end of the words from `start` on that are the same in both strings, or of those that differ.
    private static func skip(same: Bool, from start: Int, before end: Int, _ old: [UInt8], _ new: [UInt8]) -> Int {
        old.withUnsafeBytes { old in
            new.withUnsafeBytes { new in
                var offset = start
                while offset < end, (word(of: old, at: offset) == word(of: new, at: offset)) == same {
                    offset += MemoryLayout<Word>.size
                }
                return min(offset, new.count)
            }
        }
    }

    /// What lies behind the end counts as zeros.
    @inline(__always) private static func word(of bytes: UnsafeRawBufferPointer, at offset: Int) -> Word {
        guard offset + MemoryLayout<Word>.size > bytes.count else {
            return Word(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: Word.self))
        }
        return bytes.dropFirst(offset).reversed().reduce(0) { $0 << 8 | Word($1) }
    }

    var bytes: Int { parts.reduce(0) { $0 + $1.bytes.count + Self.partBytes } }

    func applied(to old: [UInt8]) -> [UInt8] {
        var value: [UInt8] = []
        value.reserveCapacity(length)
        value += old.prefix(length)
        value += repeatElement(0, count: length - value.count)
        for part in parts { value.replaceSubrange(part.offset..<part.offset + part.bytes.count, with: part.bytes) }
        return value
    }
}

extension StringPatch: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(UInt64(length), UInt64(parts.count))
        for part in parts { writer.put(UInt64(part.offset), Blob(part.bytes)) }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        let length = try reader.count(limit: CacheLimits.valueBytes, "length of a value")
        self.length = length
        parts = try reader.list(limit: reader.remaining, "parts") { reader throws(DecodingError) in
            let offset = try reader.count(limit: length, "offset")
            return try Part(offset: offset, bytes: reader.blob(limit: length - offset, "part"))
        }
    }
}
