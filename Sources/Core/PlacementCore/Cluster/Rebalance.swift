// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension PlacementPlanner {
    /// Returns the holders that each shard should have, with its preferred leader first.
    ///
    /// Replicas stay where they are, missing ones go to nodes with room, and each shard is spread over the zones. Then
    /// replicas move from the fullest node to the emptiest while one is 10 % off its share, as far as that keeps the
    /// spread. The result depends on the arguments alone and is its own successor, so nothing goes to and fro.
    ///
    /// - Parameter avoided: these nodes keep what they have, but get nothing more.
    /// - Parameter misfits: these nodes are not given these shards.
    package static func adapt(_ map: ClusterMap, avoiding avoided: [NodeID] = [], misfits: [Misfit] = []) -> [[NodeID]]
    {
        var plan = Rebalance(map, avoided: avoided, misfits: misfits)
        for shard in map.shards.indices { plan.complete(shard) }
        for shard in map.shards.indices where map.hasZones { while plan.spread(shard) {} }
        while plan.moveOne() {}
        while plan.spreadLeaders() {}
        return map.shards.indices.map(plan.result)
    }
}

/// Works on the active nodes, each known by its position among them.
private struct Rebalance {
    private let map: ClusterMap
    private let ids: [NodeID]
    /// For each node, whether it may be given each shard.
    private var takes: [[Bool]]
    /// For each node, the first node of its zone, or itself if it has none.
    private let zones: [Int]
    /// The thousandths of a replica that each node should hold.
    private let shares: [Int]
    /// For each shard and node, this says how many nodes come before it clockwise on the ring.
    private let ranks: [[Int]]
    private var holders: [[Int]]
    private var loads: [Int]

    init(_ map: ClusterMap, avoided: [NodeID], misfits: [Misfit]) {
        let active = map.nodes.filter { $0.state == .active }
        let ids = active.map(\.id)
        (self.map, self.ids) = (map, ids)
        takes = ids.map { Array(repeating: !avoided.contains($0), count: map.shards.count) }
        for misfit in misfits {
            if let node = ids.firstIndex(of: misfit.node) { takes[node][Int(misfit.shard.rawValue)] = false }
        }
        zones = active.enumerated().map { place, node in
            node.zone.flatMap { zone in active.firstIndex { $0.zone == zone } } ?? place
        }
        let weights = active.map(\.registration.weight)
        shares = Shares.of(weights, zones: zones, shards: map.shards.count, replicas: map.replicas)
        ranks = Self.ranks(active, map)
        holders = map.shards.map { shard in
            shard.holders.filter { shard.voters.contains($0) || !avoided.contains($0) }.compactMap(ids.firstIndex)
        }
        loads = ids.map { _ in 0 }
        for node in holders.joined() { loads[node] += 1 }
    }

    /// The ring only breaks ties, so a cluster that is too large for one goes by the order of the names.
    private static func ranks(_ nodes: [ClusterNode], _ map: ClusterMap) -> [[Int]] {
        let members = nodes.map { HashRing.Member(name: Name($0.name)) }
        let ring = try? HashRing(members: members, virtualNodes: map.virtualNodes)
        return map.shardIDs.map { shard in
            var (ranks, seen) = (nodes.map { _ in nodes.count }, 0)
            ring?.visitOwners(from: HashRing.position(of: shard)) { owner in
                if ranks[owner] == nodes.count { (ranks[owner], seen) = (seen, seen + 1) }
                return seen < nodes.count
            }
            return ranks
        }
    }

    private func excess(_ node: Int) -> Int { loads[node] * 1_000 - shares[node] }

    /// Taking the shard would cost the node no transfer.
    private func has(_ node: Int, _ shard: Int) -> Bool { map.shards[shard].voters.contains(ids[node]) }

    /// Counts the shard's other holders in the node's zone, apart from one that is to go.
    private func neighbours(_ node: Int, _ shard: Int, without giver: Int? = nil) -> Int {
        holders[shard].count { zones[$0] == zones[node] && $0 != node && $0 != giver }
    }

    /// The holder with the highest value is the first to give the shard up.
    private func surplus(_ node: Int, _ shard: Int) -> (Int, Int) { (neighbours(node, shard), excess(node)) }

    private mutating func move(_ shard: Int, from giver: Int, to taker: Int) {
        holders[shard] = holders[shard].map { $0 == giver ? taker : $0 }
        loads[giver] -= 1
        loads[taker] += 1
    }

