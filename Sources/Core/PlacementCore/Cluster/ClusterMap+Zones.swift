// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A zone, and the shards that would have no majority without it.
package struct ZoneRisk: Sendable, Equatable {
    package let zone: Zone
    package let shards: [ShardID]
}

/// A node without a zone counts as a zone of its own. So a cluster without zones is always spread, and giving its nodes
/// their zones one by one moves only what must move.
extension ClusterMap {
    package var hasZones: Bool { nodes.contains { $0.zone != nil } }

    /// Counts the pairs of these nodes that share a zone. The fewer there are, the better a shard is spread.
    func crowding(_ ids: [NodeID]) -> Int {
        let zones = ids.compactMap { node($0)?.zone }
        return zones.indices.reduce(0) { pairs, place in pairs + zones[..<place].count { $0 == zones[place] } }
    }

    /// The zones whose loss some shard would not survive, sorted by name. Only voters that are not down count.
    package var zoneRisks: [ZoneRisk] {
        guard hasZones else { return [] }
        var exposed = OrderedMap<Zone, [ShardID]>()
        for shard in shardIDs {
            let voters = self[shard].voters
            let living = voters.compactMap(node).filter { $0.state != .down }.map(\.zone)
            for case (let place, let zone?) in living.enumerated() where living.firstIndex(of: zone) == place {
                guard living.count(where: { $0 != zone }) * 2 <= voters.count else { continue }
                exposed[zone] = (exposed[zone] ?? []) + [shard]
            }
        }
        return exposed.keys.map { ZoneRisk(zone: $0, shards: exposed[$0] ?? []) }
    }

    /// The holders whose replica could go to the node without making the shard's spread worse.
    func givers(of shard: ShardPlacement, to target: NodeID) -> [NodeID] {
        let active = shard.holders.filter { node($0)?.state == .active }
        return shard.holders.filter { giver in
            crowding(active.map { $0 == giver ? target : $0 }) <= crowding(active)
        }
    }

    /// Returns the holders after the first exchange on the way to the wanted ones. A shard's leader knows no zones, so
    /// with two exchanges to make it might pair them in a way that gives one zone the majority meanwhile.
    func firstExchange(of shard: ShardPlacement, towards wanted: [NodeID]) -> [NodeID] {
        let (going, coming) = (shard.holders.filter { !wanted.contains($0) }, wanted.filter { !shard.lists($0) })
        guard hasZones, shard.isSettled, going.count > 1, coming.count > 1 else { return wanted }
        let exchanges = going.flatMap { giver in
            let state = node(giver)?.state
            let rank = state == .down ? 0 : state == .draining ? 1 : 2
            return coming.map { taker in (rank: rank, holders: shard.holders.map { $0 == giver ? taker : $0 }) }
        }
        return exchanges.min { ($0.rank, crowding($0.holders)) < ($1.rank, crowding($1.holders)) }?.holders ?? wanted
    }
}
