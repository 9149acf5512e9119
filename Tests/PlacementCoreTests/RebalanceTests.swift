// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineTestSupport
import Testing

@testable import SynclinePlacementCore

@Suite("Rebalancing")
struct RebalanceTests {
    /// Carries out the plan at once, checks that it is its own successor, and returns how many copies were made.
    private func adapt(_ map: inout ClusterMap) -> Int {
        var made = 0
        for (shard, holders) in PlacementPlanner.adapt(map).enumerated() {
            made += holders.count { !map.shards[shard].holders.contains($0) }
            map.shards[shard].place(holders, version: 1)
            map.shards[shard].settle()
        }
        #expect(PlacementPlanner.adapt(map) == map.shards.map(\.holders))
        return made
    }

    private func loads(_ map: ClusterMap) -> [Int] {
        map.nodes.map { node in map.shards.count { $0.holders.contains(node.id) } }
    }

    /// docs/PERFORMANCE.md has these bounds.
    @Test(
        "from 3 nodes up and back, one at a time, little moves and no node has much more than the mean",
        .tags(.deep),
        .tiered,
        arguments: [(shards: 256, nodes: 100, busiest: 1.12), (16, 12, 1.15)]
    )
    func differential(shards: Int, nodes: Int, busiest: Double) throws {
        var map = try TestCluster(shards: shards).map
        var random = SeededRandom(seed: 3)
        var worst = (join: 0.0, leave: 0.0, busiest: 0.0)
        for count in Array(4...nodes) + (3..<nodes).reversed() {
            if count > map.nodes.count {
                map.nodes.append(ClusterNode(name: "node-\(count - 1)"))
                map.sortNodes()
                worst.join = max(worst.join, Double(adapt(&map) * count) / Double(shards * 3))
            } else {
                let place = Int(random.below(UInt64(count + 1)))
                let held = loads(map)[place]
                map.nodes[place].state = .draining
                worst.leave = max(worst.leave, Double(adapt(&map)) / Double(held))
                map.nodes.remove(at: place)
            }
            worst.busiest = max(worst.busiest, Double((loads(map).max() ?? 0) * count) / Double(shards * 3))
            let led = map.nodes.map { node in map.shards.count { $0.holders[0] == node.id } }
            #expect((led.max() ?? 0) - (led.min() ?? 0) <= 1)
            #expect(map.isValid && map.shards.allSatisfy { $0.holders.count == 3 })
        }
        #expect(worst.join <= 1.0 && worst.leave <= 1.13 && worst.busiest <= busiest, "\(worst)")
    }

    @Test("a node holds copies by its weight, but at most one of each shard")
    func weights() throws {
        var map = try TestCluster(nodes: 7, shards: 64).map
        map.nodes[0].registration.weight = 100_000
        map.nodes[1].registration.weight = 3_000
        _ = adapt(&map)
        for (load, share) in zip(loads(map), [64, 48, 16, 16, 16, 16, 16]) { #expect(abs(load - share) * 10 <= share) }
    }
}
