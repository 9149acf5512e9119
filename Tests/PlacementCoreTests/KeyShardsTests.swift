// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclinePlacementCore

@Suite("The driver moves slots until the keys are in as many shards as are wanted")
struct KeyShardsTests {
    private var cluster: TestCluster

    init() throws {
        cluster = try TestCluster(shards: 8)
        cluster.run(6)
    }

    private var shards: [Int] { cluster.map.layout.places.map { Int($0.target.rawValue) } }

    @discardableResult
    private mutating func want(_ count: UInt64) -> ClusterRefusal? {
        cluster.ask(.configure([ClusterSetting(.keyShards, count)]))
    }

    @Test("nothing moves until it is asked for, and a map without moves has its older bytes")
    mutating func untouched() {
        cluster.run(30)
        var older = cluster.map
        older.level = ClusterMap.pieceLevel - 1
        var (one, other) = (ByteWriter(), ByteWriter())
        var previous = cluster.map
        previous.level = ClusterMap.pieceLevel
        one.put(previous)
        other.put(older)
        #expect(shards == Array(0..<8) && one.bytes.count == other.bytes.count)
    }

    @Test(
        "one slot moves at a time, and the system shard gets keys only with all others",
        arguments: [(1, [1, 1, 1, 1, 1, 1, 1, 1]), (3, [3, 1, 2, 3, 1, 2, 3, 1])] as [(UInt64, [Int])]
    )
    mutating func gather(count: UInt64, expected: [Int]) throws {
        want(count)
        cluster.run(20) { #expect($0.layout.places.count(where: \.isMoving) <= 1) }
        #expect(shards == expected && cluster.map.slotsToMove == 0)
        var writer = ByteWriter()
        writer.put(cluster.map)
        var reader = ByteReader(writer.bytes)
        #expect(try reader.read() == cluster.map)
        want(8)
        cluster.run(20)
        #expect(shards == Array(0..<8))
    }

    @Test("a new goal or moves=off lets the slot that is under way arrive first")
    mutating func newGoal() {
        want(1)
        cluster.run(1)
        cluster.ask(.configure([ClusterSetting(.keyShards, 8), ClusterSetting(.moves, 0)]))
        cluster.run(10)
        #expect(shards == [1] + Array(1..<8) && cluster.map.slotsToMove == 1)
        cluster.ask(.configure([ClusterSetting(.moves, 1)]))
        cluster.run(5)
        #expect(shards == Array(0..<8))
    }

    private mutating func found(keyShards: Int) {
        for command in cluster.map.firstLayout(keyShards: keyShards) { cluster.apply(command) }
        cluster.run(1)
    }

    @Test(
        "a new cluster has its keys in one shard if each node holds everything, or in as many as it is told",
        arguments: [(3, 0, 1), (1, 0, 1), (4, 0, 8), (4, 1, 1), (3, 2, 2), (3, 1_024, 8)]
    )
    mutating func first(nodes: Int, setting: Int, expected: Int) throws {
        cluster = try TestCluster(nodes: nodes, shards: 8)
        cluster.run(6)
        found(keyShards: setting)
        #expect(Set(shards).count == expected && cluster.map.slotsToMove == 0)
        #expect(cluster.map[.keyShards] == UInt64(min(setting, 8)))
    }

    @Test(
        "auto spreads the keys once there are more nodes than replicas and room is needed, and never gathers them",
        arguments: [(0, true, true), (0, true, false), (0, false, true), (1, true, true)]
    )
    mutating func automatic(setting: Int, grows: Bool, needsRoom: Bool) {
        found(keyShards: setting)
        if grows { cluster.join("node-3") }
        cluster.needsRoom = needsRoom
        cluster.run(60)
        cluster.needsRoom = false
        cluster.run(30)
        #expect(Set(shards).count == (setting == 0 && grows && needsRoom ? 8 : 1))
    }

    @Test("after auto, the keys go on to the goal that they had")
    mutating func backToAuto() {
        want(3)
        cluster.run(2)
        want(0)
        cluster.run(20)
        #expect(Set(shards) == [1, 2, 3])
    }

    @Test("a slot that waits for room does not keep the others from going back")
    mutating func stuck() {
        cluster.stuckSlot = 4
        want(1)
        cluster.run(20)
        #expect(shards == [1, 1, 1, 1, 1, 5, 6, 7])
        want(8)
        cluster.run(20)
        #expect(shards == [0, 1, 2, 3, 1, 5, 6, 7])
        cluster.stuckSlot = nil
        cluster.run(5)
        #expect(shards == Array(0..<8))
    }

    @Test("more shards than the cluster has are refused")
    mutating func tooMany() {
        let refusal = want(9)
        #expect(refusal == .invalid)
    }

    @Test("the shard with all keys keeps the leader that its writers have chosen")
    mutating func leader() throws {
        want(1)
        cluster.run(20)
        let writer = cluster.map[ShardID(1)].holders[1]
        cluster.writes = [try #require(cluster.map.name(of: writer)): 100]
        cluster.run(20)
        cluster.writes = [:]
        cluster.run(100) { #expect($0[ShardID(1)].holders[0] == writer) }
    }
}
