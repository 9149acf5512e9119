// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica

/// After each step of a replica: what did it write, say, become, commit and apply, and may it?
extension Simulation {
    func observe(_ node: SimNode, _ host: SimReplica) {
        guard areLogsWitnessed else { return compareWithOtherReplicas(node, host) }
        if host.hosted.gathered.persist.count > host.shadow.persistSeen { observeWrites(node, host) }
        if host.hosted.gathered.replies.count > host.shadow.repliesSeen { observeReplies(node, host) }
        if let reason = host.replica.halted {
            let copy = ReplicaID(node.id, host.replica.configuration.raft.number)
            if checkers.memberships[host.shard].broken.contains(copy) { return }
            if node.isDamaged { return checkers.memberships[host.shard].broken.append(copy) }
            violations.report(.replicaDigest, "node \(node.index) halted shard \(host.shard): \(reason)")
            return
        }
        let role = host.replica.raft.role
        let term = host.replica.raft.term
        if role != host.shadow.role || term != host.shadow.term {
            observeRole(node, host, role, term)
        }
        let commit = host.replica.raft.commitIndex
        if commit != host.shadow.commit { observeCommit(node, host, commit) }
        let applied = host.replica.state.applied
        if applied != host.shadow.applied && violations.isClean { observeApplied(node, host, applied) }
    }

    private func observeWrites(_ node: SimNode, _ host: SimReplica) {
        let shard = host.shard
        let count = host.hosted.gathered.persist.count
        var mayChangeMembers = false
        defer { if mayChangeMembers { checkMembership(node, host) } }
        while host.shadow.persistSeen < count {
            let operation = host.hosted.gathered.persist[host.shadow.persistSeen]
            host.shadow.persistSeen += 1
            Durability.persists(
                operation,
                log: host.shadow.log,
                witness: checkers.witnesses[shard],
                node: node.index,
                shard: shard,
                &violations
            )
            if hasOldMember, !PreviousRelease.reads(operation) {
                violations.report(
                    .oldFormats,
                    "node \(node.index) writes to shard \(shard) what an old member cannot read"
                )
            }
            switch operation {
            case .hardState(let state):
                checkers.durableVote.persists(
                    state,
                    over: host.shadow.log.hardState,
                    node: node.index,
                    shard: shard,
                    &violations
                )
                host.shadow.log.apply(operation)
            case .entries(let entries):
                if observeEntries(entries, node, host) { mayChangeMembers = true }
            case .snapshot, .reset, .replica:
                host.shadow.log.apply(operation)
                mayChangeMembers = true
            }
        }
    }

    /// Returns whether the entries may have brought or removed a membership.
    private func observeEntries(_ entries: [Entry], _ node: SimNode, _ host: SimReplica) -> Bool {
        guard let first = entries.first?.index else { return false }
        let shard = host.shard
        LeaderAppendOnly.persists(entries, shadow: host.shadow, node: node.index, shard: shard, &violations)
        let truncates = first <= host.shadow.log.last
        if truncates {
            probes.hit(.logConflictTruncated)
            if checkers.memberships[shard].latest(in: host.shadow.log).index >= first {
                probes.hit(.membershipTruncated)
            }
        }
        let hasMembership = entries.contains { $0.kind == .configuration }
        if hasMembership, host.shadow.role == .leader { observeProposals(entries, node, host) }
        host.shadow.log.apply(.entries(entries))
        // A lone voter may use a term again that it lost before its first sync, because nobody else has seen it.
        if host.shadow.role == .leader, node.disk.durable[shard].hardState.term < host.shadow.term {
            checkers.logMatching[shard].forget(from: first)
        }
        checkers.logMatching[shard].appended(entries, node: node.index, shard: shard, log: host.shadow.log, &violations)
        return truncates || hasMembership
    }

