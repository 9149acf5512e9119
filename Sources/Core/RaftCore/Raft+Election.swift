// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The connection to the last leader is gone, so an election is tried sooner than the usual timeout.
struct Suspicion: Sendable {
    var leader: NodeID
    /// Elections tried since; each doubles the wait for the next, up to the usual timeout.
    var attempts = 0
    /// One rival's PreVote was granted and the own attempt put off for it; that is done once only, so that a rival
    /// who can never win does not hold this replica back.
    var gaveWay = false
    /// The connection came back and one heartbeat was waited for, once only: a peer may come and go for ever.
    var awaited = false
}

// Leader election (Raft §5.2, dissertation §3.4) with PreVote (§9.6) and leader stickiness (§4.2.3).
extension Raft {
    /// A leader is alive as far as this replica knows, so nobody needs another.
    func hearsLeader(_ now: Instant) -> Bool { role == .leader || now < max(votePromise, trustedUntil) }

    // MARK: Timeouts

    /// Drawn anew each time, so that split votes are rare and resolved quickly (Raft §5.2).
    mutating func drawElectionDeadline(_ now: Instant, patience: UInt64 = 1) -> Instant {
        // One split vote is chance. After more, messages most likely take longer than the timeouts are apart.
        let backoff: UInt64 = 1 << (min(max(leaderlessTerms, 2), 6) - 2)
        let low = configuration.electionMin * backoff
        let high = configuration.electionMax * backoff
        // A replica that is no voter stands too, because it may have the only log that can win. The voters come first.
        guard isVoter else { return now + random.interval(from: low * max(4, patience), to: high * max(4, patience)) }
        if let suspicion, suspicion.attempts < 8 {
            let factor = UInt64(1) << UInt64(suspicion.attempts)
            let shortHigh = low * factor * 2 / 5
            if shortHigh < high { return now + random.interval(from: low * factor / 8, to: shortHigh) }
        } else if !metLeader && preferredLeader == configuration.id && !configuration.leaseReads {
            // Until there is a leader, the preferred one is ahead of the others.
            return now + random.interval(from: low / 4, to: low / 2)
        }
        return now + random.interval(from: low * patience, to: high * patience)
    }

    /// The other voters are likely to need as long as this one did for its vote, after the sync that they are in.
    mutating func awaitOtherDisks() {
        guard let since = votedAt.take(), leader == nil else { return }
        let allowance = min(clock.since(since) * 2, RaftConfiguration.longestAllowance)
        electionDeadline = max(electionDeadline, clock) + allowance
    }

    /// The connection to the leader was reset, most likely because its process ended: ask for votes almost at once
    /// instead of after a timeout. With lease reads the promise not to vote must be kept, as the leader counts on it.
    mutating func suspectLeader(_ peer: NodeID, _ now: Instant) {
        endTrust(now)
        guard role == .follower, !configuration.leaseReads else { return }
        votePromise = .zero
        guard isVoter else { return }
        if suspicion?.leader != peer { suspicion = Suspicion(leader: peer) }
        let jitter = random.interval(from: configuration.electionMin / 150, to: configuration.electionMin / 10)
        electionDeadline = min(electionDeadline, now + jitter)
    }

    /// The leader's silence counts like anybody's from here on.
    mutating func endTrust(_ now: Instant) {
        guard role == .follower, trustedUntil > .zero else { return }
        trustedUntil = .zero
        electionDeadline = min(electionDeadline, drawElectionDeadline(now))
    }

    // MARK: Candidates

    mutating func startElection(_ now: Instant, _ effects: inout RaftEffects) {
        #if PLANTED_BUGS
            if configuration.plantedMembershipBug == .outsiderNeverStands, !isVoter { return }
        #endif
        guard now >= votePromise || !configuration.leaseReads else {
            electionDeadline = votePromise
            return
        }
        electionDeadline = drawElectionDeadline(now)
        // The last election has not failed while its vote is still on the way to the disk.
        guard votedAt == nil else { return }
        guard now >= handover.standsBackUntil || leaderlessTerms == 0 else { return }
        suspicion?.attempts += 1
        role = .preCandidate
        leader = nil
        preVotes.reset()
        let request = voteRequest(term: term.next, transfer: false)
        preVotes.record(configuration.id, granted: isVoter && mayVote(for: configuration.id, request))
        guard quorum.result(preVotes.answer(of:)) != .won else { return campaign(transfer: false, now, &effects) }
        for voter in log.membership.counted where voter.node != configuration.id {
            effects.sendNow.append(Envelope(to: voter, message: .preVote(request)))
        }
    }

