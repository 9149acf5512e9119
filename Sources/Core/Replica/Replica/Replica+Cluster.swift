// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
package import SynclinePlacementCore
package import SynclinePrimitives
import SynclineRaftCore

/// What a replica is told of the cluster.
package enum ClusterInput: Sendable {
    /// The node has a newer map, of feature level 2 or above.
    case map(ClusterMap)
    /// A report for the system shard's leader.
    case report(from: NodeID, MemberReport)
    /// The replica is deleted. Whoever waits for it is told to ask again, and it says nothing more.
    case retire
}

/// A replica keeps this about the cluster, beside what is in its state.
struct PlacementState: Sendable {
    /// Nil at feature level 1.
    var goal: MembershipGoal?
    /// Whether the map has the newest feature level. Nil at level 1.
    var isUpgraded: Bool?
    /// The placement that `goal` comes from has not settled.
    var isMoving = false
    /// Only the system shard's leader has one.
    var driver: PlacementDriver?
    /// The driver rests until this entry has been applied, because it must not plan from a map that is about to change.
    var awaited = LogIndex.zero
    var nextStep = Instant.zero
    /// The peers that have a link. Only the system shard keeps them.
    var linked: [NodeID] = []
}

/// Every replica follows the map, and the system shard's leader begins it and runs the placement driver.
extension Replica {
    private static let driverInterval = Interval.milliseconds(100)

    /// Only the system shard's leader has one, from feature level 2 on.
    package var driver: PlacementDriver? { placementState.driver }

    /// Nil unless the replica leads a shard that has not settled.
    package var moveReport: MoveReport? {
        guard isLeading, placementState.isMoving, let goal = placementState.goal else { return nil }
        let membership = raft.membership
        var report = MoveReport(shard: shard, version: goal.version)
        report.isComplete = raft.isMembershipCommitted && membership.meets(goal)
        report.isJoint = membership.isJoint
        report.learner = membership.learners.first?.node
        report.stalled = raft.stalledLearner
        if let learner = raft.progress.first(where: { $0.id == report.learner }) {
            let (first, last) = (raft.firstIndex.previous, max(raft.commitIndex, raft.firstIndex))
            let copied = min(max(learner.match, first), last) - first
            report.percent = learner.snapshotPercent ?? Int(copied * 100 / (last - first))
        }
        return report
    }

    /// The founders for which a forming cluster waits. A restored one cannot have a rival, and waits for none.
    private var missingFounders: [ClusterNode] {
        guard let first = configuration.firstMap, !first.isFormed, !configuration.isRestored else { return [] }
        return first.nodes.filter { $0.id != configuration.raft.id && !placementState.linked.contains($0.id) }
    }

    mutating func cluster(_ input: ClusterInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch input {
        case .map(let map):
            replacement.follow(map[shard])
            let goal = MembershipGoal(holders: map[shard].holders, version: map[shard].version)
            (placementState.goal, placementState.isMoving) = (goal, !map[shard].isSettled)
            placementState.isUpgraded = map.isUpgraded
            leadership.home.mover.follow(map: map.layout, as: shard)
            drive(.goal(goal), now, &effects)
        case .report(let node, let report):
            guard let map = state.cluster.map else { return }
            placementState.driver?.heard(report, from: node, map, now: now)
            if !report.moves.isEmpty || !report.slots.isEmpty { placementState.nextStep = now }
        case .retire:
            halt("the copy was deleted", &effects)
            // Nothing is wrong that an operator would have to hear of.
            effects.halted = nil
        }
    }

    mutating func noteLink(to node: NodeID, isUp: Bool) {
        guard shard == .system else { return }
        placementState.linked.removeAll { $0 == node }
        if isUp { placementState.linked.append(node) } else { placementState.driver?.lost(node) }
    }

    /// Runs on each tick of a leader.
    mutating func driveCluster(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard shard == .system, state.applied >= placementState.awaited, now >= placementState.nextStep else { return }
        placementState.nextStep = now + Self.driverInterval
        var commands: [ClusterCommand] = []
        if let map = state.cluster.map {
            var driver = placementState.driver.take() ?? PlacementDriver(timing: configuration.driver, now: now)
            #if PLANTED_BUGS
                driver.plantedBug = configuration.limits.plantedBug
            #endif
            let view = state.leaseholders
            commands = driver.step(map, stamp: clock.stamp(at: now), hasLease: { view.member($0) != nil }, now: now)
            effects.uninformed += driver.uninformed(of: map, now: now)
            placementState.driver = driver
        } else if let first = configuration.firstMap, missingFounders.isEmpty {
            let begun = first.begun()
            commands = [.begin(begun)] + (configuration.firstKeyShards.map(begun.firstLayout) ?? [])
        }
        for command in commands where proposeInternal(.cluster(command), now, &effects) {
            placementState.awaited = raft.lastIndex
        }
    }

    /// Checks and completes a command from outside. Returns the reply if it must not go into the log.
    mutating func vet(_ command: inout ClusterCommand, _ now: Instant) -> RoutedReply? {
        guard isLeading else { return .notLeader(hint: nil) }
        let refusal: ClusterAnswer?
        if let map = state.cluster.map {
            guard let driver = placementState.driver else { return .notLeader(hint: nil) }
            refusal = refusalWithRedis(command) ?? driver.vet(&command, map, now: now)
        } else if case .finishUpgrade(let without) = command, let first = configuration.firstMap {
            refusal = finishUpgrade(&command, first, without: without)
        } else if configuration.firstMap != nil, missingFounders.isEmpty {
            // The cluster is about to form.
            return .notLeader(hint: nil)
        } else {
            refusal = ClusterState.notBegun
        }
        return refusal.map { .answer(.cluster($0)) }
    }

    private func refusalWithRedis(_ command: ClusterCommand) -> ClusterAnswer? {
        guard command.movesKeys, state.cache.store.isWrittenBack else { return nil }
        return .refused(.conflict, reason: "keys cannot move between shards while Redis is the backing store")
    }

    private func finishUpgrade(_ command: inout ClusterCommand, _ first: ClusterMap, without: [NodeID])
        -> ClusterAnswer?
    {
        var map = first
        for (place, node) in first.nodes.enumerated() where missingFounders.contains(node) {
            guard without.contains(node.id) else {
                let reason = "\(node.name) is away; start it, or give it up with --without \(node.name)"
                return .refused(.upgradeFirst, reason: reason)
            }
            map.nodes[place].state = .down
        }
        command = .begin(map.begun())
        return nil
    }
}
