// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a leader remembers about handing its leadership over.
struct Handover: Sendable {
    struct Transfer: Sendable {
        var target: NodeID
        /// Given up then, and proposals are accepted again.
        var deadline: Instant
        /// The commit index when the deadline was set.
        var commit: LogIndex
        let began: Instant
        var asked = false
        /// The moment from which the target has had the whole log, until it is asked.
        var waitingSince: Instant?
    }

    /// The pause between two automatic attempts; doubled after each that did not last.
    static let shortestPause = Interval.milliseconds(10_000)
    static let longestPause = Interval.milliseconds(300_000)

    private(set) var transfer: Transfer?
    /// Somebody was asked to take over in this term.
    private(set) var timeoutNowSent = false
    /// Whether that node lacked a part of the log, so that it may lose the election.
    var leavesBacklog = false
    /// The moment before which a leader that has left its backlog does not stand. Its longer log would win.
    var standsBackUntil = Instant.zero
    /// Since when the preferred leader has been fit to lead.
    var preferredFitSince: Instant?
    /// The commit index at the previous check.
    var lastCommit = LogIndex.zero
    /// The end of the time in which this leader has work that a successor could not finish.
    var heldUntil = Instant.zero
    /// The moment from which that work has kept a necessary transfer waiting.
    var wantedSince: Instant?
    /// The request that waits so, which may leave the target open.
    var deferred: NodeID??
    private var lastAutomatic: Instant?
    private var pause = Self.shortestPause

    mutating func began(_ now: Instant) {
        (timeoutNowSent, heldUntil, wantedSince, deferred) = (false, .zero, nil, nil)
        leavesBacklog = false
        ended()
    }

    mutating func ended() {
        transfer = nil
        preferredFitSince = nil
    }

    mutating func start(_ target: NodeID, began: Instant, deadline: Instant, commit: LogIndex) {
        transfer = Transfer(target: target, deadline: deadline, commit: commit, began: began)
    }

    mutating func left(_ now: Instant) {
        if leavesBacklog { standsBackUntil = now + RaftConfiguration.longestAllowance }
        ended()
    }

    mutating func holdSuccessor(_ now: Instant, atLeast patience: Interval) {
        guard let deadline = transfer?.deadline, transfer?.waitingSince == nil else { return }
        transfer?.waitingSince = now
        transfer?.deadline = max(deadline, now + patience)
    }

    /// The election keeps the time that it had before the target waited.
    mutating func asked(_ now: Instant) {
        if let since = transfer?.waitingSince.take(), let deadline = transfer?.deadline {
            transfer?.deadline = deadline + now.since(since)
        }
        transfer?.asked = true
        timeoutNowSent = true
    }

    /// Another node is preferred, so what failed before says nothing.
    mutating func forgetAttempts() {
        lastAutomatic = nil
        preferredFitSince = nil
    }

    /// - Parameter isUrgent: the leader cannot do its work well, so clients suffer for as long as it waits.
    func automaticAllowed(_ now: Instant, isUrgent: Bool) -> Bool {
        guard let lastAutomatic else { return true }
        return now.since(lastAutomatic) >= (isUrgent ? pause / 10 : pause)
    }

    mutating func startedAutomatically(_ now: Instant) {
        if let lastAutomatic, now.since(lastAutomatic) < pause * 4 {
            pause = min(pause * 2, Self.longestPause)
        } else {
            pause = Self.shortestPause
        }
        lastAutomatic = now
        preferredFitSince = nil
    }
}

// Leadership transfer (dissertation §3.10), asked for or towards the preferred leader.
extension Raft {
    /// Ignored unless this replica leads: whoever asked learns of it by the role.
    mutating func transferLeadership(to wanted: NodeID?, _ now: Instant, _ effects: inout RaftEffects) {
        guard role == .leader, let target = wanted ?? bestSuccessor(where: { $0.state != .snapshot })?.id,
            log.membership.hasVoter(on: target),
            let position = followerPosition(target), mayTakeOver(followers[position]),
            handover.transfer?.target != target
        else { return }
        guard mayLeave(now) else { return handover.deferred = .some(wanted) }
        startTransfer(to: followers[position], now, &effects)
    }

    /// The target has to store the rest of the log and then its vote. An entry that was proposed meanwhile would cost
    /// it the election.
    mutating func startTransfer(
        to target: Progress,
        began: Instant? = nil,
        _ now: Instant,
        _ effects: inout RaftEffects
    ) {
        let allowance = min(target.latency * 4, RaftConfiguration.longestAllowance)
        handover.start(
            target.id,
            began: began ?? now,
            deadline: now + configuration.electionMax + allowance,
            commit: commitIndex
        )
        continueTransfer(&effects)
    }