    /// Enters a new term and asks for real votes. The requests wait for the disk: a candidate that forgot its own
    /// vote could give it to another in the same term.
    mutating func campaign(transfer: Bool, _ now: Instant, _ effects: inout RaftEffects) {
        role = .candidate
        leader = nil
        term = termToStandFor
        vote = own.ballot
        votedAt = now
        stoodAt = now
        leaderlessTerms += 1
        trustedUntil = .zero
        matchedIndex = commitIndex
        persistence.markHardStateDirty()
        electionDeadline = drawElectionDeadline(now)
        var tally = VoteTally()
        let request = voteRequest(term: term, transfer: transfer)
        tally.record(configuration.id, granted: isVoter && mayVote(for: configuration.id, request))
        votes = tally
        guard quorum.result(tally.answer(of:)) != .won else { return becomeLeader(now, &effects) }
        for voter in log.membership.counted where voter.node != configuration.id {
            effects.sendAfterPersist.append(Envelope(to: voter, message: .vote(request)))
        }
    }

    private func voteRequest(term: Term, transfer: Bool) -> VoteRequest {
        VoteRequest(term: term, lastIndex: log.lastIndex, lastTerm: log.lastTerm, transfer: transfer)
    }

    mutating func handlePreVoteReply(
        _ reply: VoteReply,
        from voter: ReplicaID,
        _ now: Instant,
        _ effects: inout RaftEffects
    ) {
        guard role == .preCandidate, !reply.granted || reply.term == term.next, log.membership.counts(voter)
        else { return }
        preVotes.record(voter.node, granted: reply.granted)
        switch quorum.result(preVotes.answer(of:)) {
        case .won where now >= yieldsUntil: campaign(transfer: false, now, &effects)
        case .lost: becomeFollower(term: term, leader: nil, now, &effects)
        case .won, .pending: break
        }
    }

    mutating func handleVoteReply(
        _ reply: VoteReply,
        from voter: ReplicaID,
        _ now: Instant,
        _ effects: inout RaftEffects
    ) {
        guard var tally = votes, log.membership.counts(voter) else { return }
        tally.record(voter.node, granted: reply.granted)
        votes = tally
        switch quorum.result(tally.answer(of:)) {
        case .won: becomeLeader(now, &effects)
        case .lost where role == .candidate: becomeFollower(term: term, leader: nil, now, &effects)
        case .lost, .pending: break
        }
    }

    // MARK: Voters

    /// "The voter denies its vote if its own log is more up-to-date than that of the candidate" (Raft §5.4.1).
    private func isUpToDate(_ request: VoteRequest, _ candidate: ReplicaID) -> Bool {
        (request.lastTerm, request.lastIndex) >= (log.lastTerm, log.lastIndex) && mayVote(for: candidate.node, request)
    }

    /// Changes nothing but, while the leader is suspected, when this replica tries itself.
    mutating func handlePreVote(
        _ request: VoteRequest,
        from candidate: ReplicaID,
        _ now: Instant,
        _ effects: inout RaftEffects
    ) {
        guard request.term > term, request.transfer || !hearsLeader(now), isUpToDate(request, candidate) else {
            // With the voter's term, which a candidate that lags behind then adopts (tikv/raft-rs#84).
            return reply(.preVoteReply(VoteReply(term: term, granted: false)), to: candidate, &effects)
        }
        // A newer term would void the vote before anybody has seen it.
        guard votedAt == nil else { return }
        if role == .follower, let suspected = suspicion, !suspected.gaveWay {
            suspicion?.gaveWay = true
            electionDeadline = max(electionDeadline, drawElectionDeadline(now))
        }
        let grant = VoteReply(term: request.term, granted: true)
        effects.sendNow.append(Envelope(to: candidate, message: .preVoteReply(grant)))
    }

