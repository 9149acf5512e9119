// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclinePlacementCore

@Suite("Placement without zones")
struct ReleasedPlacementTests {
    /// Sums up the holders of every second while nodes join, leave, die and fill up, and an operator interferes.
    private func history(seed: UInt64) throws -> UInt64 {
        var (cluster, random, hash) = (try TestCluster(nodes: 5), SeededRandom(seed: seed), UInt64(0))
        func draw<Element>(_ choices: [Element]) -> Element { choices[Int(random.below(UInt64(choices.count)))] }
        cluster.ask(.configure([ClusterSetting(.replaceAfter, 15_000)]))
        for round in 0..<40 {
            let node = draw(cluster.map.nodes)
            switch draw(Array(0..<8)) {
            case 0, 1, 2: cluster.join("new-\(round)", weight: draw([500, 1_000, 1_000, 3_000]))
            case 3: cluster.ask(.leave(node.id))
            case 4: cluster.silent = [node.name]
            case 5: cluster.full = [node.name]
            case 6: cluster.ask(.move(draw(cluster.map.shardIDs), to: node.id, from: nil))
            default: cluster.ask(.configure([ClusterSetting(.replicas, draw([1, 3, 3, 5]))]))
            }
            cluster.run(draw([1, 3, 20])) { map in
                hash = map.shards.flatMap(\.holders).reduce(hash) { StableHash.combine($0, $1.rawValue) }
            }
        }
        return hash
    }

    /// The hashes come from the driver of commit fb1f45c.
    @Test("the driver sets the same goals in the same order as that of the last release")
    func asReleased() throws {
        let hashes = try (1...4).map { String(try history(seed: $0), radix: 16) }
        #expect(hashes == ["245fb3d317a09762", "76e4c9328ce4f7bd", "94655ce26f189b86", "63a2fd2428297672"])
    }
}
