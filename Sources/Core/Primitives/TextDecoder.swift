// SPDX-License-Identifier: Apache-2.0

/// Makes UTF-8 of text as people's editors and shells save it, part by part, so that a file may be larger than memory.
///
/// UTF-16 and UTF-32 are known by their byte-order mark; UTF-16 without one by the zeros beside its first letters. All
/// else is passed on as it is, without the mark of UTF-8.
package struct TextDecoder: Sendable {
    private enum Form: Equatable {
        case bytes
        case units(width: Int, isBigEndian: Bool)
    }

    private static let marks: [(bytes: [UInt8], form: Form)] = [
        ([0xef, 0xbb, 0xbf], .bytes),
        // Before UTF-16, whose mark it begins with.
        ([0xff, 0xfe, 0, 0], .units(width: 4, isBigEndian: false)),
        ([0, 0, 0xfe, 0xff], .units(width: 4, isBigEndian: true)),
        ([0xff, 0xfe], .units(width: 2, isBigEndian: false)),
        ([0xfe, 0xff], .units(width: 2, isBigEndian: true)),
    ]

    /// Nil until enough has come to tell.
    private var form: Form?
    /// What does not make a character yet.
    private var rest: [UInt8] = []

    package init() {}

    /// Appends what `part` completes.
    ///
    /// - Throws: when the text is not what its beginning says; what stands before that place has been appended.
    package mutating func decode(
        _ part: some Sequence<UInt8>,
        isLast: Bool,
        into text: inout [UInt8]
    ) throws(BrokenText) {
        rest.append(contentsOf: part)
        if form == nil {
            guard let (found, mark) = Self.detect(rest, isLast: isLast) else { return }
            form = found
            rest.removeFirst(mark)
        }
        guard case .units(let width, let isBigEndian) = form else {
            text.append(contentsOf: rest)
            return rest.removeAll(keepingCapacity: true)
        }
        var index = 0
        defer { rest.removeFirst(index) }
        func unit(_ start: Int) -> UInt32 {
            let unit = rest[start..<start + width]
            return isBigEndian
                ? unit.reduce(0) { $0 << 8 | UInt32($1) } : unit.reversed().reduce(0) { $0 << 8 | UInt32($1) }
        }
        while index + width <= rest.count {
            var code = unit(index)
            var length = width
            if width == 2, (0xd800..<0xdc00).contains(code) {
                guard index + 4 <= rest.count else { break }
                let low = unit(index + 2)
                if (0xdc00..<0xe000).contains(low) { code = 0x10000 + (code - 0xd800) << 10 + (low - 0xdc00) }
                length = 4
            }
            guard let scalar = Unicode.Scalar(code) else { throw BrokenText(bits: width * 8) }
            text.append(contentsOf: UTF8.encode(scalar) ?? UTF8.encodedReplacementCharacter)
            index += length
        }
        if isLast, index < rest.count { throw BrokenText(bits: width * 8) }
    }

    /// The whole of a text.
    package static func utf8(_ bytes: some Sequence<UInt8>) throws(BrokenText) -> [UInt8] {
        var decoder = TextDecoder()
        var text: [UInt8] = []
        try decoder.decode(bytes, isLast: true, into: &text)
        return text
    }

    private static func detect(_ start: [UInt8], isLast: Bool) -> (Form, markLength: Int)? {
        for (mark, form) in marks {
            if start.starts(with: mark) { return (form, mark.count) }
            if !isLast, mark.starts(with: start) { return nil }
        }
        // Four letters are enough, as for JSON (RFC 4627, section 3); fewer if there are no more.
        let first = start.prefix(8)
        for isBigEndian in [false, true]
        where first.indices.allSatisfy({ $0.isMultiple(of: 2) == isBigEndian ? first[$0] == 0 : isPlain(first[$0]) }) {
            if first.count == 8 || (isLast && first.count >= 4) {
                return (.units(width: 2, isBigEndian: isBigEndian), 0)
            }
            if !isLast { return nil }
        }
        return (.bytes, 0)
    }

    /// What text begins with, as opposed to small numbers.
    private static func isPlain(_ byte: UInt8) -> Bool { byte >= 0x20 || [0x09, 0x0a, 0x0d].contains(byte) }
}

/// A text that begins as UTF-16 or UTF-32 and goes on as something else.
package struct BrokenText: Error, Equatable, CustomStringConvertible {
    package let bits: Int

    package var description: String { "it begins as UTF-\(bits) but continues in another encoding" }
}
