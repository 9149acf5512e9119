// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// After the faults the driver has to come to rest, with every replica where the map has it.
extension Simulation {
    /// Faults and load go on until the script is through, unless they keep it from getting there.
    var isScriptRunning: Bool {
        guard let growth = swarm.growth, now.since(.zero) < .milliseconds(60_000) else { return false }
        return changes.steps < growth.script.count || now.since(changes.lastStep) < .milliseconds(2_000)
    }

    /// Every shard has settled where the planner wants it.
    func isPlanned(_ map: ClusterMap) -> Bool {
        map.shards.allSatisfy(\.isSettled) && PlacementPlanner.adapt(map) == map.shards.map(\.holders)
    }

    /// An operator removes the dead nodes that the driver is not allowed to replace.
    func removeDeadNodes() {
        guard let map = committedMap, !changes.outgoingRequests.contains(where: \.isOpen) else { return }
        // The driver may wait for these for ever, because their zone may return.
        for node in map.nodes where node.zone != nil && node.state == .down && !node.isLeaving && isLost(node.id) {
            order(OutgoingRequest(command: .remove(node.id), insists: true))
        }
        let dead = map.nodes.filter { $0.state != .down && isLost($0.id) }
        let serving = map.nodes.filter { $0.state == .active || $0.state == .draining }
        guard map[.replaceAfter] == 0 || serving.count(where: { isLost($0.id) }) * 3 > serving.count else { return }
        for node in dead { order(OutgoingRequest(command: .remove(node.id), insists: true)) }
    }

    /// Returns the first thing that the cluster still has to do, or nil once it rests.
    var whatIsMissingInCluster: String? {
        if let missing = whatIsMissingInSlots { return missing }
        guard let growth = swarm.growth else { return nil }
        guard let map = committedMap else { return "level 2 has not begun" }
        if changes.steps < growth.script.count { return "step \(changes.steps + 1) of the script cannot be taken" }
        if let outgoing = changes.outgoingRequests.first(where: \.isOpen) { return "\(outgoing.command) has no answer" }
        if let shard = map.shards.firstIndex(where: { !$0.isSettled }) {
            return "shard \(shard) has not settled: \(map.shards[shard]), \(checkers.memberships[shard].committed)"
        }
        if now.since(checkers.maps.changedAt) < .milliseconds(1_000) { return "the map still changes" }
        for member in map.nodes {
            if let missing = whatIsMissing(of: member, map) { return "\(member.name) (\(member.id)) \(missing)" }
        }
        if let node = nodes.first(where: { $0.isUp && map.node($0.id) == nil }) {
            return "node \(node.index) runs although it was removed"
        }
        if growth.peak != nil, map.nodes.count != swarm.nodes { return "\(map.nodes.count) nodes are left" }
        return isPlanned(map) ? nil : "the shards are not where the planner wants them: \(map.shards)"
    }

    private func whatIsMissing(of member: ClusterNode, _ map: ClusterMap) -> String? {
        if member.state != .active, map.holdsNothing(member.id) { return "is \(member.state) and holds nothing" }
        guard !isLost(member.id), let node = positions[member.id].map({ nodes[$0] }) else {
            return member.state == .down ? nil : "is dead and not down"
        }
        if member.state != (member.isLeaving ? .draining : .active) { return "runs and is \(member.state)" }
        if member.registration != node.registration { return "has not registered" }
        if member.zone != node.zone { return "has not told its zone" }
        if node.map?.version != map.version { return "lacks the newest map" }
        for (shard, rules) in checkers.memberships.enumerated() {
            let wanted = rules.committed.voters.first { $0.node == member.id }?.number
            let held = node.replicas[shard]?.number
            if held != wanted { return "has copy \(held as Any) of shard \(shard), and should have \(wanted as Any)" }
        }
        return nil
    }

    func checkFinalPlacement() {
        guard let map = committedMap else { return }
        for (shard, placed) in map.shards.enumerated() {
            let copies = placed.holders.count { map.node($0)?.state == .active }
            violations.expect(
                copies == min(map.replicas, map.activeCount),
                .copies,
                "the driver rests while shard \(shard) has \(copies) copies on \(map.activeCount) active nodes"
            )
        }
    }
}
