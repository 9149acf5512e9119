// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

// The parts of the commands.

extension DecodeLimit {
    /// The bound of a body, or of a message with its headers.
    static let body = 67_108_864
}

extension Schedule: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .immediately: writer.u8(0)
        case .after(let milliseconds): writer.put(Byte(1), milliseconds)
        case .at(let stamp): writer.put(Byte(2), stamp)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 0: self = .immediately
        case 1: self = try .after(milliseconds: reader.read())
        case 2: self = try .at(stamp: reader.read())
        case let tag: throw .unknownTag(what: "schedule", value: UInt64(tag))
        }
    }
}

extension MessageHeader: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(name, Blob(value)) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(name: reader.read(), value: reader.blob(limit: DecodeLimit.body, "header"))
    }
}

extension PublishMessage {
    /// The fields that most messages leave empty take one byte together.
    private enum Field {
        static let key: UInt8 = 1
        static let tenant: UInt8 = 2
        static let priority: UInt8 = 4
        static let schedule: UInt8 = 8
        static let ttl: UInt8 = 16
        static let dedup: UInt8 = 32
        static let headers: UInt8 = 64
    }

    /// A varint length, then the message, so that a reader can step over it.
    func frame(into writer: inout ByteWriter) {
        writer.frame { encode(into: &$0) }
    }

    init(framed reader: inout ByteReader) throws(DecodingError) {
        let length = try reader.count(limit: DecodeLimit.body, "message")
        let end = reader.offset + length
        guard length <= reader.remaining else { throw .truncated }
        try self.init(decoding: &reader)
        guard reader.offset == end else { throw .invalidValue(what: "message length") }
    }

    var isPlain: Bool { fields == 0 }

    private var fields: UInt8 {
        var fields: UInt8 = 0
        if key.byteCount > 0 { fields |= Field.key }
        if tenant.byteCount > 0 { fields |= Field.tenant }
        if priority > 0 { fields |= Field.priority }
        if schedule != .immediately { fields |= Field.schedule }
        if ttlMilliseconds > 0 { fields |= Field.ttl }
        if dedup.byteCount > 0 { fields |= Field.dedup }
        if !headers.isEmpty { fields |= Field.headers }
        return fields
    }

    private func encode(into writer: inout ByteWriter) {
        let fields = fields
        writer.u8(fields)
        if fields & Field.key != 0 { writer.put(key) }
        if fields & Field.tenant != 0 { writer.put(tenant) }
        if fields & Field.priority != 0 { writer.u8(priority) }
        if fields & Field.schedule != 0 { schedule.encode(into: &writer) }
        if fields & Field.ttl != 0 { writer.varint(ttlMilliseconds) }
        if fields & Field.dedup != 0 { writer.put(dedup) }
        if fields & Field.headers != 0 { writer.put(headers) }
        writer.blob(body)
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        let fields = try reader.u8()
        guard fields < 128 else { throw .invalidValue(what: "message fields") }
        // Made at once: what is changed after it is whole is copied first.
        let key = fields & Field.key != 0 ? try Name(decoding: &reader) : ""
        let tenant = fields & Field.tenant != 0 ? try Name(decoding: &reader) : ""
        let priority = fields & Field.priority != 0 ? try reader.u8() : 0
        let schedule = fields & Field.schedule != 0 ? try Schedule(decoding: &reader) : .immediately
        let ttl = fields & Field.ttl != 0 ? try reader.varint() : 0
        let dedup = fields & Field.dedup != 0 ? try Name(decoding: &reader) : ""
        let headers = fields & Field.headers != 0 ? try [MessageHeader](decoding: &reader) : []
        self.init(
            body: try reader.blob(limit: DecodeLimit.body, "body"),
            headers: headers,
            key: key,
            tenant: tenant,
            priority: priority,
            schedule: schedule,
            ttlMilliseconds: ttl,
            dedup: dedup
        )
    }
}

extension Publish: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(queue)
        writer.u8((producer == nil ? 0 : 1) | (guardedBy == nil ? 0 : 2) | (declares ? 4 : 0))
        writer.varint(lanes)
        if let producer { writer.put(producer.producer, producer.sequence) }
        if let guardedBy { writer.put(guardedBy.namespace, guardedBy.name, guardedBy.token, guardedBy.isStale) }
        writer.put(messages)
    }

    /// All but the messages.
    static func decodeHead(_ reader: inout ByteReader) throws(DecodingError) -> Publish {
        var publish = Publish(queue: try reader.read(), run: MessageList())
        let fields = try reader.u8()
        guard fields < 8 else { throw .invalidValue(what: "publish fields") }
        publish.lanes = try reader.varint()
        if fields & 1 != 0 {
            publish.producer = ProducerSequence(producer: try reader.read(), sequence: try reader.varint())
        }
        if fields & 2 != 0 {
            publish.guardedBy = LockGuard(
                namespace: try reader.read(),
                name: try reader.read(),
                token: try reader.varint(),
                isStale: try reader.bool()
            )
        }
        publish.declares = fields & 4 != 0
        return publish
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        self = try Self.decodeHead(&reader)
        messages = try reader.read()
    }
}
