// SPDX-License-Identifier: Apache-2.0

/// A decoder for the percent-encoding of RFC 3986.
package enum PercentEncoding {
    /// Returns nil when an escape is malformed or the result is not UTF-8.
    package static func decode(_ text: some StringProtocol, plusIsBlank: Bool = false) -> String? {
        bytes(text.utf8, plusIsBlank: plusIsBlank).flatMap { String(validating: $0, as: UTF8.self) }
    }

    /// Does the same for a form's value. That may have megabytes, for which other modules' generic calls are too slow.
    package static func decode(form text: ArraySlice<UInt8>) -> String? {
        bytes(text, plusIsBlank: true).flatMap { String(validating: $0, as: UTF8.self) }
    }

    /// Does what `bytes` does for a part of a path, which every request has.
    package static func bytes(inPath text: UnsafeBufferPointer<UInt8>) -> [UInt8]? {
        text.contains(UInt8(ascii: "%")) ? bytes(text) : Array(text)
    }

    /// Returns nil when an escape is malformed.
    package static func bytes(_ text: some Collection<UInt8>, plusIsBlank: Bool = false) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var iterator = text.makeIterator()
        while let byte = iterator.next() {
            if byte == UInt8(ascii: "%") {
                guard let high = iterator.next().flatMap(digit), let low = iterator.next().flatMap(digit) else {
                    return nil
                }
                bytes.append(high << 4 | low)
            } else {
                bytes.append(plusIsBlank && byte == UInt8(ascii: "+") ? 0x20 : byte)
            }
        }
        return bytes
    }

    private static func digit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case 0x30...0x39: byte - 0x30
        case 0x41...0x46: byte - 0x41 + 10
        case 0x61...0x66: byte - 0x61 + 10
        default: nil
        }
    }
}
