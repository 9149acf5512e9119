// SPDX-License-Identifier: Apache-2.0

// The usual forms of the basic types, and the other forms that `ByteWriter.put` can be asked for.

/// One byte, such as the tag of a case.
package struct Byte: ByteEncodable {
    let value: UInt8

    package init(_ value: UInt8) { self.value = value }

    package func encode(into writer: inout ByteWriter) { writer.u8(value) }
}

/// A number in eight bytes.
package struct Fixed: ByteEncodable {
    let value: UInt64

    package init(_ value: UInt64) { self.value = value }

    package func encode(into writer: inout ByteWriter) { writer.u64(value) }
}

/// Bytes behind their length. They have no usual form, since each reader must name a bound.
package struct Blob: ByteEncodable {
    let value: [UInt8]

    package init(_ value: [UInt8]) { self.value = value }

    package func encode(into writer: inout ByteWriter) { writer.blob(value) }
}

extension Bool: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.bool(self) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self = try reader.bool() }
}

extension UInt64: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.varint(self) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self = try reader.varint() }
}

extension Int64: ByteCodable {
    /// Zigzag encoding keeps small magnitudes of either sign short.
    package func encode(into writer: inout ByteWriter) { writer.varint(UInt64(bitPattern: (self << 1) ^ (self >> 63))) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let value = try reader.varint()
        self = Int64(bitPattern: value >> 1) ^ -Int64(bitPattern: value & 1)
    }
}

extension Int: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(Int64(self)) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(try Int64(decoding: &reader)) }
}

extension String: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.text(self) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        self = try reader.text(limit: DecodeLimit.text)
    }
}

extension Name: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.text(text) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        self.init(try reader.text(limit: DecodeLimit.text, "name"))
    }
}

extension Term: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.varint(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(try reader.varint()) }
}

extension LogIndex: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.varint(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(try reader.varint()) }
}

extension ShardID: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.u16(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(try reader.u16()) }
}

extension NodeID: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.u64(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(try reader.u64()) }
}

extension RequestID: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(origin, number) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(origin: reader.read(), number: reader.read())
    }
}

extension Optional: ByteEncodable where Wrapped: ByteEncodable {
    package func encode(into writer: inout ByteWriter) {
        writer.bool(self != nil)
        self?.encode(into: &writer)
    }
}

extension Optional: ByteCodable where Wrapped: ByteCodable {
    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        self = try reader.bool() ? Wrapped(decoding: &reader) : nil
    }
}

extension Array: ByteEncodable where Element: ByteEncodable {
    package func encode(into writer: inout ByteWriter) {
        writer.varint(UInt64(count))
        for element in self { element.encode(into: &writer) }
    }
}

extension Array: ByteCodable where Element: ByteCodable {
    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        self = try reader.list(limit: DecodeLimit.entries, "list")
    }
}

extension ByteCodable where Self: RawRepresentable<UInt8> {
    package func encode(into writer: inout ByteWriter) { writer.u8(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let tag = try reader.u8()
        guard let value = Self(rawValue: tag) else { throw .unknownTag(what: "\(Self.self)", value: UInt64(tag)) }
        self = value
    }
}
