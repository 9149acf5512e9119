// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclinePlacementCore

extension TestCluster {
    /// Each letter is a node's zone, and a dash is a node without one.
    fileprivate init(_ layout: String, shards: Int = 16, replicas: Int = 3) throws {
        try self.init(nodes: layout.count, shards: shards, replicas: replicas)
        for (number, letter) in layout.enumerated() { zones["node-\(number)"] = Zone(String(letter)) }
    }

    fileprivate var loads: [Int] { map.nodes.map { copies(on: $0.name) } }

    /// The different ways in which the shards lie in the zones, such as `aab`.
    fileprivate var spreads: Set<String> { Set(map.shards.map { map.letters($0.holders) }) }

    /// Runs until the driver rests, and returns how many replicas were made.
    @discardableResult
    fileprivate mutating func rest() -> Int {
        var (made, last) = (0, map)
        run(120) { map in
            for (old, new) in zip(last.shards, map.shards) { made += new.holders.count { !old.lists($0) } }
            last = map
        }
        run(30)
        #expect(map == last, "The driver does not come to rest.")
        return made
    }
}

extension ClusterMap {
    fileprivate func letters(_ ids: [NodeID]) -> String {
        ids.map { node($0)?.zone?.description ?? "-" }.sorted().joined()
    }
}

@Suite("Zones")
struct ZoneTests {
    @Test(
        "shards are spread over as many zones as there are, and then the load is balanced",
        arguments: [
            ("aabbcc", 3, ["abc"], [8, 8, 8, 8, 8, 8]), ("aaaabbc", 3, ["abc"], [4, 4, 4, 4, 8, 8, 16]),
            ("aaaab", 3, ["aab"], [8, 8, 8, 8, 16]), ("aaabbb", 3, ["aab", "abb"], [8, 8, 8, 8, 8, 8]),
            ("aaaabbbbc", 5, ["aabbc"], [8, 8, 8, 8, 8, 8, 8, 8, 16]), ("aaaa--", 3, ["--a"], [4, 4, 4, 4, 16, 16]),
            ("aaaa", 3, ["aaa"], [12, 12, 12, 12]),
        ]
    )
    func spread(layout: String, replicas: Int, spreads: [String], loads: [Int]) throws {
        var cluster = try TestCluster(layout, replicas: replicas)
        cluster.rest()
        #expect(cluster.spreads == Set(spreads))
        #expect(zip(cluster.loads, loads).allSatisfy { abs($0 - $1) <= 1 }, "\(cluster.loads)")
    }

    @Test("for any zones and weights, a plan uses as many zones as it can and is its own successor")
    func randomLayouts() throws {
        var random = SeededRandom(seed: 4)
        for _ in 0..<60 {
            var map = try TestCluster(nodes: 3 + Int(random.below(10)), replicas: 1 + Int(random.below(5))).map
            let count = 1 + random.below(5)
            for place in map.nodes.indices {
                map.nodes[place].zone = Zone("\(random.below(count))")
                map.nodes[place].registration.weight = [1, 1_000, 1_000, 100_000][Int(random.below(4))]
            }
            let (plan, zones) = (PlacementPlanner.adapt(map), Set(map.letters(map.nodes.map(\.id))))
            for (shard, holders) in plan.enumerated() {
                #expect(Set(map.letters(holders)).count == min(zones.count, map.replicas))
                map.shards[shard].place(holders, version: 1)
                map.shards[shard].settle()
            }
            #expect(PlacementPlanner.adapt(map) == plan)
        }
    }

    @Test("a new cluster is spread within seconds, the system shard too, and before anything moves for balance")
    func soon() throws {
        var cluster = try TestCluster("aabbcc")
        let first = cluster.map
        cluster.run(1)
        #expect(cluster.map.letters(first[.system].holders) != "abc" && !cluster.map.zoneRisks.isEmpty)
        let spread = first.shardIDs.filter { cluster.map.letters(first[$0].holders) == "abc" }
        cluster.run(12) { map in
            guard map.shards.contains(where: { map.letters($0.holders) != "abc" }) else { return }
            #expect(spread.allSatisfy { map[$0].version == 0 })
        }
        #expect(cluster.spreads == ["abc"] && cluster.map.zoneRisks == [])
    }

