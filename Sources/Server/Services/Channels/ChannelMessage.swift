// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
package import SynclinePrimitives

package struct ChannelMessage: Sendable, Equatable {
    package let channel: [UInt8]
    package let payload: [UInt8]
    package let isSharded: Bool

    package init(channel: [UInt8], payload: [UInt8], isSharded: Bool = false) {
        self.isSharded = isSharded
        self.channel = channel
        self.payload = payload
    }

    package var bytes: Int { channel.count + payload.count + 64 }
    package var topic: Topic { Topic(channel, isSharded ? .shardChannel : .channel) }
}

/// What PUBSUB asks of every node.
package enum ChannelQuestion: Sendable, Equatable {
    case channels(KeyPattern, areSharded: Bool = false)
    case subscribers([[UInt8]], areSharded: Bool = false)
    case patterns
    /// The number that PUBLISH would return.
    case receivers(Topic)
    /// The number of nodes that do not yet give the keyspace events that the map of this version has chosen.
    case keyEvents(version: UInt64)
}

/// A channel or a pattern of channels.
package struct Topic: Sendable, Hashable {
    /// Every node has all sharded channels. They differ from the others only in having names of their own.
    package enum Kind: UInt8, ByteCodable, Sendable, CaseIterable { case channel, pattern, shardChannel }

    package let name: [UInt8]
    package let kind: Kind

    package init(_ name: [UInt8], _ kind: Kind = .channel) {
        self.name = name
        self.kind = kind
    }

    package var isPattern: Bool { kind == .pattern }
}

package enum ChannelLimits {
    package static let nameBytes = 1_024
    /// The topics of one connection.
    package static let topics = 131_072
    /// The weight of a principal's patterns at a node, and that of all. Each message is matched against them.
    package static let patternWeight = 64 << 10
    static let nodePatternWeight = 2 * patternWeight
    /// The bytes by which a subscriber or a node may be behind.
    package static let backlogBytes = 32 << 20
    /// The names in one node's answer to PUBSUB.
    package static let listedNames = 16_384
}

/// One node's answer to a message or a question.
struct ChannelReport {
    var counts: [Int] = []
    /// The names, or nil if they are too many.
    var names: [[UInt8]]? = []
    /// The nodes that a sum lacks although it had to be complete. They do not travel.
    var missing: [NodeID] = []

    mutating func add(_ other: ChannelReport) {
        for (place, count) in zip(counts.indices, other.counts) { counts[place] &+= count }
        names = other.names.flatMap { more in names.map { $0 + more } }
    }
}

/// What the hubs of two nodes tell each other.
enum ChannelNote: ByteCodable {
    /// The sender's process and the number of messages that it has published, which come first on a link.
    case greeting(origin: UInt64, published: UInt64)
    case message(ticket: UInt64, number: UInt64, ChannelMessage)
    case question(ticket: UInt64, ChannelQuestion)
    /// The answer to either, with the length of the note that it confirms.
    case report(ticket: UInt64, bytes: Int, ChannelReport)
    /// A client of the sender has begun or ceased to wait. Neither is answered.
    case waiting(WaitingList.Ticket, lanes: [UInt64], weight: Int)
    case left(WaitingList.Ticket)

    var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.put(self)
        return writer.bytes
    }

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .greeting(let origin, let published): writer.put(Byte(1), origin, published)
        case .message(let ticket, let number, let message):
            writer.put(Byte(message.isSharded ? 7 : 2), ticket, number, Blob(message.channel), Blob(message.payload))
        case .question(let ticket, .channels(let pattern, let areSharded)):
            writer.put(Byte(areSharded ? 8 : 3), ticket, Blob(pattern.bytes))
        case .question(let ticket, .subscribers(let channels, let areSharded)):
            writer.put(Byte(areSharded ? 9 : 4), ticket, channels.map(Blob.init))
        case .question(let ticket, .receivers(let topic)): writer.put(Byte(10), ticket, Blob(topic.name), topic.kind)
        case .question(let ticket, .keyEvents(let version)): writer.put(Byte(11), ticket, version)
        case .question(let ticket, .patterns): writer.put(Byte(5), ticket)
        case .waiting(let ticket, let lanes, let weight):
            writer.put(Byte(12), ticket.time, ticket.origin, lanes, UInt64(weight))
        case .left(let ticket): writer.put(Byte(13), ticket.time, ticket.origin)
        case .report(let ticket, let bytes, let report):
            writer.put(Byte(6), ticket, UInt64(bytes), report.counts, report.names?.map(Blob.init))
        }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        let tag = try reader.u8()
        switch tag {
        case 1: self = try .greeting(origin: reader.read(), published: reader.read())
        case 2, 7:
            self = try .message(
                ticket: reader.read(),
                number: reader.read(),
                ChannelMessage(channel: reader.channel(), payload: reader.blob(), isSharded: tag == 7)
            )
        case 3, 8:
            self = try .question(ticket: reader.read(), .channels(KeyPattern(reader.channel()), areSharded: tag == 8))
        case 4, 9: self = try .question(ticket: reader.read(), .subscribers(reader.channels(), areSharded: tag == 9))
        case 10: self = try .question(ticket: reader.read(), .receivers(Topic(reader.channel(), reader.read())))
        case 11: self = try .question(ticket: reader.read(), .keyEvents(version: reader.read()))
        case 5: self = try .question(ticket: reader.read(), .patterns)
        case 6:
            self = try .report(
                ticket: reader.read(),
                bytes: reader.count(limit: .max, "note"),
                ChannelReport(counts: reader.read(), names: reader.bool() ? reader.channels() : nil)
            )
        case 12:
            self = try .waiting(
                WaitingList.Ticket(time: reader.read(), origin: reader.read()),
                lanes: reader.list(limit: CollectionWait.maxKeys, "keys"),
                weight: reader.count(limit: .max, "members")
            )
        case 13: self = try .left(WaitingList.Ticket(time: reader.read(), origin: reader.read()))
        default: throw .unknownTag(what: "note about channels", value: UInt64(tag))
        }
    }
}

extension ByteReader {
    fileprivate mutating func channel() throws(DecodingError) -> [UInt8] {
        try blob(limit: ChannelLimits.nameBytes, "channel")
    }

    fileprivate mutating func channels() throws(DecodingError) -> [[UInt8]] {
        try list(limit: ChannelLimits.listedNames, "channels") { reader throws(DecodingError) in try reader.channel() }
    }
}

extension Topic {
    package static let invalidations = "__redis__:invalidate"
    package static let failovers = "+switch-master"

    /// The most comparisons that a pattern takes for each byte of a channel's name.
    var weight: Int { max(1, KeyPattern(name).searchedBytes) }

    /// Whether only the node itself publishes on it.
    package var isOfNode: Bool {
        kind == .channel && (name.elementsEqual(Self.invalidations.utf8) || name.elementsEqual(Self.failovers.utf8))
    }
}
