// SPDX-License-Identifier: Apache-2.0

extension UInt8 {
    var isDigit: Bool { (0x30...0x39).contains(self) }

    /// Whether it is a letter, a digit, `-` or `_`.
    var isInName: Bool { (0x61...0x7a).contains(self | 0x20) || isDigit || self == 0x2d || self == 0x5f }
}

extension Unicode.Scalar {
    /// Whether XML 1.0 can carry it, which SQS demands in both protocols.
    var isInXML: Bool {
        value < 0x20 ? self == "\t" || self == "\n" || self == "\r" : value != 0xfffe && value != 0xffff
    }
}

extension String {
    var isXMLText: Bool {
        var text = self
        // Forbidden characters begin with one of these bytes, so most texts need no decoding.
        return text.withUTF8 { $0.allSatisfy { $0 >= 0x20 && $0 != 0xef } } || unicodeScalars.allSatisfy(\.isInXML)
    }

    /// Returns nil for bytes that SQS cannot carry as text.
    init?(xmlText bytes: [UInt8]) {
        guard let text = String(validating: bytes, as: UTF8.self), text.isXMLText else { return nil }
        self = text
    }

    /// As much of a user's text as an error repeats.
    var quoted: String { "'\(String(unicodeScalars.prefix(80)))'" }
}

// These go by bytes, because a separator and a combining mark behind it would be one character.
extension Substring {
    /// Whether it has 1 to 80 letters, digits, `-` and `_`.
    var isPlainName: Bool { (1...80).contains(utf8.count) && utf8.allSatisfy(\.isInName) }

    func cut(at separator: Unicode.Scalar) -> (before: Substring, after: Substring)? {
        utf8.firstIndex(of: UInt8(ascii: separator)).map {
            (Substring(utf8[..<$0]), Substring(utf8[$0...].dropFirst()))
        }
    }

    func parts(limit: Int = .max, between isSeparator: (UInt8) -> Bool) -> [Substring] {
        utf8.split(maxSplits: limit, whereSeparator: isSeparator).map { Substring($0) }
    }
}