    private func observeRole(_ node: SimNode, _ host: SimReplica, _ role: Role, _ term: Term) {
        let shard = host.shard
        let old = host.shadow
        violations.expect(
            term >= old.term,
            .monotonicity,
            "the term of shard \(shard) on node \(node.index) fell from \(old.term) to \(term)"
        )
        host.shadow.role = role
        host.shadow.term = term
        // Only the target of a handover stands without a round of PreVote.
        if role == .candidate { host.shadow.hasMissedLeader = old.role == .preCandidate }
        if role == .candidate, old.role != .preCandidate { checkers.openHandOvers[shard] = true }
        trace.note(8, UInt64(node.index) << 16 | UInt64(shard) << 8 | UInt64(role.rawValue), term.rawValue)
        note(node.index, "shard \(shard): \(role) in term \(term)")
        if old.role == .leader && role != .leader { probes.hit(.leaderDeposed) }
        guard role == .leader, old.role != .leader || old.term != term else { return }
        probes.hit(.leaderElected)
        // A handover to a node with a slow disk may end in an ordinary election.
        if checkers.openHandOvers[shard] == nil, old.hasMissedLeader { probes.hit(.leaderMissed) }
        // Nor has it ended if the voters must time out before they can hear of the winner.
        let isLate = network.lastDelayed.map { $0.by * 2 >= swarm.electionMin && now < $0.arrival + swarm.electionMax }
        if isLate != true { checkers.openHandOvers[shard] = nil }
        violations.expect(
            probes[.leaderMissed] <= swarm.maxElections,
            .liveness,
            "node \(node.index) was elected for shard \(shard) in term \(term) although no leader was cut off"
        )
        checkers.electionSafety.leads(node: node.index, shard: shard, term: term, &violations)
        if swarm.growth != nil { checkVotes(node, host, term) }
        LeaderCompleteness.elected(
            log: host.shadow.log,
            verified: old.verified,
            witness: checkers.witnesses[shard],
            node: node.index,
            shard: shard,
            term: term,
            &violations
        )
    }

    private func observeCommit(_ node: SimNode, _ host: SimReplica, _ commit: LogIndex) {
        let shard = host.shard
        let old = host.shadow.commit
        violations.expect(
            commit >= old,
            .monotonicity,
            "the commit index of shard \(shard) on node \(node.index) fell from \(old) to \(commit)"
        )
        host.shadow.commit = commit
        if commit > checkers.witnesses[shard].last {
            let shadow = host.shadow
            if shadow.role == .leader {
                LeaderCompleteness.leaderCommits(
                    commit,
                    log: shadow.log,
                    term: shadow.term,
                    node: node.index,
                    shard: shard,
                    &violations
                )
            }
            if let first = shadow.log.term(at: checkers.witnesses[shard].last.next), first < shadow.term {
                probes.hit(.oldTermEntryCommitted)
            }
            checkCopies(of: commit, host)
            checkClusterTime(of: host, node)
            advanceWitness(shard, to: commit, from: shadow, node.index)
        }
        guard violations.isClean else { return }
        StateMachineSafety.compare(
            shadow: &host.shadow,
            upTo: commit,
            witness: checkers.witnesses[shard],
            node: node.index,
            shard: shard,
            &violations
        )
    }

    /// The leader may not have written its latest membership yet, so this takes the one that it counts by.
    private func checkCopies(of index: LogIndex, _ host: SimReplica) {
        guard let term = host.shadow.log.term(at: index) else { return }
        Durability.commits(
            index,
            term,
            by: host.replica.raft.membership,
            // A disk may be emptied between its node's confirmation, which has a check of its own, and the commit.
            isDurable: { replica in
                durableLog(of: replica, host.shard)?.contains(index, term) == true
                    || nodes.contains {
                        $0.id == replica.node && $0.hasForgotten
                            && $0.confirmed[host.shard].map { ($0.term, $0.index) >= (term, index) } == true
                    }
            },
            shard: host.shard,
            &violations
        )
    }

