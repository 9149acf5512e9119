// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineWire

/// The faults that change who the members are and where the shards lie.
extension Simulation {
    /// Takes the next step of the scenario's script, or tries it again later.
    func followScript() {
        guard let growth = swarm.growth, changes.steps < growth.script.count else { return }
        changes.isScripted = true
        let isDone = strike(growth.script[changes.steps])
        changes.isScripted = false
        if isDone { (changes.steps, changes.lastStep) = (changes.steps + 1, now) }
        let gap = nemesis.random.interval(from: .zero, to: growth.scriptGap * 2)
        queue.schedule(.scriptStep, at: now + (isDone ? gap : .milliseconds(200)))
    }

    /// Returns false if the change makes no sense now.
    func inflictChange(_ kind: FaultKind) -> Bool {
        if kind == .upgradeNode { return upgradeNode() }
        guard let map = committedMap, let growth = swarm.growth else { return false }
        switch kind {
        case .joinNode: return addNode()
        case .leaveNode: return leaveNode(map, growth)
        case .removeNode, .wipeNode: return loseNode(wiping: kind == .wipeNode, map)
        case .moveShard: return moveShard(map)
        case .changeReplicas:
            guard growth.replicas.count > 1 else { return false }
            order(OutgoingRequest(command: .configure([ClusterSetting(.replicas, UInt64(draw(growth.replicas) ?? 3))])))
        case .changeAddress:
            // A node without a map knows only the addresses of its settings.
            guard present.allSatisfy({ nodes[$0].hasStoredMap }) else { return false }
            // Now and then all nodes come back with other addresses at once.
            let isAll = present.count < 10 && nemesis.random.chance(1, in: 5)
            for node in isAll ? present.map({ nodes[$0] }) : [anyNode()] where node.isUp {
                killForAWhile(node)
                node.moves += 1
            }
        case .oldMap:
            let node = anyNode()
            guard node.map != nil else { return false }
            node.failsToStoreMap = true
            begin(ActiveFault(kind: kind, node: node.index))
        case .killDriver:
            guard let leader = nodes.first(where: { $0.leads(0) }) else { return false }
            killForAWhile(leader)
        default:
            nemesis.trap = kind
            if growth.peak == nil, map.shards.allSatisfy(\.isSettled) { _ = moveShard(map) }
        }
        return true
    }

    func draw<Element>(_ choices: [Element]) -> Element? {
        choices.isEmpty ? nil : choices[Int(nemesis.random.below(UInt64(choices.count)))]
    }

    // MARK: Operators

    private func leaveNode(_ map: ClusterMap, _ growth: GrowthSwarm) -> Bool {
        if let peak = growth.peak, !changes.hasPeaked {
            guard map.activeCount == peak, isPlanned(map) else { return false }
            changes.hasPeaked = true
        }
        let staying = map.nodes.filter { node in
            !node.isLeaving && !changes.outgoingRequests.contains { $0.isOpen && $0.command == .leave(node.id) }
        }
        guard let id = draw(staying)?.id else { return false }
        order(OutgoingRequest(command: .leave(id), insists: growth.peak != nil))
        if growth.peak == nil, nemesis.random.chance(1, in: 4) {
            order(OutgoingRequest(command: .cancelLeave(id)), after: soon())
        }
        return true
    }

    /// A third of the moves are taken back soon, so that a node gets a shard again that it has only just lost.
    private func moveShard(_ map: ClusterMap) -> Bool {
        guard let shard = draw(map.shardIDs), let source = draw(map[shard].holders),
            let target = draw(map.nodes.filter { $0.state == .active && !map[shard].holders.contains($0.id) })?.id
        else { return false }
        order(OutgoingRequest(command: .move(shard, to: target, from: source)))
        if nemesis.random.chance(1, in: 3) {
            order(OutgoingRequest(command: .move(shard, to: source, from: target)), after: soon())
        }
        return true
    }

    private func soon() -> Interval { nemesis.random.interval(from: .milliseconds(20), to: .milliseconds(1_500)) }

    // MARK: Losses

