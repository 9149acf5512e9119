// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The name of a rack, a room or a cloud's zone, whose nodes may fail together.
package struct Zone: ByteCodable, Sendable, Comparable, CustomStringConvertible {
    package static let maxBytes: Int = 63

    package let description: String

    /// Takes what Kubernetes takes as the value of a label: letters and digits, with `.`, `_` and `-` between them.
    package init?(_ text: String) {
        func isAlphanumeric(_ byte: UInt8) -> Bool {
            (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 0x20)
        }
        let bytes = Array(text.utf8)
        guard (1...Self.maxBytes).contains(bytes.count), isAlphanumeric(bytes[0]),
            isAlphanumeric(bytes[bytes.count - 1]),
            bytes.allSatisfy({ isAlphanumeric($0) || "._-".utf8.contains($0) })
        else { return nil }
        description = text
    }

    package static func < (one: Zone, other: Zone) -> Bool { Name(one.description) < Name(other.description) }

    package func encode(into writer: inout ByteWriter) { writer.text(description) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        guard let zone = Zone(try reader.text(limit: Self.maxBytes, "zone")) else { throw .invalidValue(what: "zone") }
        self = zone
    }
}

extension FieldCoder {
    /// The byte of a flag also says whether a zone follows, so a record without one has the bytes of feature level 3.
    mutating func flag(_ isSet: inout Bool, andZone zone: inout Zone?) throws(DecodingError) {
        let zoneBit: UInt8 = 0x10
        var bits: UInt8 = (isSet ? 1 : 0) | (zone == nil ? 0 : zoneBit)
        try byte(&bits)
        try require(bits & ~zoneBit <= 1, "flag")
        isSet = bits & 1 == 1
        if bits & zoneBit != 0 { try field(&zone) }
    }
}
