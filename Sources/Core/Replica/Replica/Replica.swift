// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineQueueCore
package import SynclineRaftCore

/// One node's replica of a shard: Raft, the state machine and what a leader keeps in memory, composed into one pure
/// step.
///
/// The caller collects the effects of all steps of one turn, calls `flush` once, and then carries the effects out in
/// the order of their fields. Everything that is not in `Effects` stays in here: no clock, no randomness, no I/O.
package struct Replica: Sendable {
    package let configuration: ReplicaConfiguration
    package internal(set) var raft: Raft
    package internal(set) var state: ShardState
    var raftEffects = RaftEffects()
    var shardEffects = ShardEffects()
    /// Empty between two encodings.
    var scratch = ByteWriter()

    package internal(set) var leadership: LeaderState
    /// What the other shards take of the store, which the node keeps up to date.
    package var storeRoom = StoreRoom()
    var time = TermTime()

    /// The newest peer protocol version of each node that this one has met since its start.
    var peerVersions = PeerVersions()
    var clock = ClusterClock()
    var placementState = PlacementState()
    var lastTick = Instant.zero
    var snapshots: SnapshotSchedule
    var shortage: Shortage?
    /// The time until which new work waits for a full disk, instead of being refused.
    var awaitsDiskUntil: Instant?
    var recordsAtShortage = 0
    var fitness = Fitness()
    var digests = DigestHistory()
    package internal(set) var halted: String?
    var loading: Loading?
    var replacement: Replacement
    var replay: Replay
    /// Counts since the process started; never read by the replica itself.
    package internal(set) var statistics = ReplicaStatistics()

    /// - Parameter snapshot: the bytes of `recovered.snapshot`.
    /// - Throws: `DecodingError` when the snapshot's bytes are not a state of this version.
    package init(
        configuration: ReplicaConfiguration,
        recovered: RecoveredLog,
        snapshot: ByteSource?,
        seed: UInt64,
        now: Instant
    ) throws(DecodingError) {
        self.configuration = configuration
        replacement = Replacement(now: now)
        replay = Replay(began: now)
        leadership = LeaderState(configuration)
        if let snapshot {
            state = try SnapshotLoad(snapshot, for: configuration).decode().get()
        } else {
            state = ShardState(
                shard: configuration.shard,
                limits: configuration.limits,
                index: configuration.index
            )
        }
        snapshots = SnapshotSchedule(state)
        do {
            try recovered.validate()
        } catch {
            throw .invalidValue(what: error.reason)
        }
        let base = recovered.snapshot?.index ?? .zero
        guard state.applied == base else { throw .invalidValue(what: "snapshot position") }
        raft = Raft(configuration: configuration.raft, recovered: recovered, seed: seed, now: now)
        raft.holdsSuccessors = true
    }

    /// Must be called before the first step, if the log may lack what this replica has confirmed.
    package mutating func distrustLog(voters: [NodeID]) { raft.distrustLog(voters: voters) }

    package var shard: ShardID { configuration.shard }

    /// Whether this replica leads and has applied everything that earlier leaders committed.
    package var isReadyLeader: Bool { isLeading }

    var isLeading: Bool { leadership.isLeading }

    package mutating func step(_ input: ReplicaInput, now: Instant, into effects: inout ReplicaEffects) {
        guard halted == nil else { return stepHalted(input, now, &effects) }
        guard loading == nil else { return stepLoading(input, now, &effects) }
        switch input {
        case .tick:
            lastTick = now
            if shard == .system { postponeHandoverForLeases(now) }
            drive(.tick, now, &effects)
            if raft.hasForgotten { tellStanding(now, &effects) }
            keepTime(now, &effects)
            watchShortage(now, &effects)
            freeRoom(now, &effects)
        case .date(let milliseconds): clock.wall = (milliseconds, now)
        case .message(let from, .vote(let request), let number) where request.transfer && isLeading:
            handOver(.message(from: from, .vote(request), number: number), to: from, now, &effects)
        case .message(let from, let message, let number):
            if !replay.isOver { noteFirstLeader(in: message) }
            // Another voter's answer may tell of the new term before the successor's own request arrives.
            if isLeading, let successor = raft.successor(shownBy: message) {
                return handOver(.message(from: from, message, number: number), to: successor, now, &effects)
            }
            drive(.message(from: from, message, number: number), now, &effects)
        case .digest(let from, let index, let hash): compareDigest(from: from, index: index, hash: hash, now, &effects)
        case .note(let from, let note): receive(note, from: from, now, &effects)
        case .request(let from, let request): accept(request, from: from, now, &effects)
        case .persisted(let mark): drive(.persisted(mark: mark), now, &effects)
        case .peerConnected(let node, let version): connected(to: node, version: version, now, &effects)
        case .peerDisconnected(let node): disconnected(from: node, now, &effects)
        case .transferLeadership(let target): drive(.transferLeadership(to: target), now, &effects)
        case .storageShort(let shortage):
            note(shortage, now)
            tellFitness(now, &effects)
        case .declineLeadership(let declines):
            fitness.isAskedToDecline = declines
            tellFitness(now, &effects)
        case .hindered(let hindrance):
            fitness.hindrance = hindrance
            tellFitness(now, &effects)
        case .snapshotWanted: takeSnapshot(now, &effects)
        case .snapshotTurn:
            snapshots.dropped()
            takeSnapshot(now, &effects)
        case .snapshotFailed: snapshots.failed(now)
        case .snapshotTaken(let metadata):
            snapshots.succeeded()
            drive(.snapshotTaken(metadata), now, &effects)
            raft.shortenTail(toBytes: snapshots.tailBytes)
        case .snapshotChunkRead(let to, let metadata, let offset, let bytes, let checksum):
            drive(
                .snapshotChunkRead(to: to, metadata, offset: offset, bytes: bytes, checksum: checksum),
                now,
                &effects
            )
        case .snapshotChunkStored(let from, let metadata, let next):
            drive(.snapshotChunkStored(from: from, metadata, nextOffset: next), now, &effects)
        case .snapshotInstalled(let from, let metadata, let source):
            install(metadata, source, from: from, now, &effects)
        case .snapshotLoaded: invariantFailure("a snapshot was loaded that no replica had asked for")
        case .bodiesDamaged(let reason): haltUntilReplaced(reason, now, &effects)
        case .snapshotDamaged: renewSnapshot(now, &effects)
        case .ownerWaits, .waitsConfirmed, .confirmWaits, .abortWait: detect(input, now, &effects)
        case .transferAnswered(let call, let response): answered(call, response, now, &effects)
        case .cache(let input): cache(input, now, &effects)
        case .cluster(let input): cluster(input, now, &effects)
        case .paused: wakeFromPause(now, &effects)
        }
        if raft.isSuccessorWaiting, halted == nil { finishFeeds(now, &effects) }
    }

    private mutating func wakeFromPause(_ now: Instant, _ effects: inout ReplicaEffects) {
        leadership.home.membership(CacheView(), own: nil, leaseEnd: .zero, now: now, into: &leadership.homeEffects)
        mendTimeAfterPause(now)
        drive(.paused, now, &effects)
    }

    private mutating func connected(to node: NodeID, version: UInt16, _ now: Instant, _ effects: inout ReplicaEffects) {
        peerVersions[node] = version
        noteLink(to: node, isUp: true)
        leadership.home.connectionChanged(node, isUp: true)
        drive(.peerConnected(node), now, &effects)
        guard raft.membership.members.contains(where: { $0.node == node }) else { return }
        // A replica that has just started needs the time ahead of the entries, to tell old events from new ones.
        if isLeading { askClocks(now, &effects) } else { time.nextQuestion = .zero }
    }

    private mutating func disconnected(from node: NodeID, _ now: Instant, _ effects: inout ReplicaEffects) {
        forgetReports(of: node)
        orphan(leadership.callers.requests(of: node), now)
        noteLink(to: node, isUp: false)
        leadership.home.connectionChanged(node, isUp: false)
        drive(.peerDisconnected(node), now, &effects)
    }

    /// Sends what the turn has gathered: one append per follower, one persist for all proposals, one round for reads.
    package mutating func flush(now: Instant, into effects: inout ReplicaEffects) {
        guard halted == nil else { return }
        answerClearings(now, &effects)
        serveTransactions(now, &effects)
        proposeGathered(now, &effects)
        moveSlot(now, &effects)
        raft.flush(now: now, into: &raftEffects)
        absorb(now, &effects)
        effects.discarded.take(from: &leadership.home.discarded)
        effects.isLeading = isLeading
    }

    /// One Raft step, and everything that follows from it.
    mutating func drive(_ input: RaftInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        raft.step(input, now: now, into: &raftEffects)
        absorb(now, &effects)
    }

    private mutating func absorb(_ now: Instant, _ effects: inout ReplicaEffects) {
        if raft.reluctance > .asked { hideFullDiskFromPreviousRelease() }
        effects.persist.take(from: &raftEffects.persist)
        if let mark = raftEffects.persistMark { effects.persistMark = mark }
        effects.sendNow.take(from: &raftEffects.sendNow)
        effects.sendAfterPersist.take(from: &raftEffects.sendAfterPersist)
        effects.snapshotReads.take(from: &raftEffects.snapshotReads)
        effects.snapshotChunks.take(from: &raftEffects.snapshotChunks)
        // They are taken out, because what follows may step Raft again.
        var committed = exchange(&raftEffects.committed, with: [])
        let results = exchange(&raftEffects.reads, with: [])
        let change = raftEffects.roleChange
        let contradiction = raftEffects.contradiction
        raftEffects.removeAll()
        if let contradiction { return halt(contradictedAt: contradiction, now, &effects) }

        if let change { roleChanged(change, now, &effects) }
        if !committed.isEmpty { apply(committed, now, &effects) }
        committed.clear(keeping: 16 << 10)
        if raftEffects.committed.isEmpty { raftEffects.committed = committed }
        if halted == nil && !isLeading && raft.isReadyLeader { beginLeading(now, &effects) }
        for result in results { finishRead(result, now, &effects) }
    }

    private mutating func roleChanged(_ change: RoleChange, _ now: Instant, _ effects: inout ReplicaEffects) {
        effects.roleChange = change
        followRole(change.role, now, &effects)
        if change.role != .leader { stopLeading(&effects) }
    }

    private mutating func beginLeading(_ now: Instant, _ effects: inout ReplicaEffects) {
        leadership.begin(state, term: raft.term, keepsOldTime: keepsOldTime, now: now)
        followSlots(now, &effects)
        orphan(state.queues.waitingRequests.filter { !leadership.callers.contains($0) }, now)
        beginTime(now, &effects)
    }

    /// Whether a test build has planted the `PlantedClusterBug` of this name.
    func isPlanted(_ bug: @autoclosure () -> String) -> Bool {
        #if PLANTED_BUGS
            configuration.limits.plantedBug?.rawValue == bug()
        #else
            false
        #endif
    }

    /// Planted in test builds: the time kept for an earlier leadership goes on, as if nobody else had led meanwhile.
    private var keepsOldTime: Bool {
        #if PLANTED_BUGS
            configuration.limits.locks.plantedBug == .expiryFromDeposedLeader && leadership.timekeeper.isLeading
        #else
            false
        #endif
    }

    /// Callers are told that their leader is gone. What they asked may or may not be done, and asking again with the
    /// same id finds out.
    private mutating func stopLeading(_ effects: inout ReplicaEffects) {
        (placementState.driver, placementState.awaited) = (nil, .zero)
        leadership.end(configuration, keepsOldTime: keepsOldTime) { id, node in
            effects.replies.append(ReplyEnvelope(to: node, id: id, reply: .interrupted))
        }
    }

    /// From here on this replica says nothing; if it led, others elect, and who waits for it asks them.
    mutating func halt(_ reason: String, _ effects: inout ReplicaEffects) {
        halted = reason
        effects.roleChange = RoleChange(role: .follower, term: raft.term, leader: nil)
        stopLeading(&effects)
        effects.halted = reason
    }
}

extension Array {
    /// Moves all of `source` to the end. Mostly there is nothing here yet: then the storage changes hands.
    mutating func take(from source: inout [Element]) {
        guard !source.isEmpty else { return }
        guard !isEmpty else { return swap(&self, &source) }
        append(contentsOf: source)
        source.clear()
    }
}

package struct ReplicaStatistics: Sendable {
    /// Commands appended to the log here.
    package var proposals = 0
    /// Commands refused for want of leadership or room.
    package var refusals = 0
    /// Reads and renewals answered under confirmed leadership.
    package var reads = 0
    package var applied = 0
    package var membershipChanges = 0

    package init() {}
}
