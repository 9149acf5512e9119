// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclinePlacementCore

@Suite("Whatever moves data asks first whether it fits")
struct RoomTests {
    private static let plenty = 1 << 30

    /// Each of the 16 slots has 100 bytes of keys.
    private func cluster(nodes: Int, _ room: NodeRoom, evicts: Bool = false) throws -> TestCluster {
        var cluster = try TestCluster(nodes: nodes)
        cluster.size = { shard, map in
            var size = ShardSize(shard: shard)
            size.keyBytes = 100 * map.layout.places.count { $0.target == shard }
            size.keptKeyBytes = evicts ? 0 : size.keyBytes
            size.memoryBytes = size.keyBytes
            size.stateBytes = size.keyBytes
            return size
        }
        for number in 0..<8 { cluster.capacities["node-\(number)"] = room }
        cluster.run(70)
        return cluster
    }

    private func room(_ lack: Misfit.Lack, _ bytes: Int) -> NodeRoom {
        NodeRoom(
            storeLimit: lack == .store ? bytes : Self.plenty,
            memoryBytes: lack == .memory ? bytes : Self.plenty,
            diskBytes: lack == .disk ? bytes : Self.plenty
        )
    }

    private func obstacles(_ cluster: TestCluster) -> [String] {
        cluster.driver.obstacles(cluster.map, now: cluster.now)
    }

    private func makeRoom(in cluster: inout TestCluster) {
        cluster.capacities = cluster.capacities.mapValues { _ in room(.store, Self.plenty) }
        cluster.run(60)
    }

    @Test(
        "a leave waits, says why, and ends when there is room",
        arguments: [(Misfit.Lack.store, false, 12), (.store, true, 12), (.memory, false, 14), (.disk, false, 13)]
    )
    func leave(lack: Misfit.Lack, evicts: Bool, most: Int) throws {
        var cluster = try cluster(nodes: 5, room(lack, 1_400), evicts: evicts)
        for name in ["node-3", "node-4"] { #expect(cluster.ask(.leave(cluster.id(name))) == nil) }
        cluster.run(60)
        #expect((0..<3).map { cluster.copies(on: "node-\($0)") } == [most, most, most])
        #expect(cluster.map.missingCopies(of: .system) == 0 && cluster.map.nodes.count > 3)
        #expect(obstacles(cluster).count == 3 && obstacles(cluster).allSatisfy { $0.contains("its \(lack) has too") })
        makeRoom(in: &cluster)
        #expect(cluster.map.nodes.count == 3 && obstacles(cluster).isEmpty)
    }

    @Test("a replacement may fill a store and evict, but no more", arguments: [false, true])
    func replacement(evicts: Bool) throws {
        var cluster = try cluster(nodes: 4, room(.store, 1_400), evicts: evicts)
        cluster.silent = ["node-3"]
        cluster.run(700)
        #expect((0..<3).map { cluster.copies(on: "node-\($0)") } == (evicts ? [16, 16, 16] : [14, 14, 14]))
        #expect(obstacles(cluster).isEmpty == evicts)
    }

    @Test("the keys of a full cache go to an empty node, and pass over one whose disk is too small")
    func fullCache() throws {
        var cluster = try cluster(nodes: 3, room(.store, 1_600), evicts: true)
        cluster.ask(.configure([ClusterSetting(.keyShards, 1)]))
        cluster.run(40)
        cluster.capacities["node-3"] = room(.disk, 3_000)
        cluster.join("node-3")
        cluster.run(70)
        #expect(cluster.ask(.move(ShardID(1), to: cluster.id("node-3"), from: nil)) == .conflict)
        cluster.ask(.leave(cluster.id("node-0")))
        cluster.run(30)
        #expect(obstacles(cluster) == ["node-3 gets no copy of shard 1, because its disk has too little room."])
        cluster.join("node-4")
        cluster.run(70)
        #expect(cluster.state(of: "node-0") == nil && cluster.map[ShardID(1)].voters.contains(cluster.id("node-4")))
    }

    @Test("a gathering stops while the next snapshot still fits, and can be taken back")
    func gathering() throws {
        var cluster = try cluster(nodes: 3, room(.disk, 2_500))
        cluster.ask(.configure([ClusterSetting(.keyShards, 1)]))
        cluster.run(60)
        #expect(cluster.map.slotsToMove == 8 && cluster.map.layout.places.allSatisfy { !$0.isMoving })
        #expect(obstacles(cluster).first?.hasPrefix("Keys wait to move to shard 1, because the disk of node-") == true)
        cluster.ask(.configure([ClusterSetting(.keyShards, 16)]))
        cluster.run(60)
        #expect(cluster.map.slotsToMove == 0 && obstacles(cluster).isEmpty)
    }

    @Test("a report carries its room") func report() throws {
        let cluster = try cluster(nodes: 3, room(.disk, 2_500))
        var report = MemberReport()
        report.room = cluster.room(of: cluster.map.nodes[0])
        var writer = ByteWriter()
        writer.put(report)
        var reader = ByteReader(writer.bytes)
        #expect(try reader.read() == report && report.room?.led.isEmpty == false)
    }
}
