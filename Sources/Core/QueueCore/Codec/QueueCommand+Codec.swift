// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension QueueCommand: ByteCodable {
    static let publishTag: UInt8 = 4
    static let transferTag: UInt8 = 22
    static let restoreTag: UInt8 = 27

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .declare(let name, let settings): writer.put(Byte(1), name, settings)
        case .update(let name, let settings): writer.put(Byte(2), name, settings)
        case .delete(let name): writer.put(Byte(3), name)
        case .publish(let publish): writer.put(Byte(Self.publishTag), publish)
        case .receive(let receive):
            if let terms = receive.terms { writer.put(Byte(24), receive, terms) } else { writer.put(Byte(5), receive) }
        case .settle(let settle): writer.put(Byte(6), settle)
        case .openConsumer(let open): writer.put(Byte(7), open)
        case .closeConsumer(let name): writer.put(Byte(8), name)
        case .resumeConsumer(let name, let receipts): writer.put(Byte(9), name, receipts)
        case .cancelMessage(let name, let id): writer.put(Byte(10), name, id)
        case .purge(let name): writer.put(Byte(11), name)
        case .pause(let name, let side): writer.put(Byte(12), name, side)
        case .resume(let name, let side): writer.put(Byte(13), name, side)
        case .redrive(let redrive):
            if let terms = redrive.terms { writer.put(Byte(25), redrive, terms) } else { writer.put(Byte(14), redrive) }
        case .cancelRedrive(let name): writer.put(Byte(15), name)
        case .cancelWait(let request): writer.put(Byte(16), request)
        case .tick(let term): writer.put(Byte(17), term)
        case .expireConsumer(let name, let opened, let term): writer.put(Byte(18), name, opened, term)
        case .create(let name, let settings, let labels): writer.put(Byte(19), name, settings, labels)
        case .amend(let name, let amendment): writer.put(Byte(20), name, amendment)
        case .provide(let name): writer.put(Byte(21), name)
        case .transfer(let transfer): writer.put(Byte(Self.transferTag), transfer)
        case .endTransfer(let name, let ticket, let taken): writer.put(Byte(23), name, ticket, taken)
        case .aimTransfer(let name, let ticket, let lanes): writer.put(Byte(26), name, ticket, lanes)
        case .restoreLetters(let restore): writer.put(Byte(Self.restoreTag), restore)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .declare(reader.read(), reader.read())
        case 2: self = try .update(reader.read(), reader.read())
        case 3: self = try .delete(reader.read())
        case Self.publishTag: self = try .publish(reader.read())
        case 5: self = try .receive(reader.read())
        case 6: self = try .settle(reader.read())
        case 7: self = try .openConsumer(reader.read())
        case 8: self = try .closeConsumer(reader.read())
        case 9: self = try .resumeConsumer(reader.read(), reader.read())
        case 10: self = try .cancelMessage(reader.read(), reader.read())
        case 11: self = try .purge(reader.read())
        case 12: self = try .pause(reader.read(), reader.read())
        case 13: self = try .resume(reader.read(), reader.read())
        case 14: self = try .redrive(reader.read())
        case 15: self = try .cancelRedrive(reader.read())
        case 16: self = try .cancelWait(reader.read())
        case 17: self = try .tick(term: reader.read())
        case 18: self = try .expireConsumer(reader.read(), opened: reader.read(), term: reader.read())
        case 19: self = try .create(reader.read(), reader.read(), reader.read())
        case 20: self = try .amend(reader.read(), reader.read())
        case 21: self = try .provide(reader.read())
        case Self.transferTag: self = try .transfer(reader.read())
        case 23: self = try .endTransfer(reader.read(), ticket: reader.read(), taken: reader.read())
        case 24:
            var receive: Receive = try reader.read()
            receive.terms = try ReceiveTerms(decoding: &reader)
            self = .receive(receive)
        case 25:
            var redrive: Redrive = try reader.read()
            redrive.terms = try MoveTerms(decoding: &reader)
            self = .redrive(redrive)
        case 26: self = try .aimTransfer(reader.read(), ticket: reader.read(), lanes: reader.read())
        case Self.restoreTag: self = try .restoreLetters(reader.read())
        case let tag: throw .unknownTag(what: "queue command", value: UInt64(tag))
        }
    }
}

extension MessageID: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(rawValue: try reader.read()) }
}

extension Receipt: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(shard)
        writer.u16(lane)
        writer.u32(tag)
        writer.put(message, UInt64(delivery))
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        shard = try reader.read()
        lane = try reader.u16()
        tag = try reader.u32()
        message = try reader.read()
        delivery = UInt32(try reader.count(limit: Int(UInt32.max), "delivery"))
    }
}

extension Receive: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(queue, consumer, count, maxBytes)
        writer.put(leaseMilliseconds, waitMilliseconds, lanes)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            queue: reader.read(),
            consumer: reader.read(),
            count: reader.read(),
            maxBytes: reader.read(),
            leaseMilliseconds: reader.read(),
            waitMilliseconds: reader.read(),
            lanes: reader.read()
        )
    }
}

extension Settle: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(queue, receipts, settlement) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(queue: reader.read(), receipts: reader.read(), settlement: reader.read())
    }
}

extension Settlement: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .ack: writer.u8(1)
        case .nack(let delay, let reason): writer.put(Byte(2), delay, reason)
        case .giveBack(let delay): writer.put(Byte(3), delay)
        case .extend(let lease): writer.put(Byte(4), lease)
        case .reject(let reason): writer.put(Byte(5), reason)
        case .remove: writer.u8(6)
        case .hold(let milliseconds): writer.put(Byte(7), milliseconds)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = .ack
        case 2: self = try .nack(delayMilliseconds: reader.read(), reason: reader.read())
        case 3: self = try .giveBack(delayMilliseconds: reader.read())
        case 4: self = try .extend(leaseMilliseconds: reader.read())
        case 5: self = try .reject(reason: reader.read())
        case 6: self = .remove
        case 7: self = try .hold(milliseconds: reader.read())
        case let tag: throw .unknownTag(what: "settlement", value: UInt64(tag))
        }
    }
}

extension OpenConsumer: FieldList {
    package static let vacant = Self(id: "", ttlMilliseconds: 0)

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&ttlMilliseconds)
        try coder.field(&credit)
        try coder.field(&label)
    }
}

extension Redrive: FieldList {
    package static let vacant = Self(queue: "")

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&queue)
        try coder.field(&count)
        try coder.field(&rate)
        try coder.field(&target)
        var tag = cause?.rawValue ?? 0
        try coder.byte(&tag, followedBy: &message)
        cause = DeadCause(rawValue: tag)
        guard tag == 0 || cause != nil else { throw .unknownTag(what: "cause", value: UInt64(tag)) }
    }
}

extension FieldCoder {
    /// Adds a field to a released form: the high bit of one of its bytes says whether the field follows.
    mutating func byte(_ value: inout UInt8, followedBy addition: inout (some ByteCodable)?) throws(DecodingError) {
        var marked = addition == nil ? value : value | 0x80
        try byte(&marked)
        value = marked & 0x7f
        guard marked != value else { return }
        try field(&addition)
        try require(addition != nil, "added field")
    }
}