    /// A target that keeps up with the commits of a backlog gets more time, or an overloaded leader could never leave.
    /// So does the target of a leader that has to leave. New proposals would only wait behind that backlog.
    private mutating func expireTransfer(_ now: Instant, _ effects: inout RaftEffects) {
        guard let transfer = handover.transfer, now >= transfer.deadline else { return }
        guard transfer.waitingSince == nil else { return releaseSuccessor(&effects) }
        handover.ended()
        guard !transfer.asked, commitIndex < log.lastIndex, let position = followerPosition(transfer.target) else {
            return
        }
        let target = followers[position]
        let keepsUp = transfer.commit < commitIndex && target.match > transfer.commit
        let mustLeave = reluctance > .asked && mayTakeOver(target) && canElectAnother(now)
        guard keepsUp || mustLeave else { return }
        startTransfer(to: target, began: transfer.began, now, &effects)
        guard mustLeave, now.since(transfer.began) >= RaftConfiguration.longestAllowance else { return }
        // A slow link may need minutes for the backlog. Those who still want their entries send them to the successor.
        // Even an election that the target loses is better than that wait, since another follower can then win.
        handover.leavesBacklog = true
        askToTakeOver(target, &effects)
    }

    /// Whether the followers that answer can elect a leader without this one's vote.
    private func canElectAnother(_ now: Instant) -> Bool {
        let answering = followers.filter { $0.connected && now.since($0.lastHeard) < configuration.electionMax }
        return quorum.result { node in answering.contains { $0.id == node } } == .won
    }

    /// Returns the node that this leader has asked to take over, if the message shows that a newer term has begun.
    package func successor(shownBy message: RaftMessage) -> NodeID? {
        guard let transfer = handover.transfer, transfer.asked, message.term > term else { return nil }
        return transfer.target
    }

    /// The preferred leader has to keep up for the whole while again before it gets the leadership back.
    package mutating func postponeHandover() { if reluctance == .willing { handover.preferredFitSince = nil } }

    /// Puts off transfers until then, for work that a successor could not finish.
    package mutating func holdLeadership(until end: Instant) { handover.heldUntil = end }

    /// Whether a transfer waits for that work, which should then be done at once.
    package var isWaitingToLeave: Bool { handover.wantedSince != nil }

    /// A necessary transfer waits only briefly, however often the hold is renewed: the leader may be unable to commit.
    mutating func mayLeave(_ now: Instant) -> Bool {
        guard now < handover.heldUntil else { return true }
        let since = handover.wantedSince ?? now
        handover.wantedSince = since
        return now.since(since) >= configuration.electionMax * 3
    }

    /// Asks the target to stand for election once it has the whole log.
    mutating func continueTransfer(_ effects: inout RaftEffects) {
        guard let transfer = handover.transfer, !transfer.asked, let position = followerPosition(transfer.target),
            followers[position].match == log.lastIndex
        else { return }
        guard !holdsSuccessors else { return handover.holdSuccessor(clock, atLeast: configuration.electionMin) }
        askToTakeOver(followers[position], &effects)
    }

    package var isSuccessorWaiting: Bool { handover.transfer?.waitingSince != nil }

    mutating func releaseSuccessor(_ effects: inout RaftEffects) {
        guard let transfer = handover.transfer, transfer.waitingSince != nil else { return }
        guard let position = followerPosition(transfer.target) else { return handover.ended() }
        askToTakeOver(followers[position], &effects)
    }

    private mutating func askToTakeOver(_ target: Progress, _ effects: inout RaftEffects) {
        handover.asked(clock)
        effects.sendNow.append(Envelope(to: target.replica, message: .timeoutNow(term: term)))
    }

    /// Stands for election without waiting for the timeout and without PreVote: the leader itself wants it.
    mutating func handleTimeoutNow(from sender: ReplicaID, _ now: Instant, _ effects: inout RaftEffects) {
        guard role == .follower, leader == sender.node else { return }
        campaign(transfer: true, now, &effects)
    }

    // MARK: The leader's clock

