// SPDX-License-Identifier: Apache-2.0

/// Works out the thousandths of a replica that each node should hold.
enum Shares {
    /// - Parameter zones: for each node, a number that it has in common with the other nodes of its zone.
    static func of(_ weights: [Int], zones: [Int], shards: Int, replicas: Int) -> [Int] {
        let copies = min(replicas, weights.count)
        let groups = zones.indices.map { zone in zones.indices.filter { zones[$0] == zone } }.filter { !$0.isEmpty }
        guard groups.count < weights.count else { return divide(shards * copies * 1_000, by: weights, shards: shards) }
        let members = groups.map { group in group.map { weights[$0] } }
        var shares = weights
        for (zone, portion) in portions(members, copies: copies).enumerated() {
            for (node, share) in zip(groups[zone], divide(portion * shards, by: members[zone], shards: shards)) {
                shares[node] = share
            }
        }
        return shares
    }

    /// Deals the replicas of a thousand shards out to the zones. The spread comes first, and weight only breaks ties.
    private static func portions(_ members: [[Int]], copies: Int) -> [Int] {
        let weights = members.map { $0.reduce(0, +) }
        var portions = members.map { _ in 0 }
        for _ in 0..<1_000 {
            var held = members.map { _ in 0 }
            for _ in 0..<copies {
                let zone = members.indices.lazy.filter { held[$0] < members[$0].count }.min {
                    (held[$0], (portions[$0] + 1) * weights[$1]) < (held[$1], (portions[$1] + 1) * weights[$0])
                }
                guard let zone else { break }
                held[zone] += 1
                portions[zone] += 1
            }
        }
        return portions
    }

    /// A node has at most one replica of each shard, so what a heavy one cannot hold is shared out among the others.
    private static func divide(_ amount: Int, by weights: [Int], shards: Int) -> [Int] {
        var shares = weights
        var (rest, total) = (amount, weights.reduce(0, +))
        var remaining = (rest: rest, total: total)
        for node in weights.indices.sorted(by: { (weights[$1], $0) < (weights[$0], $1) }) {
            shares[node] = min(shards * 1_000, remaining.rest * weights[node] / remaining.total)
            (rest, total) = (rest - shares[node], total - weights[node])
            if shares[node] == shards * 1_000 { remaining = (rest, total) }
        }
        return shares
    }
}
