// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

/// What a leader does by itself: expiry, time-outs, and deadlock detection across namespaces.
extension Replica {
    /// A leader's repetitions and expiries of lines wait no longer than this, and a follower's date is no older.
    private static let leaderRest = Interval.milliseconds(95)
    private static let followerRest = Interval.milliseconds(500)

    /// No tick has anything to do before then, unless another input comes. A node with hundreds of idle shards saves
    /// most of its work by asking.
    ///
    /// This is mutating only in name, as `reply` is.
    package mutating func nextTick(now: Instant) -> Instant {
        guard hasState else { return replacement.due ?? .distantFuture }
        guard raft.role == .leader else { return min(raft.nextDeadline, lastTick + Self.followerRest) }
        let isBusy =
            shard == .system || leadership.home.wantsConfirmation(now: now)
            || leadership.reportedWaits != state.locks.ownerWaitsVersion
            || !leadership.clearCallers.isEmpty || !leadership.storeWaiters.isEmpty
            || leadership.home.isBehind(now: now)
        guard !isBusy else { return now }
        return min(
            raft.nextDeadline,
            lastTick + Self.leaderRest,
            leadership.timekeeper.nextDeadline ?? .distantFuture,
            leadership.queueTimekeeper.nextDeadline(now: now, stamp: clock.stamp(at: now)) ?? .distantFuture
        )
    }

    /// Sets this shard's part of what its node may have on the way to a peer that catches up.
    package mutating func limitCatchUp(toBytes bytes: Int) { raft.catchUpWindow = bytes }

    mutating func keepTime(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard isLeading else { return }
        // Raft takes no proposal during a transfer, and one that it refused would be repeated only after a second.
        if !raft.isTransferring { proposeExpiries(now, &effects) }
        keepCacheTime(now, &effects)
        proposePlacement(now, &effects)
        raiseRules(now, &effects)
        noteDate(now, &effects)
        if now >= time.nextQuestion { askClocks(now, &effects) }
        endOrphans(now, &effects)
        sendTransfers(now, &effects)
        driveCluster(now, &effects)
        reportWaits(now, &effects)
        emitDetection(now, &effects)
    }

    private mutating func proposeExpiries(_ now: Instant, _ effects: inout ReplicaEffects) {
        if leadership.expiries.isEmpty {
            var due: [LockCommand] = []
            leadership.timekeeper.due(now, into: &due)
            var dueInQueues: [QueueCommand] = []
            leadership.queueTimekeeper.due(now, stamp: clock.stamp(at: now), into: &dueInQueues)
            guard !due.isEmpty || !dueInQueues.isEmpty else { return }
            leadership.expiries = (due.map(ShardCommand.lock) + dueInQueues.map(ShardCommand.queue))[...]
        }
        while let next = leadership.expiries.first, proposeInternal(next, now, &effects) {
            leadership.expiries.removeFirst()
        }
        if leadership.expiries.isEmpty { leadership.expiries = [] }
    }

    /// By which a command that is appended now will be applied.
    var nextRules: RuleSet { max(state.rules, leadership.proposedRules ?? state.rules) }

    /// Whether the home may log effects. It is mutating only so that the replica is not copied.
    mutating func logsEffects() -> Bool { state.rules >= .newest && shortage == nil }

    /// Whether the leader knows the time, and has left the rules of older releases behind.
    var mayPropose: Bool { time.isSettled && hasLeftOldRules }

    var hasLeftOldRules: Bool { nextRules >= .previous || isPlanted("servesUnderOldRules") }

    /// Runs before the leader proposes anything else but the time. No older program has a link, so only the newest
    /// rules wait, and for all members: a node without a replica of the shard may be given one.
    mutating func raiseRules(_ now: Instant, _ effects: inout ReplicaEffects) {
        // A pause counts from the entry before its own, so no other may carry the time after the outage first.
        guard time.isSettled, time.pause ?? 0 == 0, nextRules < .newest else { return }
        // A forming cluster has no link to 0.14.0, unless it has formed without this node's knowledge.
        let isUpgraded = placementState.isUpgraded ?? peerVersions.keys.allSatisfy(peerVersions.isUpgraded)
        if isPlanted("servesUnderOldRules"), !isUpgraded { return }
        let rules: RuleSet = isUpgraded || isPlanted("earlyRules") ? .newest : .previous
        if rules > nextRules, proposeInternal(.rules(rules), now, &effects) { leadership.proposedRules = rules }
    }

    /// Once in each leadership, until one is applied: a second one changes nothing.
    private mutating func proposePlacement(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard let table = configuration.proposedPlacement, state.placement == nil, !leadership.hasProposedPlacement
        else { return }
        leadership.hasProposedPlacement = proposeInternal(.placement(table), now, &effects)
    }

    /// Waits are reported anew while there are any: the detector forgets them when the system shard's leader changes.
    mutating func reportWaits(_ now: Instant, _ effects: inout ReplicaEffects) {
        let generation = state.locks.ownerWaitsVersion
        let changed = leadership.reportedWaits != generation && now >= leadership.nextWaitChange
        guard changed || (now >= leadership.nextWaitReport && state.locks.hasOwnerWaits) else { return }
        if leadership.reportedWaits == nil && !state.locks.hasOwnerWaits {
            leadership.reportedWaits = generation
            return
        }
        leadership.reportedWaits = generation
        let waits = state.locks.ownerWaits()
        let pauses = CrossShardDetector.pauses(afterEdges: waits.count)
        (leadership.nextWaitChange, leadership.nextWaitReport) = (now + pauses.changed, now + pauses.unchanged)
        effects.ownerWaits = (raft.term, waits)
    }

    /// A report may have been lost with the link it was sent on.
    mutating func forgetReports(of node: NodeID) {
        for shard in leadership.reporters.keys where leadership.reporters[shard] == node {
            leadership.reporters[shard] = nil
            leadership.detector.clear(shard: shard)
        }
    }

    mutating func detect(_ input: ReplicaInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        guard isLeading else { return }
        switch input {
        case .ownerWaits(let from, let shard, let term, let waits):
            leadership.reporters[shard] = from
            leadership.detector.replace(shard: shard, term: term, waits: waits)
        case .waitsConfirmed(let shard, let query, let requests):
            var found = CrossShardDetector.Effects()
            leadership.detector.answered(shard: shard, query: query, standing: requests, now: now, into: &found)
            emit(found, &effects)
        case .confirmWaits(let from, let query, let requests):
            read(.confirmWaits(query, requests, from: from), .readIndex, now, &effects)
        case .abortWait(let request, let cycle):
            proposeInternal(.lock(.abortWait(request, cycle: cycle)), now, &effects)
        default: break
        }
    }

    private mutating func emitDetection(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.detector.isIdle else { return }
        var found = CrossShardDetector.Effects()
        leadership.detector.step(now: now, into: &found)
        emit(found, &effects)
    }

    private func emit(_ found: CrossShardDetector.Effects, _ effects: inout ReplicaEffects) {
        for (shard, query, requests) in found.queries {
            effects.detector.append(.confirm(shard, query: query, requests))
        }
        for (shard, request, cycle) in found.aborts { effects.detector.append(.abort(shard, request, cycle: cycle)) }
    }
}
