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
    /// The placement that `goal` comes from has not settled.
    var isMoving = false
    /// Only the system shard's leader has one.
    var driver: PlacementDriver?
    /// The driver rests until this entry has been applied, because it must not plan from a map that is about to change.
    var awaited = LogIndex.zero
    var nextStep = Instant.zero
    /// Each of these peers has been connected in a version that knows feature level 2 since then.
    var upgradedSince = LookupTable<NodeID, Instant>()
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

    /// Returns for how long feature level 2 is still put off if nothing happens, or nil while a member has not been
    /// upgraded.
    package func upgradeWait(now: Instant) -> Interval? {
        var wait = Interval.zero
        for node in configuration.firstMap?.nodes ?? [] where mayBeOlder(node.id) {
            guard let since = placementState.upgradedSince[node.id] else { return nil }
            wait = max(wait, configuration.upgradeDelay - now.since(since))
        }
        return wait
    }

    mutating func cluster(_ input: ClusterInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch input {
        case .map(let map):
            replacement.follow(map[shard])
            let goal = MembershipGoal(holders: map[shard].holders, version: map[shard].version)
            (placementState.goal, placementState.isMoving) = (goal, !map[shard].isSettled)
            leadership.home.follow(map: map.layout, as: shard)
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

    /// - Parameter version: nil when the link is gone.
    mutating func noteLink(to node: NodeID, version: UInt16?, _ now: Instant) {
        guard shard == .system else { return }
        placementState.upgradedSince[node] = version ?? 0 >= PeerFeature.growth.version ? now : nil
        #if PLANTED_BUGS
            if configuration.limits.plantedBug == .earlyLevel, version != nil {
                placementState.upgradedSince[node] = now
            }
        #endif
        if version == nil { placementState.driver?.lost(node) }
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
        } else if let first = configuration.firstMap, first.canGrow || upgradeWait(now: now) == .zero {
            let begun = withKnownLevels(first).begun()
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
        } else if configuration.firstMap?.canGrow == true
            || (configuration.upgradeDelay == .zero && upgradeWait(now: now) != nil)
        {
            // Feature level 2 is about to begin.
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
        var map = withKnownLevels(first)
        for (place, node) in first.nodes.enumerated() where node.id != configuration.raft.id {
            guard placementState.upgradedSince[node.id] == nil else { continue }
            guard without.contains(node.id) else {
                return .refused(
                    .upgradeFirst,
                    reason: "\(node.name) is away or runs an older program; upgrade it, or give it up with "
                        + "--without \(node.name)"
                )
            }
            map.nodes[place].state = .down
        }
        command = .begin(map.begun())
        return nil
    }

    private func mayBeOlder(_ node: NodeID) -> Bool {
        node != configuration.raft.id && (!configuration.isRestored || peerVersions[node] != nil)
    }

    /// At feature level 1 no node has registered, so only the versions of the links tell what the others understand.
    private func withKnownLevels(_ first: ClusterMap) -> ClusterMap {
        guard !first.canGrow else { return first }
        var map = first
        for (place, node) in first.nodes.enumerated() where mayBeOlder(node.id) {
            map.nodes[place].registration.level = ClusterMap.level(ofPeerVersion: peerVersions[node.id] ?? 0)
        }
        return map
    }
}