    /// Entries are committed for the first time anywhere: the observer applies them.
    private func advanceWitness(_ shard: Int, to commit: LogIndex, from shadow: ReplicaShadow, _ node: Int) {
        while checkers.witnesses[shard].last < commit && violations.isClean {
            let index = checkers.witnesses[shard].last.next
            guard let entry = shadow.log.entry(at: index) else {
                violations.report(
                    .stateMachineSafety,
                    "node \(node) committed entry \(index) of shard \(shard) without having it"
                )
                return
            }
            checkers.committedCount += 1
            let rules = checkers.witnesses[shard].state.rules
            let outcome = checkers.witnesses[shard].apply(entry, committedIn: shadow.term, &violations)
            trace.note(9, UInt64(shard) << 48 | index.rawValue, checkers.witnesses[shard].digest(at: index) ?? 0)
            if let outcome, isWitnessed { committed(outcome, shard) }
            if let outcome { oldCluster?.check(outcome, of: shard, under: rules, &violations) }
            if let membership = Membership(entry) { committed(membership, at: index, shard, by: nodes[node]) }
        }
    }

    private func observeApplied(_ node: SimNode, _ host: SimReplica, _ applied: LogIndex) {
        let shard = host.shard
        host.shadow.applied = applied
        ReplicaDigest.applied(
            applied,
            digest: host.replica.state.digest,
            witness: checkers.witnesses[shard],
            node: node.index,
            shard: shard,
            &violations
        )
    }

    /// One command took effect.
    private func committed(_ outcome: Witness.Outcome, _ shard: Int) {
        countProbes(outcome)
        noteWorld(Self.summary(outcome, shard))
        if case .cache(.removeAll(let databases)) = outcome.envelope.command, !outcome.isDuplicate {
            redisUsers?.flushes.noteEntry(clearing: databases, in: shard, after: checkers.slots.layout, &violations)
        }
        if case .cache = outcome.envelope.command {
            checkers.slots.observe(checkers.witnesses[shard], probes: &probes, &violations)
        }
        if case .cache(.slot(.take(let piece))) = outcome.envelope.command, piece.number > 0 {
            probes.hit(.rangeInPieces)
            if piece.hasEdits { probes.hit(.copyChanged) }
        }
        if case .cache(.commit(.redirect)) = outcome.envelope.command { probes.hit(.commitRedirected) }
        if swarm.hasSQSUsers {
            checkers.sqs[shard].apply(outcome, checkers.witnesses[shard].state.queues, &violations)
        } else {
            checkers.queues[shard].apply(outcome, checkers.witnesses[shard].state.queues, &violations)
            checkers.transfers.apply(outcome, shard, checkers.queues, &violations)
            checkQueueClients(outcome, shard)
        }
        checkUnheardDeliveries(outcome, shard)
        if shard == 0 { observeMap(after: outcome.envelope.command) }
        if case .cache(.remove(let member)) = outcome.envelope.command { cacheMemberRemoved(member) }
        if case .cache(.commit(.piece(_, let piece, _))) = outcome.envelope.command, piece.number > 0 {
            probes.hit(.pieceFollowed)
        }
        if !outcome.evicted.isEmpty { probes.hit(.storeEvicted) }
        if swarm.cache.storeBytes != nil {
            checkers.evictions.apply(outcome, checkers.witnesses[shard], now: now, &violations)
        }
        if case .cache = outcome.envelope.command { storeUser?.observe(outcome) }
        observeCommits(outcome, shard)
        application?.noteGrants(of: outcome)
        guard case .lock = outcome.envelope.command else { return }
        checkers.locks[shard].apply(outcome, &violations)
        checkSessions(outcome, shard)
        checkers.deadlocks.check(
            shard,
            outcome,
            checkers.locks,
            now: now,
            joins: swarm.workload.owners > 0,
            &violations
        )
    }

    /// Only a leader answers; what it says of reads must be fresh.
    private func observeReplies(_ node: SimNode, _ host: SimReplica) {
        let shard = host.shard
        let count = host.hosted.gathered.replies.count
        while host.shadow.repliesSeen < count {
            let envelope = host.hosted.gathered.replies[host.shadow.repliesSeen]
            host.shadow.repliesSeen += 1
            switch envelope.reply {
            case .answer(.lock), .answer(.queue): break
            case .answer(let response) where transactions != nil:
                countProbes(TransactionReply(response))
                continue
            default: continue
            }
            checkers.reads.answers(
                envelope.id,
                shard: shard,
                applied: host.replica.state.applied,
                node: node.index,
                &violations
            )
        }
    }
}
