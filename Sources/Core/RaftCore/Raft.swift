// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// One replica's part in one Raft group: a value that is told what happened and says what to do.
///
/// Follows Ongaro's dissertation ("Consensus: Bridging Theory and Practice", 2014): elections §3.4 with PreVote and
/// leader stickiness §4.2.3 and §9.6, replication §3.5, commitment §3.6, leadership transfer §3.10, snapshots §5,
/// reads §6.4, parallel disk writes §10.2.1. Members change by joint consensus §4.3, and every decision
/// by majority goes through `Quorum`.
///
///                      timeout             a quorum would vote          a quorum voted
///     follower ───────────────▶ preCandidate ─────────▶ candidate ─────────▶ leader
///        ▲                          │  ▲                    │                   │
///        │◀─────────────────────────┘  └──── timeout ───────┘                   │
///        └──────── a higher term, a leader of this term, or no quorum heard ────┘
///
/// Deviations, each for a reason: an append's own fsync does not delay its sending (the leader counts itself only
/// once its disk has answered); a follower advances its commit index by a heartbeat only as far as this leader's
/// appends have matched, so that a follower whose disk was set back cannot commit entries it never compared.
package struct Raft: Sendable {
    /// Terms and indices above this come from no replica that follows the protocol; messages with them are ignored,
    /// so that arithmetic on them cannot overflow.
    static let largestNumber: UInt64 = 1 << 62

    package let configuration: RaftConfiguration
    package internal(set) var role = Role.follower
    package internal(set) var term: Term
    package internal(set) var leader: NodeID?
    package internal(set) var commitIndex: LogIndex
    /// Cost of the log entries after the newest snapshot: what a new snapshot would release, on disk too.
    package internal(set) var bytesSinceSnapshot: Int

    /// The bytes of committed entries or of a snapshot that may be on their way to one follower. All shards of a node
    /// share the link to it, so the owner divides one window among them.
    package var catchUpWindow = 1 << 20
    /// The factor on `maxUncommittedBytes`, for a shard that does the work of several.
    package var uncommittedWeight = 1
    /// Whether a transfer waits for `RaftInput.successorMayBegin`, for about an election's timeout at most.
    package var holdsSuccessors = false

    var quorum: Quorum
    var goal: MembershipGoal?
    var preferredLeader: NodeID?
    var change = MembershipChange()
    /// The replica number of `leader`.
    var leaderNumber = ReplicaNumber.zero
    var vote: NodeID?
    var log: RaftLog
    package internal(set) var snapshot: SnapshotMetadata?
    var persistence: PersistenceQueue
    var random: SeededRandom
    var clock: Instant
    var reported: RoleChange

    /// Follower: the last entry known to equal the current leader's; nothing above it is committed by a heartbeat.
    var matchedIndex: LogIndex
    var electionDeadline = Instant.distantFuture
    /// Until then votes are refused, because a leader was heard from (unless that leader asks for the election).
    var votePromise = Instant.zero
    /// Until then votes are refused, too, because the connection to a leader stands. This one is no promise: it ends
    /// with the connection.
    var trustedUntil = Instant.zero
    /// Set while the connection to the last leader is gone: the number of elections tried since.
    var suspicion: Suspicion?
    /// A leader was heard from since this process started.
    var metLeader = false
    var preVotes = VoteTally()
    /// The answers in the present term, while this replica can still win it. They outlast the election timeout, because
    /// a voter's disk may take longer than that.
    var votes: VoteTally?
    /// The number of terms that have begun since a leader was last known.
    var leaderlessTerms: UInt64 = 0
    /// The moment of a vote that has not reached the disk yet.
    var votedAt: Instant?
    /// The moment at which it last asked for votes.
    var stoodAt = Instant.zero
    /// The moment before which it begins no new term, after a vote that was split with a better candidate.
    var yieldsUntil = Instant.zero
    var amnesia: Amnesia?

    var followers: [Progress] = []
    /// The connection to them stands, or is gone. In neither list: nothing is known.
    var connected: [NodeID] = []
    var disconnected: [NodeID] = []
    /// Leader: the no-op of its own term; until it is committed no read is served.
    var noopIndex = LogIndex.zero
    var uncommitted = 0
    var nextHeartbeat = Instant.zero
    /// The next heartbeat waits until then for as long as the leader `isIdle`.
    var nextIdleHeartbeat = Instant.zero
    /// The last deadline for a quorum's answer that has passed while the leader was held up, and its extension.
    var excuse = (silence: Instant.zero, until: Instant.zero)
    var reads = ReadQueue()
    var handover = Handover()
    package private(set) var reluctance = Reluctance.willing
    var commitHeldUntil: Instant?

    /// `recovered` must have passed `RecoveredLog.validate()`.
    package init(configuration: RaftConfiguration, recovered: RecoveredLog, seed: UInt64, now: Instant) {
        let base = recovered.snapshot
        let log = RaftLog(
            baseIndex: base?.index ?? .zero,
            baseTerm: base?.term ?? .zero,
            membership: base?.membership ?? Membership(founders: configuration.founders),
            entries: recovered.entries
        )
        log.checkInvariants()
        self.configuration = configuration
        self.quorum = Quorum(log.membership, own: ReplicaID(configuration.id, configuration.number))
        self.preferredLeader = configuration.preferredLeader
        // Entries are written after the term they carry; a log ahead of the hard state means that the term was lost.
        let lost = log.lastTerm > recovered.hardState.term
        self.term = lost ? log.lastTerm : recovered.hardState.term
        self.vote = lost ? nil : recovered.hardState.vote
        self.log = log
        self.snapshot = base
        self.commitIndex = log.baseIndex
        self.matchedIndex = log.baseIndex
        self.bytesSinceSnapshot = log.bytes
        self.persistence = PersistenceQueue(lastIndex: log.lastIndex)
        self.random = SeededRandom(seed: seed)
        self.clock = now
        self.reported = RoleChange(role: .follower, term: term, leader: nil)
        // A promise given before the restart may still be running.
        if configuration.leaseReads { votePromise = now + configuration.electionMin }
        electionDeadline = drawElectionDeadline(now)
    }

    /// The only way anything happens. Appends to `effects`; `now` never goes back.
    package mutating func step(_ input: RaftInput, now: Instant, into effects: inout RaftEffects) {
        #if PLANTED_BUGS
            plantInElection()
        #endif
        clock = max(clock, now)
        switch input {
        case .tick: tick(clock, &effects)
        case .message(let sender, let message, let number):
            receive(message, from: ReplicaID(sender, number), clock, &effects)
        case .goal(let goal): aim(at: goal)
        case .broken(let member): if role == .leader, goal != nil { change.broken = member }
        case .noOp:
            if role == .leader, commitIndex == log.lastIndex, handover.transfer == nil { appendOwn(.noop, []) }
        case .propose(let payload): propose(payload, &effects)
        case .read(let id, let mode): read(id, mode, clock, &effects)
        case .persisted(let mark): persisted(mark, &effects)
        case .peerDisconnected(let peer): peerDisconnected(peer, clock)
        case .peerConnected(let peer): peerConnected(peer, clock)
        case .transferLeadership(let target): transferLeadership(to: target, clock, &effects)
        case .successorMayBegin: releaseSuccessor(&effects)
        case .reluctance(let reluctance): self.reluctance = reluctance
        case .snapshotTaken(let snapshot): snapshotTaken(snapshot, &effects)
        case .snapshotChunkRead(let peer, let snapshot, let offset, let bytes, let checksum):
            let chunk = SnapshotChunk(
                term: term,
                snapshot: snapshot,
                offset: offset,
                bytes: bytes,
                checksum: checksum
            )
            snapshotChunkRead(chunk, to: peer, clock, &effects)
        case .snapshotChunkStored(let peer, let snapshot, let nextOffset):
            snapshotChunkStored(snapshot, from: peer, nextOffset: nextOffset, &effects)
        case .snapshotInstalled(let peer, let snapshot): snapshotInstalled(snapshot, from: peer, clock, &effects)
        case .paused: reads.forgetTimes()
        case .holdCommit(let end): holdCommit(until: end, &effects)
        }
        finish(&effects)
    }

    /// Sends and persists what the steps since the last flush have left. The owner calls it once at the end of a turn,
    /// so that all proposals of the turn share one write and one append, and all its reads one round.
    package mutating func flush(now: Instant, into effects: inout RaftEffects) {
        clock = max(clock, now)
        var batch = OutgoingBatch()
        persistLog(&batch, &effects)
        if role == .leader {
            beginRoundForReads(clock, &effects)
            for position in followers.indices { feed(position, clock, &batch, &effects) }
        }
        finish(&effects)
    }

    // MARK: What the owner may look at

    package var lastIndex: LogIndex { log.lastIndex }
    package var durableIndex: LogIndex { persistence.durableIndex }

    /// The first entry that is still in memory.
    package var firstIndex: LogIndex { log.firstIndex }

    /// The position of the newest snapshot; zero before the first.
    package var snapshotIndex: LogIndex { snapshot?.index ?? .zero }

    /// Leader: cost of the entries it has and has not committed.
    package var uncommittedBytes: Int { role == .leader ? uncommitted : 0 }

    /// Cost of the entries in memory.
    package var logBytes: Int { log.bytes }

    /// A leader that has committed an entry of its own term, and so knows of every committed entry (Raft §8).
    package var isReadyLeader: Bool { role == .leader && commitIndex >= noopIndex }

    /// Whether a follower that is there has not been sent all that is committed.
    package var hasLaggingFollower: Bool {
        followers.contains { [commitIndex] in $0.connected && $0.next <= commitIndex }
    }

    /// Leadership is being handed over: proposals are refused until it is done or given up.
    package var isTransferring: Bool { handover.transfer != nil }

    /// When the next `.tick` will have something to do. A tick that comes later merely acts later.
    package var nextDeadline: Instant {
        guard role == .leader else { return electionDeadline }
        return handover.transfer.map { min($0.deadline, nextHeartbeat) } ?? heartbeatDue
    }

    /// Leader: how each follower is doing; otherwise empty.
    package var progress: [ProgressView] {
        followers.map {
            ProgressView(
                id: $0.id,
                state: $0.state,
                match: $0.match,
                next: $0.next,
                connected: $0.connected,
                silentFor: clock.since($0.lastHeard),
                snapshotPercent: $0.transfer.map { Int($0.stored / ($0.snapshot.size / 100 + 1)) }
            )
        }
    }

    // MARK: Ends of steps

    mutating func finish(_ effects: inout RaftEffects) {
        if amnesia != nil { recoverIfFilled() }
        if persistence.hardStateDirty { persistHardState(&effects) }
        if let mark = persistence.seal(log) { effects.persistMark = mark }
        guard role != reported.role || term != reported.term || leader != reported.leader else { return }
        reported = RoleChange(role: role, term: term, leader: leader)
        effects.roleChange = reported
    }

    private mutating func tick(_ now: Instant, _ effects: inout RaftEffects) {
        if let end = commitHeldUntil { holdCommit(until: end, &effects) }
        if role == .leader {
            tickLeader(now, &effects)
        } else if now >= electionDeadline {
            startElection(now, &effects)
        }
    }

    private mutating func holdCommit(until end: Instant, _ effects: inout RaftEffects) {
        commitHeldUntil = end > clock ? end : nil
        if role == .leader { advanceCommit(&effects) }
    }

    private mutating func persisted(_ mark: UInt64, _ effects: inout RaftEffects) {
        let rose = persistence.complete(mark, log)
        if rose && role == .leader { advanceCommit(&effects) }
        if votedAt != nil, persistence.hardStateDurable { awaitOtherDisks() }
    }

    private mutating func peerConnected(_ peer: NodeID, _ now: Instant) {
        disconnected.removeAll { $0 == peer }
        if !connected.contains(peer) { connected.append(peer) }
        if let suspected = suspicion, suspected.leader == peer, !suspected.awaited, role == .follower {
            // If it still leads, its next heartbeat says so; an election now would only disturb it.
            suspicion?.awaited = true
            electionDeadline = max(electionDeadline, now + configuration.heartbeatInterval * 2)
        }
        guard let position = followerPosition(peer), !followers[position].connected else { return }
        followers[position].connected = true
        restartFeed(position)
    }

    private mutating func peerDisconnected(_ peer: NodeID, _ now: Instant) {
        guard peer != configuration.id else { return }
        connected.removeAll { $0 == peer }
        if !disconnected.contains(peer) { disconnected.append(peer) }
        if let position = followerPosition(peer) {
            followers[position].connected = false
            restartFeed(position)
        }
        if peer == leader { suspectLeader(peer, now) }
    }

    func followerPosition(_ id: NodeID) -> Int? { followers.position(of: id) }
}

extension RecoveredLog {
    /// Throws when the parts do not fit together; the disk then holds something that Raft never wrote.
    package func validate() throws(RaftConfiguration.Problem) {
        var last = (index: snapshot?.index ?? .zero, term: snapshot?.term ?? .zero)
        for entry in entries {
            guard entry.index.rawValue < Raft.largestNumber, entry.term.rawValue < Raft.largestNumber else {
                throw RaftConfiguration.Problem(reason: "entry \(entry.index) of term \(entry.term) is out of range")
            }
            guard entry.index == last.index.next else {
                throw RaftConfiguration.Problem(reason: "entry \(entry.index) follows entry \(last.index)")
            }
            guard entry.term >= last.term else {
                throw RaftConfiguration.Problem(reason: "the term falls from \(last.term) to \(entry.term)")
            }
            guard entry.isWellFormed else {
                throw RaftConfiguration.Problem(reason: "entry \(entry.index) holds no valid membership")
            }
            last = (entry.index, entry.term)
        }
        guard hardState.term.rawValue < Raft.largestNumber, last.index.rawValue < Raft.largestNumber,
            last.term.rawValue < Raft.largestNumber
        else { throw RaftConfiguration.Problem(reason: "a term or index is out of range") }
    }
}
