// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension TransactionRefusal: ByteCodable {}

extension TransactionRequest: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .hold(let id, let keys, let waits, let reads): writer.put(Byte(1), id, keys, waits, reads)
        case .commit(let id, let steps, let waits): writer.put(Byte(2), id, steps, waits)
        case .prepare(let id, let decider, let steps): writer.put(Byte(3), id, decider, steps)
        case .decide(let id, let others, let steps): writer.put(Byte(4), id, others, steps)
        case .finish(let id, let isCommitted): writer.put(Byte(5), id, isCommitted)
        case .outcome(let id): writer.put(Byte(6), id)
        case .release(let id): writer.put(Byte(7), id)
        case .share(let id, let keys, let waits): writer.put(Byte(8), id, keys, waits)
        case .confirm(let id, let stamp): writer.put(Byte(9), id, stamp)
        case .piece(let id, let piece, let steps, let waits): writer.put(Byte(10), id, piece, steps, waits)
        case .renew(let id): writer.put(Byte(11), id)
        case .lockPrefix(let id, let prefix, let closes): writer.put(Byte(12), id, prefix, closes)
        case .awaitUnlock(let id, let key): writer.put(Byte(13), id, key)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .hold(reader.read(), reader.ascending(\.key), waits: reader.read(), reads: reader.read())
        case 2: self = try .commit(reader.read(), reader.ascending(\.key), waits: reader.read())
        case 3: self = try .prepare(reader.read(), decider: reader.read(), reader.ascending(\.key))
        case 4: self = try .decide(reader.read(), others: reader.perKey(), reader.ascending(\.key))
        case 5: self = try .finish(reader.read(), isCommitted: reader.read())
        case 6: self = try .outcome(reader.read())
        case 7: self = try .release(reader.read())
        case 8: self = try .share(reader.read(), reader.ascending { $0 }, waits: reader.read())
        case 9: self = try .confirm(reader.read(), reader.read())
        case 10: self = try .piece(reader.read(), reader.read(), reader.ascending(\.key), waits: reader.read())
        case 11: self = try .renew(reader.read())
        case 12: self = try .lockPrefix(reader.read(), reader.read(), closes: reader.read())
        case 13: self = try .awaitUnlock(reader.read(), reader.read())
        case let tag: throw .unknownTag(what: "commit request", value: UInt64(tag))
        }
    }
}

extension TransactionAnswer: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .held(let values): writer.put(Byte(1), values)
        case .done(let outcomes): writer.put(Byte(2), outcomes)
        case .conflict(let key): writer.put(Byte(3), key)
        case .crowded: writer.u8(4)
        case .refused(let refusal): writer.put(Byte(5), refusal)
        case .abandoned: writer.u8(6)
        case .committed: writer.u8(7)
        case .ended: writer.u8(8)
        case .shared(let stamp, let values): writer.put(Byte(9), stamp, values)
        case .confirmed: writer.u8(10)
        case .moved(let place): writer.put(Byte(11), place)
        case .locked(let key): writer.put(Byte(12), key)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .held(reader.perKey())
        case 2: self = try .done(reader.perKey())
        case 3: self = try .conflict(reader.read())
        case 4: self = .crowded
        case 5: self = try .refused(reader.read())
        case 6: self = .abandoned
        case 7: self = .committed
        case 8: self = .ended
        case 9: self = try .shared(reader.read(), reader.perKey())
        case 10: self = .confirmed
        case 11: self = try .moved(reader.read())
        case 12: self = try .locked(reader.read())
        case let tag: throw .unknownTag(what: "commit answer", value: UInt64(tag))
        }
    }
}

extension HoldStamp: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(epoch, number) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(epoch: reader.read(), number: reader.read())
    }
}

extension TransactionPiece: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(decider, number, isLast) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(decider: reader.read(), number: reader.read(), isLast: reader.read())
    }
}

extension HeldKey: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(key, isWritten) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read(), isWritten: reader.read())
    }
}

extension TransactionStep: ByteCodable {
    /// They stand before the condition, whose tags are lower.
    private static let overdraftMark: UInt8 = 255
    private static let deferralMark: UInt8 = 254
    private static let creditMark: UInt8 = 253
    private static let eventMark: UInt8 = 252
    private static let continuationMark: UInt8 = 251

    package func encode(into writer: inout ByteWriter) {
        writer.put(key)
        if mayOverdraw { writer.u8(Self.overdraftMark) }
        if defersExpiry { writer.u8(Self.deferralMark) }
        if credit > 0 { writer.put(Byte(Self.creditMark), UInt64(credit)) }
        if let events { writer.put(Byte(Self.eventMark), events) }
        if continuesCommand { writer.u8(Self.continuationMark) }
        writer.put(condition, operations)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read())
        mayOverdraw = try reader.skip(byte: Self.overdraftMark)
        defersExpiry = try reader.skip(byte: Self.deferralMark)
        if try reader.skip(byte: Self.creditMark) { credit = try reader.count(limit: .max, "bytes") }
        if try reader.skip(byte: Self.eventMark) { events = try reader.events() }
        continuesCommand = try reader.skip(byte: Self.continuationMark)
        condition = try reader.read()
        operations = try reader.list(limit: EntrySize.largest.operations, "operations")
    }
}

extension StepOutcome: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(answers, version) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.list(limit: EntrySize.largest.operations, "answers"), reader.read())
    }
}

extension TransactionPart: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(steps, bases) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.ascending(\.key), bases: reader.ascending(\.key))
    }
}

extension ByteReader {
    /// Reads a list that has at most one element for each key of a transaction.
    mutating func perKey<Element: ByteCodable>() throws(DecodingError) -> [Element] {
        try list(limit: EntrySize.largest.keys, "keys of a commit")
    }

    /// A home takes keys in this order, so any other could make transactions wait for each other for ever.
    mutating func ascending<Element: ByteCodable>(_ key: (Element) -> CacheKey) throws(DecodingError) -> [Element] {
        let elements: [Element] = try perKey()
        guard elements.indices.dropFirst().allSatisfy({ key(elements[$0 - 1]) < key(elements[$0]) }) else {
            throw .invalidValue(what: "order of a commit's keys")
        }
        return elements
    }
}
