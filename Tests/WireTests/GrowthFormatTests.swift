// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineScriptTesting
import Testing

@testable import SynclineWire

@Suite("Formats and handshakes of level 2")
struct GrowthFormatTests {
    private let number = ReplicaNumber(term: Term(3), index: LogIndex(300))
    private let first = NodeID(name: "node-0")
    private let second = NodeID(name: "node-1")

    private var map: ClusterMap {
        var nodes = ["node-0", "node-1"].map { ClusterNode(name: $0) }
        for place in nodes.indices { nodes[place].registration = Samples.registration }
        return ClusterMap(nodes: nodes, placement: [[second]], replicas: 1).begun()
    }

    private var commands: [ClusterCommand] {
        [
            .join(name: "n", ticket: [1, 2], Samples.registration, replacing: first), .leave(first),
            .cancelLeave(first),
            .remove(first), .move(ShardID(2), to: first, from: second), .configure([ClusterSetting(.movesIn, 3)]),
            .finishUpgrade(without: [first]), .begin(map), .register(first, Samples.registration),
            .setState(first, from: .active, to: .down), .place(ShardID(1), after: 4, holders: [first]),
            .settle(ShardID(1), version: 5), .forget(first), .raise(level: 3),
        ]
    }

    private var messages: [PeerMessage] {
        var report = MemberReport()
        report.registration = Samples.registration
        report.moves = [MoveReport(shard: ShardID(3), version: 8)]
        let answers: [ClusterAnswer] = [.done(version: 2), .joined(first, version: 3), .refused(.answers, reason: "r")]
        return [.member(ShardID(1), from: number, to: .zero, .timeoutNow(term: Term(4))), .map(map), .report(report)]
            + answers.map { .reply(.system, Samples.id, .answer(.cluster($0))) }
    }

    private var records: [LogRecord] {
        var snapshot = Samples.metadata
        snapshot.membership.learners = [ReplicaID(first, number)]
        let replica = ReplicaRecord(number: number, isHeld: true, mapVersion: 6)
        let checkpoint = ShardCheckpoint(
            shard: ShardID(1),
            hardState: HardState(),
            snapshot: snapshot,
            replica: replica
        )
        return [.replica(ShardID(1), replica), .checkpoint([checkpoint]), .snapshot(ShardID(1), snapshot)]
    }

    private func reread<Value: ByteCodable>(_ values: [Value]) throws -> [Value] {
        var writer = ByteWriter()
        writer.put(values)
        var reader = ByteReader(writer.bytes)
        return try reader.read()
    }

    @Test("commands, messages and records come back as they were, and keep their bytes")
    func formats() throws {
        #expect(try reread(commands) == commands && reread(messages) == messages && reread(records) == records)
        #expect(formatPin(commands, ClusterCommand.encode, ClusterCommand.init(decoding:)) == "f1f7fb3e ebfb1ab9")
        #expect(formatPin(messages, PeerMessage.encode, PeerMessage.init(decoding:)) == "14a827ef 284daea4")
        #expect(formatPin(records, LogRecord.encode, LogRecord.init(decoding:)) == "53ce89d4 b00a6a64")
    }

    private func refusal(by map: ClusterMap, _ change: (inout Hello) -> Void) -> HandshakeRefusal? {
        var (own, hello) = (Samples.hello, Samples.hello)
        (own.node, own.nodeName, hello.mapVersion) = (second, "node-1", 1)
        var policy = HandshakePolicy(own: own, knownNodes: [])
        policy.follow(map)
        change(&hello)
        do { _ = try policy.check(hello) } catch { return error }
        return nil
    }

    @Test(
        "of older programs only 0.14.0 is let in, and only between the upgrade to it and the end of the next",
        arguments: [
            (7, 18, 18, true), (7, 17, 18, true), (6, 18, 18, true), (6, 17, 18, false), (6, 17, 17, false),
            (7, 1, 17, false), (8, 18, 18, false), (8, 18, 19, true),
        ] as [(UInt64, UInt16, UInt16, Bool)]
    )
    func versions(level: UInt64, least: UInt16, most: UInt16, isLetIn: Bool) {
        var map = map
        map.level = level
        let found = refusal(by: map) { ($0.minVersion, $0.maxVersion) = (least, most) }
        #expect(found.map { "\($0)".contains("stop all nodes") } == (isLetIn ? nil : true))
    }

    @Test("the map says who is let in")
    func handshakes() throws {
        #expect(refusal(by: map) { _ in } == nil)
        #expect(refusal(by: map) { $0.target = NodeID(9) } == .otherNode(name: "node-1"))
        #expect(refusal(by: map) { $0.nodeName = "node-7" } == .unknownNode(name: "node-7"))
        #expect(refusal(by: map) { $0.node = NodeID(9) } == .unknownNode(name: "node-0"))
        #expect(refusal(by: map) { ($0.node, $0.mapVersion) = (NodeID(9), 2) } == nil)

        var (state, later) = (ClusterState(map: map), Registration())
        later.incarnation = 4
        _ = state.apply(.register(first, later), stamp: 0) { _ in false }
        #expect(refusal(by: try #require(state.map)) { _ in } == .staleData(lastMet: 4))
        for command in [ClusterCommand.remove(first), .forget(first)] {
            _ = state.apply(command, stamp: 0) { _ in false }
        }
        #expect(refusal(by: try #require(state.map)) { _ in } == .removed)
        // The map of another restore says nothing about this node.
        #expect(refusal(by: try #require(state.map)) { $0.configuration = 6 } == .configurationDiffers)
    }
}
