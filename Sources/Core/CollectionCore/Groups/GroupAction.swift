// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a command asks of one consumer group of a stream.
package enum GroupAction: Sendable, Equatable {
    case create(at: GroupPosition, makesStream: Bool)
    case move(to: GroupPosition)
    case destroy
    case addConsumer(Consumer)
    case removeConsumer([UInt8])
    /// The entries that nobody in the group has had. The answer is `nothing` if there are none.
    case deliver(to: Consumer, count: Int, awaitsAck: Bool)
    /// The consumer's own pending entries behind an id.
    case redeliver(to: Consumer, after: StreamID, count: Int)
    case acknowledge([StreamID])
    case claim([StreamID], Claim)
    case autoClaim(from: StreamID, count: Int, Claim)
    case pending(PendingFilter)

    /// The most bytes of the name of a group or a consumer, which each pending entry repeats.
    package static let nameBytes = 1_024
    /// The most entries that one operation hands out, and their bytes unless it is a single one.
    static let deliveredEntries = CollectionLimits.handledMembers / 2
    static let deliveredBytes = 4 << 20

    /// Returns the same action at a later time.
    package func delayed(by milliseconds: UInt64) -> GroupAction {
        guard case .deliver(var consumer, let count, let awaitsAck) = self else { return self }
        consumer.now &+= milliseconds
        return .deliver(to: consumer, count: count, awaitsAck: awaitsAck)
    }

    var consumer: [UInt8] {
        switch self {
        case .addConsumer(let consumer), .deliver(let consumer, _, _), .redeliver(let consumer, _, _): consumer.name
        case .claim(_, let claim), .autoClaim(_, _, let claim): claim.consumer.name
        case .removeConsumer(let name): name
        case .pending(let filter): filter.consumer ?? []
        case .create, .move, .destroy, .acknowledge: []
        }
    }

    /// The most entries that it handles one by one.
    var entryCount: Int {
        switch self {
        case .deliver(_, let count, _), .redeliver(_, _, let count), .autoClaim(_, let count, _):
            max(1, min(count, Self.deliveredEntries))
        case .acknowledge(let ids), .claim(let ids, _): max(1, ids.count)
        case .create, .move, .destroy, .addConsumer, .removeConsumer, .pending: 1
        }
    }

    var returnsEntries: Bool {
        switch self {
        case .deliver, .redeliver, .claim, .autoClaim, .pending: true
        case .create, .move, .destroy, .addConsumer, .removeConsumer, .acknowledge: false
        }
    }
}

/// A consumer at the wall time of its client's node. Such times are only compared, so no replica needs a clock.
package struct Consumer: FieldList, Sendable, Equatable {
    package static let vacant = Consumer([], now: 0)

    var name: [UInt8]
    var now: UInt64

    package init(_ name: [UInt8], now: UInt64) {
        self.name = name
        self.now = now
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.bytes(&name, limit: GroupAction.nameBytes)
        try coder.field(&now)
    }
}

/// How far a group has read.
package struct GroupPosition: FieldList, Sendable, Equatable {
    package static let vacant = GroupPosition()

    /// The last delivered id. In an action, nil stands for the stream's last one.
    package var id: StreamID?
    /// The number of entries that the stream had been given up to that id, if it is known.
    package var entriesRead: Int?

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&entriesRead)
    }
}

/// The terms on which a consumer takes pending entries over.
package struct Claim: FieldList, Sendable, Equatable {
    package static let vacant = Claim(by: .vacant)

    var consumer: Consumer
    package var minIdle: UInt64 = 0
    /// What the entries get in place of the present time, and of one more delivery.
    package var deliveredAt: UInt64?
    package var deliveries: Int?
    /// Whether entries that are not pending become so.
    package var isForced = false
    /// Whether only ids are returned, which does not count as a delivery.
    package var isOfIDs = false
    package var lastID = StreamID.zero

    package init(by consumer: Consumer) { self.consumer = consumer }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&consumer)
        try coder.field(&minIdle)
        try coder.field(&deliveredAt)
        try coder.field(&deliveries)
        try coder.field(&isForced)
        try coder.field(&isOfIDs)
        try coder.field(&lastID)
    }
}

/// The pending entries that are asked for.
package struct PendingFilter: Sendable, Equatable {
    /// Both ends are included.
    package var first = StreamID.zero
    package var last = StreamID.last
    package var consumer: [UInt8]?
    /// The latest time of delivery.
    package var deliveredBy = UInt64.max
    package var count: Int

    package init(count: Int) { self.count = count }
}

extension PendingFilter: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(count, first, last, consumer.map(Blob.init), deliveredBy)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        count = try reader.read()
        first = try reader.read()
        last = try reader.read()
        consumer = try reader.optionalBlob()
        deliveredBy = try reader.read()
    }
}

extension GroupAction: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .create(let position, let makesStream): writer.put(Byte(1), position, makesStream)
        case .move(let position): writer.put(Byte(2), position)
        case .destroy: writer.u8(3)
        case .addConsumer(let consumer): writer.put(Byte(4), consumer)
        case .removeConsumer(let name): writer.put(Byte(5), Blob(name))
        case .deliver(let consumer, let count, let awaitsAck): writer.put(Byte(6), consumer, count, awaitsAck)
        case .redeliver(let consumer, let id, let count): writer.put(Byte(7), consumer, id, count)
        case .acknowledge(let ids): writer.put(Byte(8), ids)
        case .claim(let ids, let claim): writer.put(Byte(9), ids, claim)
        case .autoClaim(let id, let count, let claim): writer.put(Byte(10), id, count, claim)
        case .pending(let filter): writer.put(Byte(11), filter)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .create(at: reader.read(), makesStream: reader.read())
        case 2: self = try .move(to: reader.read())
        case 3: self = .destroy
        case 4: self = try .addConsumer(reader.read())
        case 5: self = try .removeConsumer(reader.blob())
        case 6: self = try .deliver(to: reader.read(), count: reader.read(), awaitsAck: reader.read())
        case 7: self = try .redeliver(to: reader.read(), after: reader.read(), count: reader.read())
        case 8: self = try .acknowledge(reader.elements())
        case 9: self = try .claim(reader.elements(), reader.read())
        case 10: self = try .autoClaim(from: reader.read(), count: reader.read(), reader.read())
        case 11: self = try .pending(reader.read())
        case let tag: throw .unknownTag(what: "action of a group", value: UInt64(tag))
        }
    }
}