    @Test("weights count within a zone, and between zones where there are more of them than replicas")
    func weights() throws {
        for (layout, wanted) in [("aabc", [48, 16, 64, 64]), ("aabbccdd", [48, 16, 21, 21, 21, 21, 21, 21])] {
            var cluster = try TestCluster(layout, shards: 64)
            var heavy = Registration()
            (heavy.incarnation, heavy.weight) = (1, 3_000)
            cluster.apply(.register(cluster.id("node-0"), heavy))
            cluster.rest()
            #expect(zip(cluster.loads, wanted).allSatisfy { abs($0 - $1) * 10 <= $1 }, "\(cluster.loads)")
        }
    }

    @Test("zones that every shard meets already move nothing, and a node that joins takes only from its own zone")
    func minimal() throws {
        var cluster = try TestCluster(nodes: 5)
        cluster.rest()
        for number in 0..<5 {
            cluster.zones["node-\(number)"] = Zone("z\(number)")
            #expect(cluster.rest() == 0)
        }
        cluster = try TestCluster("abc")
        cluster.rest()
        cluster.zones["node-3"] = Zone("b")
        cluster.join("node-3")
        #expect(cluster.rest() == 8 && cluster.loads == [16, 8, 16, 8])
    }

    @Test("a shard exchanges one replica at a time, so no move takes it out of a zone meanwhile")
    func oneAtATime() throws {
        var cluster = try TestCluster("aabbcc")
        cluster.rest()
        for name in ["node-0", "node-2", "node-4"] { cluster.ask(.leave(cluster.id(name))) }
        cluster.run(60) { map in
            #expect(map.shards.allSatisfy { $0.arriving.count <= 1 && map.letters($0.holders) == "abc" })
        }
        #expect(cluster.loads == [16, 16, 16])
    }

    @Test("a lost zone is replaced but stays in the map, and the spread is repaired when its nodes return one by one")
    func lostZone() throws {
        var cluster = try TestCluster("aabbcc")
        cluster.rest()
        cluster.silent = ["node-4", "node-5"]
        #expect(cluster.rest() == 0)
        cluster.run(450)
        cluster.rest()
        #expect(cluster.spreads == ["aab", "abb"] && cluster.loads.suffix(2) == [0, 0])
        #expect(cluster.loads.prefix(4).allSatisfy { abs($0 - 12) * 10 <= 12 })
        let exposed = ["aab", "abb"].map { [map = cluster.map] spread in
            map.shardIDs.filter { map.letters(map[$0].holders) == spread }
        }
        #expect(cluster.map.zoneRisks.map(\.shards) == exposed)
        var givenUp = cluster
        givenUp.ask(.remove(cluster.id("node-4")))
        givenUp.run(1)
        #expect(givenUp.map.removed == [cluster.id("node-4")])
        cluster.silent = ["node-5"]
        cluster.rest()
        #expect(cluster.spreads == ["abc"] && cluster.state(of: "node-5") == .down)
        var patient = cluster
        patient.ask(.configure([ClusterSetting(.replaceAfter, 0)]))
        patient.run(460)
        #expect(patient.map.removed.isEmpty)
        var alone = cluster
        alone.run(460)
        #expect(alone.map.removed == [cluster.id("node-5")])
        cluster.silent = []
        cluster.rest()
        #expect(cluster.spreads == ["abc"] && cluster.loads == [8, 8, 8, 8, 8, 8] && cluster.map.zoneRisks == [])
    }

    @Test("a dead node's replicas are rebuilt in its zone, and the node is removed")
    func deadNode() throws {
        var cluster = try TestCluster("aabbcc")
        cluster.rest()
        cluster.silent = ["node-5"]
        cluster.run(590)
        #expect(cluster.rest() == 8 && cluster.loads == [8, 8, 8, 8, 16])
    }