    mutating func handleVote(
        _ request: VoteRequest,
        from candidate: ReplicaID,
        _ now: Instant,
        _ effects: inout RaftEffects
    ) {
        // The promise that a leader's lease rests on holds for every term.
        if configuration.leaseReads, !request.transfer, vote != candidate.ballot, hearsLeader(now) { return }
        let free = vote == nil && leader == nil
        guard free || vote == candidate.ballot, isUpToDate(request, candidate) else {
            if votes != nil { giveWay(to: candidate, request, now) }
            return reply(.voteReply(VoteReply(term: term, granted: false)), to: candidate, &effects)
        }
        let grant = Envelope(to: candidate, message: .voteReply(VoteReply(term: term, granted: true)))
        if role == .preCandidate { role = .follower }
        suspicion = nil
        electionDeadline = drawElectionDeadline(now)
        #if PLANTED_BUGS
            if configuration.plantedBug == .voteBeforePersist {
                vote = candidate.ballot
                persistence.dropHardState()
                effects.sendNow.append(grant)
                return
            }
        #endif
        if vote != candidate.ballot {
            vote = candidate.ballot
            votedAt = now
            persistence.markHardStateDirty()
        }
        effects.sendAfterPersist.append(grant)
    }

    /// Random timeouts do not part two candidates whose messages take longer than those, so the worse one lets the next
    /// term pass. The rival needs about three times as long for that as its request has taken.
    private mutating func giveWay(to rival: ReplicaID, _ request: VoteRequest, _ now: Instant) {
        guard (request.lastTerm, request.lastIndex, configuration.id) > (log.lastTerm, log.lastIndex, rival.node),
            yieldsUntil <= stoodAt
        else { return }
        yieldsUntil = now + min(now.since(stoodAt) * 4, RaftConfiguration.longestAllowance)
    }

    // MARK: Leaders

    private mutating func becomeLeader(_ now: Instant, _ effects: inout RaftEffects) {
        role = .leader
        leader = configuration.id
        metLeader = true
        votes = nil
        leaderlessTerms = 0
        suspicion = nil
        electionDeadline = .distantFuture
        followMembership(now)
        uncommitted = log.cost(commitIndex.next, through: log.lastIndex)
        nextHeartbeat = now
        // The first answers take about as long as the votes did. To step down before would only repeat the election.
        excuse.until = now + min(now.since(stoodAt) * 2, RaftConfiguration.longestAllowance)
        handover.began(now)
        noopIndex = log.lastIndex.next
        appendOwn(.noop, [])
    }

    /// Stops everything that only a leader does. What it had appended but not yet written is written now: the log in
    /// memory must never be ahead of what was handed to the disk once others may ask about it.
    mutating func leaveLeadership(_ effects: inout RaftEffects) {
        var batch = OutgoingBatch()
        persistLog(&batch, &effects)
        reads.loseAll(into: &effects.reads)
        followers.removeAll()
        change = MembershipChange()
        uncommitted = 0
        handover.left(clock)
        electionDeadline = drawElectionDeadline(clock)
    }

    /// CheckQuorum (dissertation §6.2): a leader that no quorum has answered for a whole election timeout, or several
    /// where the connections stand, steps down and falls silent, so that nobody is kept from electing another and its
    /// clients learn of it.
    mutating func checkQuorum(_ now: Instant, _ effects: inout RaftEffects) {
        let (short, long) = (configuration.electionMax, configuration.electionMax * configuration.patience)
        let end = quorum.agreed { [followers, connected, own = quorum.own] id in
            followers.position(of: id).map { followers[$0].lastHeard + (connected.contains(id) ? long : short) }
                ?? (id == own ? now + short : .zero)
        }
        guard now > end else { return }
        // A leader that was held up itself, as by a sync, has asked nobody. It is excused once for each silence.
        if now > heartbeatDue + short, excuse.silence != end {
            excuse = (silence: end, until: max(excuse.until, now + short))
        }
        guard now > excuse.until else { return }
        becomeFollower(term: term, leader: nil, now, &effects)
    }
}
