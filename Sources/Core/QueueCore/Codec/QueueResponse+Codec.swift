// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension QueueResponse: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .declared(let created): writer.put(Byte(1), created)
        case .updated: writer.u8(2)
        case .deleted(let messages): writer.put(Byte(3), messages)
        case .published(let published): writer.put(Byte(4), published)
        case .received(let deliveries): writer.put(Byte(5), deliveries)
        case .settled(let outcomes): writer.put(Byte(6), outcomes)
        case .consumerOpened(let id, let ttl): writer.put(Byte(7), id, ttl)
        case .consumerClosed(let returned): writer.put(Byte(8), returned)
        case .consumerResumed(let outcomes, let returned): writer.put(Byte(9), outcomes, returned)
        case .messageCancelled(let outcome): writer.put(Byte(10), outcome)
        case .purged(let messages): writer.put(Byte(11), messages)
        case .pausedOrResumed: writer.u8(12)
        case .redrive(let moved, let left): writer.put(Byte(13), moved, left)
        case .waitCancelled(let found): writer.put(Byte(14), found)
        case .noted: writer.u8(15)
        case .renewed(let milliseconds): writer.put(Byte(16), milliseconds)
        case .queue(let view?) where view.labels != QueueLabels(): writer.put(Byte(24), view, view.labels)
        case .transferred(let count): writer.put(Byte(25), count)
        case .moveTasks(let tasks): writer.put(Byte(26), tasks)
        case .queue(let view): writer.put(Byte(17), view)
        case .queues(let views, let next): writer.put(Byte(18), views, next)
        case .messages(let views): writer.put(Byte(19), views)
        case .message(let view): writer.put(Byte(20), view)
        case .consumer(let view): writer.put(Byte(21), view)
        case .refused(let error): writer.put(Byte(22), error)
        case .page(let views, let next): writer.put(Byte(23), views, next ?? MessageID.zero)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .declared(created: reader.read())
        case 2: self = .updated
        case 3: self = try .deleted(messages: reader.read())
        case 4: self = try .published(reader.read())
        case 5: self = try .received(reader.read())
        case 6: self = try .settled(reader.read())
        case 7: self = try .consumerOpened(reader.read(), ttlMilliseconds: reader.read())
        case 8: self = try .consumerClosed(returned: reader.read())
        case 9: self = try .consumerResumed(reader.read(), returned: reader.read())
        case 10: self = try .messageCancelled(reader.read())
        case 11: self = try .purged(messages: reader.read())
        case 12: self = .pausedOrResumed
        case 13: self = try .redrive(moved: reader.read(), left: reader.read())
        case 14: self = try .waitCancelled(found: reader.read())
        case 15: self = .noted
        case 16: self = try .renewed(milliseconds: reader.read())
        case 17: self = try .queue(reader.read())
        case 18: self = try .queues(reader.read(), next: reader.read())
        case 19: self = try .messages(reader.read())
        case 20: self = try .message(reader.read())
        case 21: self = try .consumer(reader.read())
        case 22: self = try .refused(reader.read())
        case 23:
            let views: [MessageView] = try reader.read()
            let next: MessageID = try reader.read()
            self = .page(views, next: next == .zero ? nil : next)
        case 24:
            var view: QueueView = try reader.read()
            view.labels = try reader.read()
            self = .queue(view)
        case 25: self = try .transferred(reader.read())
        case 26: self = try .moveTasks(reader.read())
        case let tag: throw .unknownTag(what: "queue response", value: UInt64(tag))
        }
    }
}

extension QueueError: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .noQueue(let name): writer.put(Byte(1), name)
        case .exists(let settings): writer.put(Byte(2), settings)
        case .lanesLowered(let lanes): writer.put(Byte(3), lanes)
        case .emptyBody: writer.u8(4)
        case .tooLarge(let limit): writer.put(Byte(5), limit)
        case .full(let name): writer.put(Byte(6), name)
        case .paused(let side): writer.put(Byte(7), side)
        case .fenced: writer.u8(8)
        case .noConsumer(let name): writer.put(Byte(9), name)
        case .consumerExists(let name): writer.put(Byte(10), name)
        case .noCredit(let name): writer.put(Byte(11), name)
        case .staleSequence: writer.u8(12)
        case .redriving: writer.u8(13)
        case .limit(let text): writer.put(Byte(14), text)
        case .invalid(let text): writer.put(Byte(15), text)
        case .cancelled: writer.u8(16)
        case .ended: writer.u8(17)
        case .lanes(let lanes): writer.put(Byte(18), lanes)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .noQueue(reader.read())
        case 2: self = try .exists(reader.read())
        case 3: self = try .lanesLowered(from: reader.read())
        case 4: self = .emptyBody
        case 5: self = try .tooLarge(limit: reader.read())
        case 6: self = try .full(reader.read())
        case 7: self = try .paused(reader.read())
        case 8: self = .fenced
        case 9: self = try .noConsumer(reader.read())
        case 10: self = try .consumerExists(reader.read())
        case 11: self = try .noCredit(reader.read())
        case 12: self = .staleSequence
        case 13: self = .redriving
        case 14: self = try .limit(reader.read())
        case 15: self = try .invalid(reader.read())
        case 16: self = .cancelled
        case 17: self = .ended
        case 18: self = try .lanes(reader.read())
        case let tag: throw .unknownTag(what: "queue error", value: UInt64(tag))
        }
    }
}

extension Published: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(id, status) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(id: reader.read(), status: reader.read())
    }
}

extension Delivery: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        // The high bit of the priority announces the fields of rule set 6.
        let hasHistory = firstDelivered > 0 || origin != nil
        writer.put(id, receipt, attempt, key, Byte(hasHistory ? priority | 0x80 : priority))
        writer.put(published, bytes, leaseMilliseconds, cause, deadLetter)
        if hasHistory { writer.put(firstDelivered, origin) }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            id: reader.read(),
            receipt: reader.read(),
            attempt: reader.read(),
            key: reader.read(),
            priority: reader.u8(),
            published: reader.read(),
            bytes: reader.read(),
            leaseMilliseconds: reader.read(),
            cause: reader.read(),
            deadLetter: reader.read()
        )
        guard priority >= 0x80 else { return }
        (priority, firstDelivered, origin) = try (priority & 0x7f, reader.read(), reader.read())
    }
}