    @Test("a node in a new zone is spread anew, unless moves are off, and fewer replicas keep the spread")
    func changes() throws {
        var cluster = try TestCluster("aabbcc", replicas: 5)
        cluster.rest()
        cluster.ask(.configure([ClusterSetting(.replicas, 3)]))
        cluster.rest()
        #expect(cluster.spreads == ["abc"])
        cluster.ask(.configure([ClusterSetting(.moves, 0)]))
        cluster.zones["node-5"] = Zone("a")
        #expect(cluster.rest() == 0)
        let exposed = cluster.map.shardIDs.filter { cluster.map[$0].lists(cluster.id("node-5")) }
        #expect(cluster.map.zoneRisks.map(\.shards) == [exposed] && cluster.map.zoneRisks[0].zone == Zone("a"))
        cluster.ask(.configure([ClusterSetting(.moves, 1)]))
        cluster.rest()
        #expect(cluster.spreads == ["abc"] && cluster.copies(on: "node-4") == 16)
    }

    @Test("a move by hand takes the replica from the target's zone, and is refused from another")
    func byHand() throws {
        var cluster = try TestCluster("aabbcc")
        cluster.rest()
        let shard = ShardID(1)
        let holders = cluster.map[shard].holders
        for target in cluster.map.nodes where !holders.contains(target.id) {
            for source in holders where cluster.map.node(source)?.zone != target.zone {
                #expect(cluster.ask(.move(shard, to: target.id, from: source)) == .conflict)
            }
            var moved = cluster
            #expect(moved.ask(.move(shard, to: target.id, from: nil)) == nil)
            #expect(moved.map[shard].holders.contains(target.id) && moved.spreads == ["abc"])
        }
    }

    @Test("a move that ends just before it is called off is not taken back")
    func overtaken() throws {
        var cluster = try TestCluster("aab", shards: 1)
        (cluster.zones["node-3"], cluster.movesEnd) = (Zone("c"), false)
        cluster.join("node-3")
        cluster.run(5)
        let (arriving, begun) = (cluster.map[.system], cluster.map)
        cluster.full = ["node-3"]
        cluster.run(1)
        #expect(cluster.spreads == ["aab"])
        // The driver's command comes too late.
        cluster.state = ClusterState(map: begun)
        cluster.apply(.settle(.system, version: arriving.version))
        cluster.run(120)
        #expect(cluster.spreads == ["abc"])
    }

    @Test("no zone enters the map while a node lacks level 4, and finishing the upgrade says so or gives that node up")
    func upgrade() throws {
        var cluster = try TestCluster("aabbc-")
        var map = cluster.map
        (map.level, map.nodes[5].registration.level) = (3, 3)
        cluster.state = ClusterState(map: map)
        let old = map.nodes[5].id
        cluster.apply(.setZone(map.nodes[0].id, Zone("a")))
        cluster.rest()
        #expect(!cluster.map.hasZones && cluster.map.level == 3)
        #expect(cluster.ask(.finishUpgrade(without: [old])) == .upgradeFirst)
        cluster.silent = ["node-5"]
        cluster.run(5)
        #expect(cluster.ask(.finishUpgrade(without: [])) == .upgradeFirst)
        #expect(cluster.ask(.finishUpgrade(without: [old])) == nil)
        cluster.rest()
        #expect(cluster.map.level == 8 && cluster.spreads == ["abc"] && cluster.ask(.setZone(old, nil)) == .invalid)
    }

    @Test("an older node that is down keeps the way back open until it is given up")
    func wayBack() throws {
        var cluster = try TestCluster("---")
        var map = cluster.map
        (map.level, map.nodes[2].registration.level) = (3, 3)
        (cluster.state, cluster.silent) = (ClusterState(map: map), ["node-2"])
        cluster.run(700)
        #expect(cluster.state(of: "node-2") == .down && cluster.map.level == 3)
        #expect(cluster.ask(.finishUpgrade(without: [])) == .upgradeFirst)
        #expect(cluster.ask(.finishUpgrade(without: [map.nodes[2].id])) == nil)
        cluster.run(5)
        #expect(cluster.map.level == 8)
    }

    @Test("a zone's name is a value of a Kubernetes label")
    func names() {
        let longest = String(repeating: "a", count: 63)
        for name in ["eu-west-1a", "1", "Rack_7.row-2", longest] { #expect(Zone(name)?.description == name) }
        for name in ["", "-a", "a.", "a b", "a/b", "ä", "a\n", "@", "{", longest + "a"] { #expect(Zone(name) == nil) }
    }
}
