// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclinePlacementCore

@Suite("Moves that cannot end")
struct StuckMoveTests {
    @Test("two shards that wait for a dead node do not wait for each other's turn at a node")
    func deadHolder() throws {
        var cluster = try TestCluster(shards: 2)
        cluster.ask(.configure([ClusterSetting(.moves, 0), ClusterSetting(.movesIn, 1)]))
        for name in ["node-3", "node-4", "node-5"] { cluster.join(name) }
        cluster.run(6)
        cluster.movesEnd = false
        for (shard, target) in [(ShardID(0), "node-3"), (ShardID(1), "node-4")] {
            cluster.apply(.move(shard, to: cluster.id(target), from: cluster.id("node-0")))
            cluster.apply(.move(shard, to: cluster.id("node-5"), from: cluster.id("node-1")))
        }
        for name in ["node-0", "node-1"] { cluster.apply(.leave(cluster.id(name))) }
        cluster.silent = ["node-5"]
        cluster.run(4)
        cluster.apply(.remove(cluster.id("node-5")))
        try #require(cluster.copies(on: "node-5") == 2)
        cluster.run(5)
        #expect(cluster.copies(on: "node-5") < 2)
    }
}