    mutating func tickLeader(_ now: Instant, _ effects: inout RaftEffects) {
        checkQuorum(now, &effects)
        guard role == .leader else { return }
        expireTransfer(now, &effects)
        if now >= handover.heldUntil { handover.wantedSince = nil }
        if let target = handover.deferred.take() { transferLeadership(to: target, now, &effects) }
        guard now >= heartbeatDue else { return }
        nextHeartbeat = Self.nextMultiple(of: configuration.heartbeatInterval, after: now)
        nextIdleHeartbeat = isIdle ? Self.nextMultiple(of: configuration.idleHeartbeatInterval, after: now) : .zero
        beginRound(now, &effects)
        retryLostMessages(now)
        let commitBefore = handover.lastCommit
        changeMembership(commitBefore: commitBefore, now, &effects)
        guard role == .leader else { return }
        handover.lastCommit = commitIndex
        considerHandover(commitBefore, now, &effects)
    }

    var heartbeatDue: Instant { nextIdleHeartbeat > nextHeartbeat && isIdle ? nextIdleHeartbeat : nextHeartbeat }

    /// Nothing has been logged since the last heartbeat, nobody else should lead, and every follower has the whole log
    /// and a connection, which makes it patient. A goal tells that none runs a program from before patience, and a
    /// lease would run out between two heartbeats.
    private var isIdle: Bool {
        let last = log.lastIndex
        guard last == handover.lastCommit, goal != nil, preferredLeader == configuration.id, reluctance == .willing,
            !configuration.leaseReads
        else { return false }
        for follower in followers where follower.match != last || !connected.contains(follower.id) { return false }
        return true
    }

    /// All shards of a node beat in one turn this way, and share their frames.
    private static func nextMultiple(of interval: Interval, after now: Instant) -> Instant {
        now + Interval(nanoseconds: interval.nanoseconds - now.nanoseconds % interval.nanoseconds)
    }

    /// A reluctant leader hands over as soon as a better one is there. Otherwise leaders are spread over the nodes
    /// by handing each shard to its preferred leader, once that has kept up for a while. Attempts are far apart, so
    /// that a node which cannot hold leadership does not make it wander.
    private mutating func considerHandover(_ commitBefore: LogIndex, _ now: Instant, _ effects: inout RaftEffects) {
        let isUrgent = reluctance > .willing
        guard isUrgent || preferredLeader != configuration.id, handover.transfer == nil, isReadyLeader,
            let target = betterLeader(commitBefore, now)
        else {
            handover.preferredFitSince = nil
            return
        }
        let since = handover.preferredFitSince ?? now
        handover.preferredFitSince = since
        // All nodes lose their leases and get them back together, but not at the same instant.
        let needsProof = reluctance == .willing || reluctance == .unable
        guard !needsProof || now.since(since) >= configuration.electionMax * 3,
            isUrgent ? mayLeave(now) : now >= handover.heldUntil, handover.automaticAllowed(now, isUrgent: isUrgent)
        else { return }
        handover.startedAutomatically(now)
        transferLeadership(to: target, now, &effects)
    }

    private func betterLeader(_ commitBefore: LogIndex, _ now: Instant) -> NodeID? {
        // A follower tells its reluctance with its first answer to a heartbeat.
        let preferred = bestSuccessor {
            $0.id == preferredLeader && $0.confirmedRound > 0 && isFit($0, commitBefore, now)
        }
        if reluctance == .willing || preferred?.reluctance == .willing { return preferred?.id }
        // Under load a slow follower is always behind, so it is enough that it has been sent the log.
        return bestSuccessor { $0.confirmedRound > 0 && $0.next > commitBefore && isFit($0, .zero, now) }?.id
    }

    /// A follower that has fallen silent stores nothing, and so does not count.
    package func hasFollowerOutOfMemory(now: Instant) -> Bool {
        followers.contains { $0.reluctance == .outOfMemory && now.since($0.lastHeard) < configuration.electionMax * 4 }
    }

    /// Whether nothing can be committed without a follower whose disk is full.
    package var needsFullFollower: Bool {
        guard followers.contains(where: { $0.reluctance == .diskFull && $0.connected }) else { return false }
        let agreed = quorum.agreed { id in
            guard let place = followers.position(of: id) else { return id == quorum.own ? 1 : 0 }
            return followers[place].connected && followers[place].reluctance != .diskFull ? 1 : 0
        }
        return agreed == 0
    }

    private func mayTakeOver(_ follower: Progress) -> Bool {
        follower.reluctance == .willing || follower.reluctance < reluctance
    }

    /// Returns the least reluctant voter, and among equals the one that has most of the log.
    private func bestSuccessor(where isSuitable: (Progress) -> Bool) -> Progress? {
        followers.filter { $0.connected && log.membership.hasVoter(on: $0.id) && mayTakeOver($0) && isSuitable($0) }
            .min { ($0.reluctance, $1.match) < ($1.reluctance, $0.match) }
    }
}
