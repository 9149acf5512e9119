// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

extension ExpiryCondition: ByteCodable {}
extension CacheRefusal: ByteCodable {}

extension CacheOperation: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .set(let value, let expiry, let condition, let wantsOld):
            writer.put(Byte(1), Blob(value), expiry, condition, wantsOld)
        case .remove(let condition, let wantsOld): writer.put(Byte(2), condition, wantsOld)
        case .expire(let expiry, let condition, let wantsValue): writer.put(Byte(3), expiry, condition, wantsValue)
        case .add(let addend): writer.put(Byte(4), Fixed(UInt64(bitPattern: addend)))
        case .addDecimal(let addend): writer.put(Byte(5), Blob(addend))
        case .append(let suffix): writer.put(Byte(6), Blob(suffix))
        case .setRange(let offset, let bytes): writer.put(Byte(7), offset, Blob(bytes))
        case .bitField(let steps): writer.put(Byte(8), steps)
        case .collection(let operation): writer.put(Byte(9), operation)
        case .setCollection(let value, let expiry): writer.put(Byte(10), value, expiry)
        case .raise(let marks): writer.put(Byte(11), marks)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1:
            self = try .set(
                value: reader.cacheValue(),
                expiry: reader.read(),
                condition: reader.read(),
                wantsOld: reader.read()
            )
        case 2: self = try .remove(condition: reader.read(), wantsOld: reader.read())
        case 3: self = try .expire(reader.read(), condition: reader.read(), wantsValue: reader.read())
        case 4: self = try .add(Int64(bitPattern: reader.u64()))
        case 5: self = try .addDecimal(reader.cacheValue())
        case 6: self = try .append(reader.cacheValue())
        case 7: self = try .setRange(offset: reader.read(), reader.cacheValue())
        case 8: self = try .bitField(reader.list(limit: BitField.maxSteps, "bit fields"))
        case 9: self = try .collection(reader.read())
        case 10: self = try .setCollection(reader.read(), expiry: reader.read())
        case 11: self = try .raise(reader.list(limit: HyperLogLog.registerCount, "registers"))
        case let tag: throw .unknownTag(what: "cache operation", value: UInt64(tag))
        }
    }
}

extension ExpiryChange: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .keep: writer.u8(0)
        case .never: writer.u8(1)
        case .after(let milliseconds): writer.put(Byte(2), Fixed(UInt64(bitPattern: milliseconds)))
        case .at(let date): writer.put(Byte(3), Fixed(UInt64(bitPattern: date)))
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 0: self = .keep
        case 1: self = .never
        case 2: self = try .after(Int64(bitPattern: reader.u64()))
        case 3: self = try .at(Int64(bitPattern: reader.u64()))
        case let tag: throw .unknownTag(what: "expiry", value: UInt64(tag))
        }
    }
}

extension CacheCondition: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .always: writer.u8(0)
        case .absent: writer.u8(1)
        case .present: writer.u8(2)
        case .equals(let value): writer.put(Byte(3), Blob(value))
        case .differs(let value): writer.put(Byte(4), Blob(value))
        case .version(let version): writer.put(Byte(5), version)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 0: self = .always
        case 1: self = .absent
        case 2: self = .present
        case 3: self = try .equals(reader.cacheValue())
        case 4: self = try .differs(reader.cacheValue())
        case 5: self = try .version(reader.read())
        case let tag: throw .unknownTag(what: "condition", value: UInt64(tag))
        }
    }
}

extension CacheAnswer: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .done: writer.u8(0)
        case .notDone: writer.u8(1)
        case .count(let count): writer.put(Byte(2), Fixed(UInt64(bitPattern: count)))
        case .value(let value, let wasApplied): writer.put(Byte(3), value.map(Blob.init), wasApplied)
        case .number(let text): writer.put(Byte(4), Blob(text))
        case .refused(let refusal): writer.put(Byte(5), refusal)
        case .numbers(let numbers): writer.put(Byte(6), numbers)
        case .collection(let answer, let isChange): writer.put(Byte(7), answer, isChange)
        case .stub(let stub): writer.put(Byte(8), stub)
        case .fenceUnknown(let losses): writer.put(Byte(9), losses)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 0: self = .done
        case 1: self = .notDone
        case 2: self = try .count(Int64(bitPattern: reader.u64()))
        case 3: self = try .value(reader.optionalCacheValue(), wasApplied: reader.read())
        case 4: self = try .number(reader.cacheValue())
        case 5: self = try .refused(reader.read())
        case 6: self = try .numbers(reader.read())
        case 7: self = try .collection(reader.read(), isChange: reader.read())
        case 8: self = try .stub(reader.read())
        case 9: self = try .fenceUnknown(losses: reader.read())
        case let tag: throw .unknownTag(what: "cache answer", value: UInt64(tag))
        }
    }
}

extension CacheOutcome: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(answer, version) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        answer = try reader.read()
        version = try reader.read()
    }
}

extension CacheKey: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.blob(bytes) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        // Only a mark excuses the additional bytes, so a length beyond the input meets the released bound.
        let limit = reader.remaining > CacheLimits.keyBytes ? CacheLimits.storedKeyBytes : CacheLimits.keyBytes
        self.init(try reader.blob(limit: limit, "key"))
        if isTooLong { throw .limitExceeded(what: "key") }
    }
}

extension ByteReader {
    /// Reads the operations of a write that come before its last one, or their outcomes.
    mutating func earlier<Element: ByteCodable>() throws(DecodingError) -> [Element] {
        try list(limit: CacheWrite.maxOperations - 1, "earlier operations")
    }

    /// A lock's token stands for one operation alone.
    mutating func token(after earlier: [CacheOperation]) throws(DecodingError) -> UInt64 {
        let token = try varint()
        guard token == 0 || earlier.isEmpty else { throw .invalidValue(what: "token of several operations") }
        return token
    }

    mutating func cacheValue() throws(DecodingError) -> [UInt8] { try blob(limit: CacheLimits.valueBytes, "value") }

    mutating func optionalCacheValue() throws(DecodingError) -> [UInt8]? { try bool() ? try cacheValue() : nil }
}
