// SPDX-License-Identifier: Apache-2.0

/// A record that lists its fields once, for writing and for reading. Writing copies the record and reading fills in a
/// vacant one, so the types on hot paths implement `ByteCodable` themselves.
package protocol FieldList: ByteCodable {
    static var vacant: Self { get }
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError)
}

extension FieldList {
    package func encode(into writer: inout ByteWriter) {
        var copy = self
        do { try copy.fields(&writer) } catch { invariantFailure("a record could not be written: \(error)") }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        self = .vacant
        try fields(&reader)
    }
}

/// Writes the fields that it is shown, or reads them. Only a reader checks bounds.
package protocol FieldCoder {
    /// The field has the usual form of its type.
    mutating func field<Value: ByteCodable>(_ value: inout Value) throws(DecodingError)
    /// The field is a varint from zero to `limit`.
    mutating func number<Value: FixedWidthInteger>(_ value: inout Value, limit: Value) throws(DecodingError)
    mutating func numbers<Value: FixedWidthInteger>(_ list: inout [Value], limit: Value) throws(DecodingError)
    mutating func byte(_ value: inout UInt8) throws(DecodingError)
    mutating func bytes(_ value: inout [UInt8], limit: Int) throws(DecodingError)
    /// The field refers to a record of a slot table, or to none.
    mutating func link(_ value: inout Slot) throws(DecodingError)
    /// What has been read is refused unless it is valid.
    func require(_ isValid: @autoclosure () -> Bool, _ what: String) throws(DecodingError)
}

extension FieldCoder {
    package mutating func number<Value: FixedWidthInteger>(_ value: inout Value) throws(DecodingError) {
        try number(&value, limit: .max)
    }

    /// The field is a count or a stamp, which the cores will add to.
    package mutating func amount(_ value: inout UInt64) throws(DecodingError) {
        try number(&value, limit: DecodeLimit.amount)
    }
}

extension ByteWriter: FieldCoder {
    package mutating func field(_ value: inout some ByteCodable) { put(value) }
    package mutating func number<Value: FixedWidthInteger>(_ value: inout Value, limit: Value) { put(UInt64(value)) }
    package mutating func byte(_ value: inout UInt8) { u8(value) }
    package mutating func bytes(_ value: inout [UInt8], limit: Int) { blob(value) }
    package mutating func link(_ value: inout Slot) { slot(value) }
    package func require(_ isValid: @autoclosure () -> Bool, _ what: String) {}

    package mutating func numbers<Value: FixedWidthInteger>(_ list: inout [Value], limit: Value) {
        put(list.map { UInt64($0) })
    }
}

extension ByteReader: FieldCoder {
    package mutating func field(_ value: inout some ByteCodable) throws(DecodingError) { value = try read() }
    package mutating func byte(_ value: inout UInt8) throws(DecodingError) { value = try u8() }
    package mutating func link(_ value: inout Slot) throws(DecodingError) { value = try slot() }

    package mutating func number<Value: FixedWidthInteger>(_ value: inout Value, limit: Value) throws(DecodingError) {
        let number = try varint()
        guard number <= limit else { throw .limitExceeded(what: "number") }
        value = Value(number)
    }

    package mutating func numbers<Value: FixedWidthInteger>(_ list: inout [Value], limit: Value) throws(DecodingError) {
        list = try self.list(limit: DecodeLimit.entries, "list") { reader throws(DecodingError) in
            Value(try reader.count(limit: Int(limit), "number"))
        }
    }

    package mutating func bytes(_ value: inout [UInt8], limit: Int) throws(DecodingError) {
        value = try blob(limit: limit)
    }

    package func require(_ isValid: @autoclosure () -> Bool, _ what: String) throws(DecodingError) {
        guard isValid() else { throw .invalidValue(what: what) }
    }
}