    /// Gives the shard as many active holders as it should have, as far as there are any.
    mutating func complete(_ shard: Int) {
        while holders[shard].count > map.replicas {
            guard let node = holders[shard].reversed().max(by: { surplus($0, shard) < surplus($1, shard) })
            else { return }
            holders[shard].removeAll { $0 == node }
            loads[node] -= 1
        }
        while holders[shard].count < map.replicas {
            let able = ids.indices.filter { !holders[shard].contains($0) && (takes[$0][shard] || has($0, shard)) }
            guard let node = able.min(by: { cost($0, shard) < cost($1, shard) }) else { return }
            holders[shard].append(node)
            loads[node] += 1
        }
    }

    /// The node with the lowest value is the first to take the shard.
    private func cost(_ node: Int, _ shard: Int) -> (Int, Int, Int, Int) {
        let overload = max(0, loads[node] + 1 - shares[node] / 1_000)
        return (neighbours(node, shard), has(node, shard) ? 0 : 1, overload, ranks[shard][node])
    }

    /// Moves one replica from the zone that has most of the shard to one that has at least two fewer. That is done for
    /// a shard that was moved by hand too, which may have happened before the nodes had zones.
    mutating func spread(_ shard: Int) -> Bool {
        let able = ids.indices.filter { takes[$0][shard] && !holders[shard].contains($0) }
        guard let giver = holders[shard].reversed().max(by: { surplus($0, shard) < surplus($1, shard) }),
            let taker = able.min(by: { cost($0, shard) < cost($1, shard) }),
            neighbours(taker, shard) < neighbours(giver, shard)
        else { return false }
        move(shard, from: giver, to: taker)
        return true
    }

    /// Each move brings two nodes closer to their shares, so the moves come to an end.
    mutating func moveOne() -> Bool {
        let order = ids.indices.sorted { (excess($0), $0) < (excess($1), $1) }
        for full in order.reversed() {
            let isOver = loads[full] > max((shares[full] + 999) / 1_000, shares[full] * 11 / 10_000)
            for empty in order {
                guard excess(full) - excess(empty) > 1_000 else { break }
                let isUnder = loads[empty] < min(shares[empty] / 1_000, (shares[empty] * 9 + 9_999) / 10_000)
                guard isOver || isUnder, let shard = cheapestShard(from: full, to: empty) else { continue }
                move(shard, from: full, to: empty)
                return true
            }
        }
        return false
    }

    /// The system shard goes last, because the leases of all caches depend on it.
    private func cheapestShard(from full: Int, to empty: Int) -> Int? {
        func cost(_ shard: Int) -> (Int, Int, Int) {
            let transfers = (has(empty, shard) ? 0 : 1) - (has(full, shard) ? 0 : 1)
            return (transfers, shard == 0 ? 1 : 0, ranks[shard][empty] - ranks[shard][full])
        }
        return holders.indices.lazy
            .filter { holders[$0].contains(full) && !holders[$0].contains(empty) && !map.shards[$0].isPinned }
            .filter { takes[empty][$0] && neighbours(empty, $0, without: full) <= neighbours(full, $0) }
            .min { cost($0) < cost($1) }
    }

    /// Passes one leadership along a shortest chain of shards to a node that leads two fewer.
    mutating func spreadLeaders() -> Bool {
        var led: [[Int]] = ids.map { _ in [] }
        for (shard, nodes) in holders.enumerated() { if let first = nodes.first { led[first].append(shard) } }
        // The leader of a shard with all keys follows its writers.
        let followed = map.keyShard.map { Int($0.rawValue) }
        let fewest = led.map(\.count).min() ?? 0
        for start in ids.indices.sorted(by: { (led[$1].count, $0) < (led[$0].count, $1) }) {
            guard led[start].count >= fewest + 2 else { break }
            var reached: [(from: Int, shard: Int)?] = ids.map { _ in nil }
            var (queue, next) = ([start], 0)
            while next < queue.count {
                var node = queue[next]
                next += 1
                guard led[node].count + 2 > led[start].count else {
                    while let (from, shard) = reached[node] {
                        holders[shard] = [node] + holders[shard].filter { $0 != node }
                        node = from
                    }
                    return true
                }
                for shard in led[node] where shard != followed {
                    for other in holders[shard] where other != start && reached[other] == nil {
                        reached[other] = (node, shard)
                        queue.append(other)
                    }
                }
            }
        }
        return false
    }

    /// A node that is leaving or down stays a holder while nobody can take its place.
    func result(_ shard: Int) -> [NodeID] {
        let placed = map.shards[shard]
        let staying: [NodeID] =
            placed.voters.filter { map.node($0)?.state == .draining }
            + placed.voters.filter { map.node($0)?.state == .down }
        return Array((holders[shard].map { ids[$0] } + staying).prefix(map.replicas))
    }
}