    /// The node is taken for dead and its disk for lost. One in four comes back after all, as what it was.
    private func loseNode(wiping: Bool, _ map: ClusterMap) -> Bool {
        let node = anyNode()
        guard mayLose(node, map), !wiping || addNode(named: node.name) else { return false }
        lose(node)
        if !wiping, nemesis.random.chance(1, in: 2) { order(OutgoingRequest(command: .remove(node.id), insists: true)) }
        if nemesis.random.chance(1, in: 4) {
            let wait = nemesis.random.interval(from: .milliseconds(2_000), to: .milliseconds(8_000))
            queue.schedule(.revive(node: node.index), at: now + wait)
        }
        return true
    }

    private func lose(_ node: SimNode) {
        kill(node)
        node.staysDead = true
        present.removeAll { $0 == node.index }
    }

    func revive(_ node: SimNode) {
        guard phase == .chaos, node.condition == .down else { return }
        probes.hit(.lostNodeReturned)
        node.staysDead = false
        present.append(node.index)
        start(node)
    }

    /// Every shard of the node keeps a majority of each set of voters that it has or will get.
    private func mayLose(_ node: SimNode, _ map: ClusterMap) -> Bool {
        guard swarm.growth?.replicas.allSatisfy({ $0 >= 3 }) == true else { return false }
        return zip(map.shards, checkers.memberships).allSatisfy { shard, rules in
            guard shard.lists(node.id) else { return true }
            let sets = [rules.committed.voters, rules.committed.outgoing].filter { !$0.isEmpty }
            return sets.allSatisfy { $0.count >= 3 } && !(shard.holders + shard.leaving).contains(where: isLost)
        }
    }

    func isLost(_ id: NodeID) -> Bool { positions[id].map { nodes[$0].staysDead } ?? true }

    // MARK: Traps

    /// A leader has written or committed this membership. The fault that lies in wait strikes if it is about it.
    func springTrap(_ membership: Membership, leader: SimNode) {
        guard let kind = nemesis.trap, phase == .chaos, nemesis.random.chance(1, in: 2) else { return }
        let victim: ReplicaID?
        switch kind {
        case .killLearner: victim = membership.learners.first
        case .killInJoint: victim = membership.isJoint ? draw(membership.counted) : nil
        default: victim = membership.outgoing.first { !membership.voters.contains($0) }
        }
        guard let victim, let index = positions[victim.node] else { return }
        nemesis.trap = nil
        probes.hit(.trapSprung)
        noteWorld("\(kind.name) strikes at node \(index), led by node \(leader.index)")
        switch kind {
        case .killLearner:
            queue.schedule(.kill(node: index), at: now + nemesis.random.interval(from: .zero, to: swarm.heartbeat * 3))
        case .killInJoint: queue.schedule(.kill(node: nemesis.random.chance(1, in: 2) ? index : leader.index), at: now)
        default: isolate(index, kind)
        }
    }

    // MARK: Upgrades

    /// Replaces the program of one node, and may go back once.
    private func upgradeNode() -> Bool {
        let founders = present.map { nodes[$0] }
        let old = founders.filter { $0.version == PeerVersion.previous }
        guard let next = old.first else { return true }
        guard founders.allSatisfy(\.isUp), let map = committedMap else { return false }
        // An operator waits for each node, so that the upgrade does not finish beside one that has gone back.
        guard
            founders.allSatisfy({
                map.node($0.id)?.registration.level ?? $0.registration.level == $0.registration.level
            })
        else { return false }
        let isUnfinished = old.contains { map.node($0.id)?.state == .active }
        let back = founders.first { isUnfinished && $0.version != PeerVersion.previous }
        if let back, !changes.hasGoneBack, nemesis.random.chance(1, in: 3) {
            probes.hit(.upgradeTakenBack)
            changes.hasGoneBack = true
            replaceProgram(of: back, by: PeerVersion.previous)
        } else {
            replaceProgram(of: next, by: PeerVersion.newest)
        }
        return true
    }

    func replaceProgram(of node: SimNode, by version: UInt16) {
        kill(node)
        node.version = version
        queue.schedule(.restart(node: node.index), at: now + soon())
    }
}
