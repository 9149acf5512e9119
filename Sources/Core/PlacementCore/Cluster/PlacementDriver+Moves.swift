// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

// Turns the planner's result into a few `place` commands at a time.
extension PlacementDriver {
    struct Plan: Sendable {
        /// The holders were planned from these facts.
        struct Grounds: Sendable, Equatable {
            var nodes: [NodeID]
            var states: [ClusterNode.State]
            var weights: [Int]
            var zones: [Zone?]
            var avoided: [NodeID]
            var misfits: [Misfit]
            var replicas: Int
            var pins: [UInt64]
            var keyShard: ShardID?
        }

        var grounds: Grounds
        var holders: [[NodeID]]
        /// Nothing was left to place in this version of the map.
        var restsAt: UInt64?
    }

    private enum Urgency: Comparable {
        case repair, drain, spread, balance
    }

    mutating func placements(_ map: ClusterMap, stamp: UInt64, _ now: Instant) -> [ClusterCommand] {
        var map = map
        for shard in outsiders.keys { map.shards[Int(shard.rawValue)].assumeVoters(except: outsiders[shard] ?? []) }
        #if PLANTED_BUGS
            if plantedBug == .plannerByLoad {
                let loads = map.nodes.map { node in map.shards.count { $0.voters.contains(node.id) } }
                if let busiest = loads.firstIndex(of: loads.max() ?? 0) { map.nodes[busiest].registration.weight = 1 }
            }
            if plantedBug == .zonesIgnored { for place in map.nodes.indices { map.nodes[place].zone = nil } }
        #endif
        let avoided = map.nodes.map(\.id).filter { unfitness(of: $0, now) != nil }
        let grounds = Plan.Grounds(
            nodes: map.nodes.map(\.id),
            states: map.nodes.map(\.state),
            weights: map.nodes.map(\.registration.weight),
            zones: map.nodes.map(\.zone),
            avoided: avoided,
            misfits: ledger(map).misfits,
            replicas: map.replicas,
            pins: map.shards.filter(\.isPinned).map(\.version),
            keyShard: map.keyShard
        )
        if plan?.grounds != grounds || isOvertaken(map) {
            let holders = PlacementPlanner.adapt(map, avoiding: avoided, misfits: grounds.misfits)
            plan = Plan(grounds: grounds, holders: holders)
        }
        guard let wanted = plan?.holders, plan?.restsAt != map.version else { return [] }
        let changed = map.shards.indices.filter { !map.shards[$0].isHeld(by: wanted[$0]) }
        guard changed.isEmpty else { return moves(changed, to: wanted, map, stamp: stamp, now) }
        // Leaders are spread once, after the replicas have arrived.
        guard map[.moves] > 0, map.shards.allSatisfy(\.isSettled) else { return [] }
        let reordered = map.shards.indices.filter { map.shards[$0].holders != wanted[$0] }
        if reordered.isEmpty { plan?.restsAt = map.version }
        return reordered.map { .place(ShardID(UInt16($0)), after: map.shards[$0].version, holders: wanted[$0]) }
    }

    /// A move that was to be called off may have ended first. It is not taken back if it has improved the spread.
    private func isOvertaken(_ map: ClusterMap) -> Bool {
        guard let plan, plan.restsAt != map.version, map.hasZones else { return false }
        return zip(map.shards, plan.holders).contains { shard, wanted in
            shard.isSettled && !shard.isHeld(by: wanted) && wanted.count == shard.holders.count
                && shard.holders.allSatisfy { map.node($0)?.state == .active }
                && map.crowding(wanted) > map.crowding(shard.holders)
        }
    }

    private func moves(
        _ changed: [Int],
        to wanted: [[NodeID]],
        _ map: ClusterMap,
        stamp: UInt64,
        _ now: Instant
    ) -> [ClusterCommand] {
        // A shard cannot settle while it waits for a dead node, and two such shards would wait for each other's turns.
        var incoming = map.shards.map(\.arriving).filter { !$0.contains { map.node($0)?.state == .down } }.flatMap(
            \.self
        )
        var outgoing = map.shards.flatMap(\.leaving)
        var ledger = ledger(map)
        var commands: [ClusterCommand] = []
        let ranked = changed.map { (urgency: urgency(map.shards[$0], wanted[$0], map, now), shard: $0) }
        let spreads = ranked.contains { $0.urgency == .spread }
        for (urgency, index) in ranked.sorted(by: { ($0.urgency, $0.shard) < ($1.urgency, $1.shard) }) {
            let shard = map.shards[index]
            let next = nextHolders(of: shard, towards: wanted[index], map)
            let added = next.filter { !shard.holders.contains($0) && !shard.voters.contains($0) }
            let dropped = shard.holders.filter { !next.contains($0) && shard.voters.contains($0) }
            if urgency != .repair {
                guard map[.moves] > 0, shard.isSettled, map.shards[0].isSettled, urgency != .balance || !spreads,
                    dropped.allSatisfy({ node in outgoing.count { $0 == node } < map[.movesOut] })
                else { continue }
                if index == 0 {
                    let tried = added.allSatisfy { stamp >= (map.node($0)?.since ?? 0) + timing.probation.milliseconds }
                    let isLast = ranked.allSatisfy { $0.shard == 0 || (urgency == .spread && $0.urgency == .balance) }
                    guard isLast, map.shards.allSatisfy(\.isSettled), tried || urgency != .balance else { continue }
                }
            }
            guard added.allSatisfy({ node in answers(node, now) && incoming.count { $0 == node } < map[.movesIn] })
            else { continue }
            let id = ShardID(UInt16(index))
            // The plan knows whether each shard would fit alone. It changes once this one has been found not to.
            guard added.allSatisfy({ shard.lists($0) || ledger.misfit(id, at: $0) == nil }) else { continue }
            for node in added { ledger.give(id, to: node) }
            incoming += added
            outgoing += dropped
            commands.append(.place(id, after: shard.version, holders: next))
        }
        return commands
    }

    private func nextHolders(of shard: ShardPlacement, towards wanted: [NodeID], _ map: ClusterMap) -> [NodeID] {
        #if PLANTED_BUGS
            if plantedBug == .exchangesAtOnce { return wanted }
        #endif
        return map.firstExchange(of: shard, towards: wanted)
    }

    /// A repair restores a missing replica, or calls off a move that cannot end.
    private func urgency(_ shard: ShardPlacement, _ wanted: [NodeID], _ map: ClusterMap, _ now: Instant) -> Urgency {
        let dropped = shard.holders.filter { !wanted.contains($0) }
        let isBroken = dropped.contains { node in
            let state = map.node(node)?.state
            return state == .down
                || (!shard.voters.contains(node) && (state != .active || unfitness(of: node, now) != nil))
        }
        if isBroken || wanted.count > shard.holders.count { return .repair }
        if dropped.contains(where: { map.node($0)?.state == .draining }) { return .drain }
        let spreads = wanted.count == shard.holders.count && map.crowding(wanted) < map.crowding(shard.holders)
        return spreads ? .spread : .balance
    }
}
