// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePlacementCore
import SynclinePrimitives
import SynclineWire
import Testing

@testable import SynclineEngine
@testable import SynclinePorts
@testable import SynclineSettings

@Suite struct AdministrationTests {
    /// Shard 0 on a and b, shard 1 on b and c, shard 2 on c and a.
    private let map: ClusterMap

    init() {
        let (a, b, c) = (NodeID(name: "a"), NodeID(name: "b"), NodeID(name: "c"))
        let nodes = ["a", "b", "c"].map { ClusterNode(name: $0) }
        map = ClusterMap(nodes: nodes, placement: [[a, b], [b, c], [c, a]], replicas: 2)
    }

    private func id(_ name: String) throws -> NodeID { try #require(map.node(named: name)?.id) }

    @Test("leadership goes only where there is a copy, and not to where it is")
    func transferTargets() throws {
        let (zero, two) = (ShardID(0), ShardID(2))
        let own = try id("a")
        func choose(_ shard: ShardID?, _ target: String?) throws -> [ShardID] {
            try NodeAdministrator.choose(shard, of: [zero, two], for: target.map { try id($0) }, node: own, map: map)
        }
        #expect(try choose(nil, nil) == [zero, two])
        #expect(try choose(nil, "b") == [zero])
        #expect(try choose(two, "c") == [two])
        #expect(throws: AdministrationError.notReplica(two, target: "b")) { try choose(two, "b") }
        #expect(throws: AdministrationError.leadsAlready(target: "a")) { try choose(zero, "a") }
        let c = try id("c")
        #expect(throws: AdministrationError.notReplica(nil, target: "c")) {
            try NodeAdministrator.choose(nil, of: [zero], for: c, node: own, map: map)
        }
        #expect(try NodeAdministrator.choose(nil, of: [], for: c, node: own, map: map) == [])
    }

    @Test("a node is ready as a member, whatever becomes of the copies that arrive or leave")
    func readiness() throws {
        var state = ClusterState(map: map.begun())
        let (a, b) = (try id("a"), try id("b"))
        func failures(of node: NodeID, hasLeft: Bool = false) throws -> [String] {
            let map = try #require(state.map)
            let leaderless = map.shardIDs.filter { map[$0].lists(node) }.map {
                ShardStatus(
                    shard: $0,
                    role: "follower",
                    term: 1,
                    leader: nil,
                    replicas: [],
                    firstIndex: 1,
                    lastIndex: 0,
                    commitIndex: 0,
                    appliedIndex: 0,
                    sessions: 0,
                    objects: 0
                )
            }
            return NodeAdministrator.checks(leaderless, map, node: node, hasLeft: hasLeft)
                .compactMap { check in check.failure.map { "\(check.name) \($0)" } }
        }
        func apply(_ command: ClusterCommand) { _ = state.apply(command, stamp: 1) { _ in false } }
        apply(.move(ShardID(2), to: b, from: a))
        #expect(try failures(of: a) == ["shard 0 has no leader"])
        #expect(try failures(of: b) == ["shard 0 has no leader", "shard 1 has no leader"])
        apply(.settle(ShardID(2), version: 2))
        #expect(try failures(of: b).count == 3)
        #expect(try failures(of: a, hasLeft: true) == ["node has left the cluster"])
        apply(.join(name: "d", ticket: Array(repeating: 1, count: ClusterNode.ticketBytes), Registration()))
        #expect(try failures(of: NodeID(name: "d")) == ["node is still joining"])
    }

    @Test("IPv6 addresses are told in brackets")
    func brackets() {
        #expect(HostPort.text("::1", 7700) == "[::1]:7700")
        #expect(HostPort.text("10.0.0.1", 7700) == "10.0.0.1:7700")
        #expect(PeerAddress(name: "a", host: "fe80::1", port: 2).text == "a=[fe80::1]:2")
    }
}
