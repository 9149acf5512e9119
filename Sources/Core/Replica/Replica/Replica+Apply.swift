// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

extension Replica {
    mutating func apply(_ entries: [Entry], _ now: Instant, _ effects: inout ReplicaEffects) {
        shardEffects.cache.wantsChanges = leadership.home.wantsChanges
        shardEffects.cache.copiedKey = leadership.home.mover.copiedKey()
        shardEffects.isAnswering = leadership.callers.count > 0
        defer {
            effects.events.take(from: &shardEffects.locks.events)
            effects.queueEvents.take(from: &shardEffects.queues.events)
        }
        for entry in entries {
            shardEffects.removeAllButEvents()
            do throws(DecodingError) {
                if let envelope = leadership.proposed.take(entry) {
                    apply(envelope, entry)
                } else if entry.kind == .command {
                    apply(try CommandEnvelope(decoding: entry.payload), entry)
                } else {
                    _ = try state.apply(entry, into: &shardEffects)
                    if entry.kind == .configuration { statistics.membershipChanges += 1 }
                }
            } catch {
                halt("entry \(entry.index) of \(shard) cannot be understood (\(error)); \(error.remedy)", &effects)
                return
            }
            if !replay.isOver { silenceIfOld(entry, now: now) }
            if !shardEffects.queues.responses.isEmpty, raft.role == .leader, entry.term == raft.term {
                holdOrphanedDeliveries(now)
            }
            deliver(now, &effects)
            if entry.index.rawValue % configuration.digestInterval == 0 { publishDigest(now, &effects) }
        }
        statistics.applied += entries.count
        if isLeading {
            answerHeldRenewals(now, &effects)
            sendTransfers(now, &effects)
        }
        if isSnapshotDue() { takeSnapshot(now, &effects) }
    }

    private mutating func apply(_ envelope: CommandEnvelope, _ entry: Entry) {
        state.apply(envelope, entry, into: &shardEffects)
        if !leadership.publishing.isEmpty, case .queue(.publish(let publish)) = envelope.command {
            published(publish, entry)
        }
        switch envelope.command {
        case .date, .clock: dateIsLogged()
        case .cache: snapshots.cacheLogBytes += entry.cost
        default: break
        }
    }

    /// The log is in memory, so a small store gets a short one. It is mutating only so that the replica is not copied.
    private mutating func isSnapshotDue() -> Bool {
        let isLong =
            raft.bytesSinceSnapshot > configuration.snapshotLogBytes
            || snapshots.cacheLogBytes
                > max(SnapshotSchedule.copyBytes, configuration.maxCacheBytes / configuration.home.shardCount / 2)
        return isLong && raft.bytesSinceSnapshot > raft.snapshotStateBytes / 2
    }

    /// On each tick. Only a snapshot releases what the last one holds.
    mutating func freeRoom(_ now: Instant, _ effects: inout ReplicaEffects) {
        // The follower for which more was kept may have caught up.
        if raft.logBytes - raft.bytesSinceSnapshot > snapshots.tailBytes {
            raft.shortenTail(toBytes: snapshots.tailBytes)
        }
        let (minimum, isDiskFull) = (configuration.snapshotLogBytes, shortage == .space)
        guard
            snapshots.hasShrunk(state, minimumBytes: minimum, isDiskFull: isDiskFull, now: now)
                || snapshots.holdsCopy(
                    of: state.cache.store.bytes,
                    stateBytes: raft.snapshotStateBytes,
                    logBytes: raft.bytesSinceSnapshot,
                    now: now
                )
        else { return }
        takeSnapshot(now, &effects)
    }

    /// Hands on what one applied command brought about.
    private mutating func deliver(_ now: Instant, _ effects: inout ReplicaEffects) {
        if isLeading {
            if !shardEffects.locks.timers.isEmpty { leadership.timekeeper.observe(shardEffects.locks.timers, now: now) }
            if !shardEffects.queues.timers.isEmpty {
                leadership.queueTimekeeper.observe(shardEffects.queues.timers, now: now)
            }
        }
        effects.discarded.take(from: &shardEffects.cache.discarded)
        if isLeading { observeCache(now, &effects) }
        for (id, answer) in shardEffects.answers {
            guard let node = leadership.callers.remove(id) else { continue }
            reply(answer, id, to: node, &effects)
        }
    }

    mutating func takeSnapshot(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard snapshots.mayBegin(state, now: now), state.applied > raft.snapshotIndex else { return }
        // The formats of older releases are only read, and the first leader of this version ends their rules.
        guard state.rules >= .previous || isPlanted("snapshotUnderOldRules") else {
            guard let leader = raft.leader, leader != configuration.raft.id, !peerVersions.isUpgraded(leader),
                snapshots.olderLeader != leader
            else { return }
            (snapshots.olderLeader, effects.olderLeader) = (leader, leader)
            return
        }
        guard let job = snapshotJob(of: state) else { return }
        snapshots.began(state)
        effects.snapshotJob = job
    }

    func snapshotJob(of state: ShardState) -> SnapshotJob? {
        guard let term = raft.term(at: state.applied) else { return nil }
        return SnapshotJob(
            index: state.applied,
            term: term,
            membership: raft.membership(at: namesLatestMembership ? raft.lastIndex : state.applied),
            state: state.encodable,
            entries: raft.entries(after: raft.snapshotIndex, through: state.applied)
        )
    }

    private var namesLatestMembership: Bool {
        #if PLANTED_BUGS
            configuration.raft.plantedMembershipBug == .latestInSnapshot
        #else
            false
        #endif
    }

    // MARK: Comparing replicas

    private mutating func publishDigest(_ now: Instant, _ effects: inout ReplicaEffects) {
        let hash = state.digest
        digests.note(index: state.applied, hash: hash)
        effects.digests.append((state.applied, hash))
        judge(state.applied, now, &effects)
    }

    mutating func compareDigest(
        from: NodeID,
        index: LogIndex,
        hash: UInt64,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        guard raft.membership.hasVoter(on: from) else { return }
        digests.note(index: index, hash: hash, from: from)
        judge(index, now, &effects)
    }

    private mutating func judge(_ index: LogIndex, _ now: Instant, _ effects: inout ReplicaEffects) {
        guard digests.isOdd(at: index, voters: raft.membership.voters.count) else { return }
        haltUntilReplaced("the state of \(shard) at index \(index) differs from the other replicas'", now, &effects)
    }
}
