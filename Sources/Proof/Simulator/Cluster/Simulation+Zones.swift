// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore

/// The faults of zones, and the checks of the spread. The checks count for themselves, without the planner's help.
extension Simulation {
    /// A shard of which the map did not warn must keep a majority.
    func loseZone() -> Bool {
        guard let map = committedMap, let zone = anyNode().zone else { return false }
        let isKnown = map.nodes.allSatisfy { member in positions[member.id].map { nodes[$0].zone } == member.zone }
        let warned = map.zoneRisks.first { $0.zone == zone }?.shards ?? []
        for shard in map.shardIDs where isKnown && map[shard].isSettled && !warned.contains(shard) {
            let membership = checkers.memberships[Int(shard.rawValue)].committed
            guard membership.voters.allSatisfy({ map.node($0.node)?.state != .down }) else { continue }
            probes.hit(.zoneLostSafely)
            violations.expect(
                membership.hasQuorum { map.node($0.node)?.zone != zone },
                .zones,
                "\(shard) loses its majority with the zone \(zone), and the map did not warn of that"
            )
        }
        let outage = nemesis.random.interval(from: .milliseconds(1_000), to: .milliseconds(10_000))
        for node in present.map({ nodes[$0] }) where node.zone == zone && node.isUp {
            kill(node)
            let delay = nemesis.random.interval(from: .zero, to: .milliseconds(1_000))
            queue.schedule(.restart(node: node.index), at: now + outage + delay)
        }
        return true
    }

    func changeZone() -> Bool {
        let node = anyNode()
        guard node.isUp, let zone = draw(swarm.growth?.zones ?? []), zone != node.zone else { return false }
        killForAWhile(node)
        node.zone = zone
        return true
    }

    /// A settled shard on active nodes exchanges one replica at a time, and never for a worse spread. The nodes of a
    /// zone that is down as a whole stay members.
    func observeZones(_ map: ClusterMap, after before: ClusterMap) {
        for (shard, (old, new)) in zip(before.shards, map.shards).enumerated() {
            guard old.isSettled, old.version != new.version, old.holders.count == new.holders.count,
                old.holders.allSatisfy({ before.node($0)?.state == .active })
            else { continue }
            let (was, becomes) = (crowding(old.holders, map), crowding(new.holders, map))
            if becomes < was { probes.hit(.shardSpread) }
            violations.expect(
                becomes <= was && new.arriving.count == 1,
                .zones,
                "shard \(shard) is to go from \(zones(old.holders, map)) to \(zones(new.holders, map)) at once"
            )
        }
        for node in before.nodes where node.zone != nil && node.state == .down && !node.isLeaving {
            guard !before.nodes.contains(where: { $0.zone == node.zone && $0.state == .active }) else { continue }
            if map.holdsNothing(node.id) { probes.hit(.zoneAwaited) }
            if map.node(node.id)?.state == .active { probes.hit(.zoneReturned) }
            violations.expect(map.node(node.id) != nil, .zones, "\(node.name) is removed while its zone is lost")
        }
    }

    /// Once the driver rests, or has long been silent in calm, no exchange of a replica improves a shard's spread.
    func checkSpread(isAtRest: Bool) {
        guard let map = committedMap, map.hasZones, map.shards.allSatisfy(\.isSettled),
            map.nodes.allSatisfy({ $0.state != .active || !isLost($0.id) }),
            isAtRest || now.since(max(healedAt, checkers.maps.changedAt)) > .milliseconds(30_000)
        else { return }
        for (shard, placed) in map.shards.enumerated() {
            for node in map.nodes where node.state == .active && !placed.lists(node.id) {
                let exchanges = placed.holders.map { giver in placed.holders.filter { $0 != giver } + [node.id] }
                violations.expect(
                    exchanges.allSatisfy { crowding($0, map) >= crowding(placed.holders, map) },
                    .zones,
                    "shard \(shard) rests in \(zones(placed.holders, map)), although \(node.name) would spread it"
                )
            }
        }
    }

    /// A node without a zone stands for a zone of its own.
    private func zones(_ ids: [NodeID], _ map: ClusterMap) -> [String] {
        ids.map { map.node($0)?.zone?.description ?? "(\($0))" }
    }

    /// The sum of the squares of the zones' replicas, which is least for the most even spread.
    private func crowding(_ ids: [NodeID], _ map: ClusterMap) -> Int {
        let names = zones(ids, map)
        return names.reduce(0) { sum, zone in sum + names.count { $0 == zone } }
    }
}
