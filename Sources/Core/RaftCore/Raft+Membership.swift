// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A leader remembers this about the change of members that is under way.
struct MembershipChange: Sendable {
    /// Since then this leader has tried to hand over, because it is no voter of the joint membership.
    var yieldingSince: Instant?
    /// The learner that was dropped for lack of progress, which is not tried again before the moment.
    var stalled: (node: NodeID, until: Instant)?
    /// The last member that has asked to be replaced.
    var broken: ReplicaID?
}

// Membership changes. The latest membership in the log counts, whether or not it is committed.
extension Raft {
    package var membership: Membership { log.membership }

    /// Returns the membership that counted after this entry, which must be in memory or be the snapshot's.
    package func membership(at index: LogIndex) -> Membership { log.membership(at: index) }

    package var isMembershipCommitted: Bool { log.membershipIndex <= commitIndex }

    /// A leader has dropped the learner on this node, or is about to, because it made no progress.
    package var stalledLearner: NodeID? { change.stalled?.node }

    var own: ReplicaID { ReplicaID(configuration.id, configuration.number) }

    /// The membership may name another replica on this node, or none.
    var isVoter: Bool { quorum.own != nil }

    /// Must be called whenever the log's latest membership may have changed.
    mutating func followMembership(_ now: Instant) {
        quorum = Quorum(log.membership, own: own)
        #if PLANTED_BUGS
            defer { plantInQuorum() }
        #endif
        guard role == .leader else { return }
        let known = followers
        followers = log.membership.members.filter { $0.node != configuration.id }.map { member in
            known.first { $0.replica == member }
                ?? Progress(
                    member,
                    next: log.lastIndex.next,
                    connected: !disconnected.contains(member.node),
                    now: now,
                    window: configuration.maxInflightAppends
                )
        }
        if let target = handover.transfer?.target, !log.membership.hasVoter(on: target) { handover.ended() }
    }

    mutating func aim(at goal: MembershipGoal) {
        if goal.holders.first != preferredLeader { handover.forgetAttempts() }
        if goal != self.goal { nextIdleHeartbeat = .zero }
        self.goal = goal
        preferredLeader = goal.holders.first
    }

    /// Takes the next step towards the goal. A change begins only when an entry of this term and the last membership
    /// are committed; otherwise two leaders could each commit a change that the other never saw.
    ///
    /// - Parameter commitBefore: a learner is ready when it has this much of the log.
    mutating func changeMembership(commitBefore: LogIndex, _ now: Instant, _ effects: inout RaftEffects) {
        guard isReadyLeader || changesBeforeNoOp, isMembershipCommitted else { return }
        let membership = log.membership
        if !membership.voters.contains(own) {
            guard membership.isJoint else { return resign(now, &effects) }
            // The successor proposes the final entry, so that no client sees an election timeout.
            let since = change.yieldingSince ?? now
            change.yieldingSince = since
            if now.since(since) < configuration.electionMax * 4 { return yieldLeadership(now, &effects) }
        }
        // A replica that has not been told a goal still ends a joint membership.
        let goal = goal ?? MembershipGoal(holders: membership.voters.map(\.node), version: 0)
        if let broken = change.broken, !membership.members.contains(broken) { change.broken = nil }
        guard handover.transfer == nil, membership.isJoint || !membership.meets(goal) || change.broken != nil,
            let next = step(from: membership, goal, circumstances(goal, commitBefore, now))
        else { return }
        appendOwn(.configuration, next.payload)
        followMembership(now)
    }

    private func step(from membership: Membership, _ goal: MembershipGoal, _ known: Membership.Circumstances)
        -> Membership?
    {
        #if PLANTED_BUGS
            plantedStep(from: membership, towards: goal, known)
        #else
            membership.next(towards: goal, known)
        #endif
    }

    private var changesBeforeNoOp: Bool {
        #if PLANTED_BUGS
            configuration.plantedMembershipBug == .changeBeforeNoOp
        #else
            false
        #endif
    }

    private mutating func circumstances(_ goal: MembershipGoal, _ commitBefore: LogIndex, _ now: Instant)
        -> Membership.Circumstances
    {
        let number = ReplicaNumber(term: term, index: log.lastIndex.next, goal: goal.version)
        var known = Membership.Circumstances(leader: configuration.id, nextNumber: number)
        if let stalled = change.stalled, now >= stalled.until { change.stalled = nil }
        if let learner = log.membership.learners.first, let position = followerPosition(learner.node) {
            known.isLearnerReady = isFit(followers[position], max(commitBefore, log.membershipIndex), now)
            if !known.isLearnerReady, now.since(followers[position].lastProgress) >= configuration.learnerPatience {
                change.stalled = (learner.node, now + configuration.learnerPatience)
            }
        }
        (known.stalled, known.broken) = (change.stalled?.node, change.broken)
        known.dead = followers.filter { !$0.connected || now.since($0.lastHeard) > configuration.electionMax }.map(\.id)
        return known
    }

    /// Hands over even to a voter that declines leadership, since this leader cannot stay.
    private mutating func yieldLeadership(_ now: Instant, _ effects: inout RaftEffects) {
        guard handover.transfer == nil, let successor = successor(now), mayLeave(now) else { return }
        startTransfer(to: successor, now, &effects)
    }

    /// A membership without this leader is committed.
    private mutating func resign(_ now: Instant, _ effects: inout RaftEffects) {
        if let successor = successor(now) {
            effects.sendNow.append(Envelope(to: successor.replica, message: .timeoutNow(term: term)))
        }
        becomeFollower(term: term, leader: nil, now, &effects)
    }

    /// The preferred leader saves a second transfer. Otherwise it is the voter that has most.
    private func successor(_ now: Instant) -> Progress? {
        let able = followers.filter {
            log.membership.voters.contains($0.replica) && $0.connected && $0.state != .snapshot
                && now.since($0.lastHeard) < configuration.electionMax
        }
        let preferred = able.first { $0.id == preferredLeader && isFit($0, handover.lastCommit, now) }
        return preferred ?? able.max { $0.match < $1.match }
    }

    /// The follower is there, is being replicated to, and has the log up to the index.
    func isFit(_ follower: Progress, _ index: LogIndex, _ now: Instant) -> Bool {
        follower.connected && follower.state == .replicate && follower.match >= index
            && now.since(follower.lastHeard) < configuration.electionMin
    }
}
