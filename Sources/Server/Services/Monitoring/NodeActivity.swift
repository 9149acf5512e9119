// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclinePorts
package import SynclinePrimitives

/// What one node asks all about their clients. The asker checks the grants.
enum ActivityQuestion: Sendable, ByteCodable {
    case clients(ClientFilter)
    case end([UInt64], ClientEnding)
    case hotKeys
    case channels
    case slowOperations(limit: Int)
    /// It has the positions at which the named nodes go on.
    case commands(nodes: [String], positions: [UInt64])

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .clients(let filter): writer.put(Byte(1), filter)
        case .end(let ids, let ending): writer.put(Byte(2), ids, ending)
        case .hotKeys: writer.put(Byte(3))
        case .channels: writer.put(Byte(4))
        case .slowOperations(let limit): writer.put(Byte(5), UInt64(limit))
        case .commands(let nodes, let positions): writer.put(Byte(6), nodes, positions)
        }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .clients(reader.read())
        case 2: self = try .end(reader.read(), reader.read())
        case 3: self = .hotKeys
        case 4: self = .channels
        case 5: self = try .slowOperations(limit: reader.count(limit: RequestLimits.slowLogEntries, "operations"))
        case 6: self = try .commands(nodes: reader.read(), positions: reader.read())
        case let tag: throw .unknownTag(what: "question about activity", value: UInt64(tag))
        }
    }
}

/// One node's answer, in which only the part that was asked for is filled.
struct ActivityReport: Sendable, FieldList {
    static var vacant: ActivityReport { ActivityReport() }

    var clients: [ClientRecord] = []
    /// The number of clients that passed the filter or were reached.
    var count = 0
    var sample = KeySample.vacant
    var channels: [ChannelUse] = []
    var operations: [SlowOperation] = []
    var commands = CommandPage.vacant

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&clients)
        try coder.field(&count)
        try coder.field(&sample)
        try coder.field(&channels)
        try coder.field(&operations)
        try coder.field(&commands)
    }
}

package struct ChannelUse: Sendable, FieldList {
    /// A node lists at least so many of its channels, and leaves out only those with fewer subscribers.
    package static let limit = 1_000
    package static var vacant: ChannelUse { ChannelUse(topic: Topic([]), subscribers: 0) }

    package var topic: Topic
    package var subscribers: Int

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        var name = topic.name
        var kind = topic.kind
        try coder.bytes(&name, limit: ChannelLimits.nameBytes)
        try coder.field(&kind)
        try coder.field(&subscribers)
        topic = Topic(name, kind)
    }
}

/// What a node's clients do, for operators at any node. Any thread may use it.
package final class NodeActivity: Sendable {
    package let hotKeys = HotKeySampler()
    package let commands = CommandFeed()
    let node: String
    private let slowLog: SlowLog
    private let channels: ChannelHub?
    private let clients = Mutex<(any ClientList)?>(nil)

    package init(of node: String = "", slowLog: SlowLog = .disabled, channels: ChannelHub? = nil) {
        self.node = node
        self.slowLog = slowLog
        self.channels = channels
    }

    package func attach(_ list: any ClientList) { clients.withLock { $0 = list } }

    /// Answers a peer. The answer is empty if the question is of a later version.
    package func answer(payload: [UInt8]) -> [UInt8] {
        ActivityQuestion(payload: payload).map { answer($0, at: .now()).payload } ?? []
    }

    func answer(_ question: ActivityQuestion, at now: NIODeadline) -> ActivityReport {
        let list = clients.withLock { $0 }
        var report = ActivityReport()
        switch question {
        case .clients(let filter):
            let found = filter.apply(to: list?.records(of: filter.ids, at: now) ?? [])
            report.count = found.count
            report.clients =
                found.count <= filter.limit
                ? found : Array(found.sorted { $0.commands > $1.commands }.prefix(filter.limit))
        case .end(let ids, let ending): report.count = list?.end(ids, by: ending) ?? 0
        case .hotKeys: report.sample = hotKeys.look(at: now)
        case .channels: report.channels = channels?.uses ?? []
        case .slowOperations(let limit): report.operations = slowLog.entries(limit: limit)
        case .commands(let nodes, let positions):
            report.commands = commands.page(from: zip(nodes, positions).first { $0.0 == node }?.1, at: now)
        }
        return report
    }
}
