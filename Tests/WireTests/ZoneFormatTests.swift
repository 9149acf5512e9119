// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineScriptTesting
import Testing

@testable import SynclineWire

@Suite("Formats and handshakes of level 4")
struct ZoneFormatTests {
    private var map: ClusterMap {
        var nodes = ["node-0", "node-1"].map { ClusterNode(name: $0) }
        for place in nodes.indices { nodes[place].registration.level = ClusterMap.zoneLevel }
        (nodes[0].zone, nodes[0].hasMoved) = (Zone("eu-1a"), true)
        return ClusterMap(nodes: nodes, placement: [[nodes[0].id]], replicas: 1).begun()
    }

    private func reread<Value: ByteCodable>(_ value: Value) throws -> Value {
        var writer = ByteWriter()
        writer.put(value)
        var reader = ByteReader(writer.bytes)
        return try reader.read()
    }

    @Test("maps, reports and commands with zones come back as they were, and keep their bytes")
    func formats() throws {
        var report = MemberReport()
        (report.registration, report.zone) = (Samples.registration, Zone("b"))
        let messages: [PeerMessage] = [.map(map), .report(report)]
        let commands: [ClusterCommand] = [.setZone(NodeID(1), Zone("a")), .setZone(NodeID(1), nil)]
        #expect(try reread(messages) == messages && reread(commands) == commands)
        #expect(formatPin(messages, PeerMessage.encode, PeerMessage.init(decoding:)) == "6a32a17d 991cc93d")
        #expect(formatPin(commands, ClusterCommand.encode, ClusterCommand.init(decoding:)) == "79636cc4 d0d29884")
    }

    @Test("a map with zones needs level 4")
    func level() throws {
        var lower = map
        lower.level = ClusterMap.zoneLevel - 1
        #expect(throws: DecodingError.self) { try reread(lower) }
    }
}
