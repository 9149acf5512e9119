// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// The order of a turn: step everything, send what may go at once, write one batch for all shards, and only when it is
/// durable send what had to wait for it.
extension ShardLoop {
    /// When the loop itself syncs the log, one turn can take a proposal of a single-node shard all the way; the bound
    /// keeps a turn from holding the loop when work begets work.
    static let maxRounds = 8
    /// The time after which a turn leaves the rest of its work until the sockets have been read.
    static let slice = Interval.milliseconds(8)
    /// Messages that wait for one batch to be durable.
    static let maxHeldMessages = 1 << 14

    func runTurn() {
        loop.preconditionInEventLoop()
        turnIsScheduled = false
        isInTurn = true
        let began = clock.now()
        let end = began + Self.slice
        var rounds = 0
        repeat {
            drainRouter(until: end)
            cache.sendGathered()
            let batch = collect(until: end)
            drainRouter(until: end)
            transmit()
            if let (operations, batch) = consume batch { write(operations, batch) }
            rounds += 1
        } while !dirty.isEmpty && rounds < Self.maxRounds && clock.now() < end
        drainRouter(until: end)
        cache.sendGathered()
        transmit()
        isInTurn = false
        busyTime = busyTime + clock.now().since(began)
        if !dirty.isEmpty || hasRouterWork { scheduleTurn() }
    }

    /// Flushes every replica that has something to say and sorts its effects: messages to outboxes, replies to their
    /// callers, records to one batch. It flushes at least one, however late it is.
    private func collect(until end: Instant) -> (operations: [ShardPersist], batch: LogBatch)? {
        guard !dirty.isEmpty else { return nil }
        let now = clock.now()
        swap(&dirty, &spare.dirty)
        defer { spare.dirty.clear() }
        var operations: [ShardPersist] = []
        var batch = exchange(&spare.batch, with: LogBatch())
        batch.began = now
        for (place, hosted) in spare.dirty.enumerated() {
            guard place == 0 || clock.now() < end else {
                dirty.insert(contentsOf: spare.dirty[place...], at: 0)
                break
            }
            hosted.isDirty = false
            if hosted.replica.hasRunnableBatch() { cache.batches.run(at: hosted, now: now, until: end) }
            hosted.replica.flush(now: now, into: &hosted.gathered)
            if hosted.replica.hasRunnableBatch() { markDirty(hosted) }
            countStore(of: hosted, now: now)
            observer?.flushed(hosted)
            hosted.commits.observe(&hosted.replica, now: now, context)
            // Carrying out may step the same shard: what comes of that is for the next round.
            swap(&hosted.gathered, &hosted.effects)
            gather(hosted, &operations, &batch)
            carryOut(hosted, now)
            hosted.effects.removeAll()
        }
        guard operations.isEmpty else { return (operations, batch) }
        // Nothing new to write, but an earlier write may still be on its way: keep behind it.
        if inFlight.isEmpty {
            for (node, message) in batch.messages { enqueue(message, to: node) }
        } else {
            // On a paused disk, these are the same few answers over and over, and Raft repeats what is lost.
            inFlight.modify(nextBatch - 1) {
                $0.messages.append(contentsOf: batch.messages.prefix(max(0, Self.maxHeldMessages - $0.messages.count)))
            }
        }
        keep(batch)
        return nil
    }

    private func keep(_ batch: consuming LogBatch) {
        batch.marks.clear()
        batch.messages.clear(keeping: 64 << 10)
        spare.batch = LogBatch(marks: batch.marks, messages: batch.messages)
    }

    private func gather(_ hosted: HostedReplica, _ operations: inout [ShardPersist], _ batch: inout LogBatch) {
        let shard = hosted.shard
        if !hosted.effects.persist.isEmpty {
            operations.append(ShardPersist(shard: shard, operations: hosted.effects.persist))
            for operation in hosted.effects.persist {
                switch operation {
                case .snapshot(let metadata), .reset(let metadata):
                    batch.snapshots.append((shard, metadata))
                    disk.unrecordedBytes += Int(clamping: metadata.stateBytes)
                case .replica(let record): if !record.isHeld { batch.deletions.append(shard) }
                case .hardState, .entries: break
                }
            }
        }
        if let mark = hosted.effects.persistMark { batch.marks.append((shard, mark)) }
        for (node, note) in hosted.effects.notes { enqueue(.note(shard, note), to: node) }
        for envelope in hosted.effects.sendNow {
            enqueue(PeerMessage(envelope, of: shard, from: hosted.number), to: envelope.to)
        }
        for envelope in hosted.effects.sendAfterPersist {
            #if PLANTED_BUGS
                if context.configuration.plantedBug == .sentBeforeSync {
                    enqueue(PeerMessage(envelope, of: shard, from: hosted.number), to: envelope.to)
                }
            #endif
            batch.messages.append((envelope.to, PeerMessage(envelope, of: shard, from: hosted.number)))
        }
    }

    private func carryOut(_ hosted: HostedReplica, _ now: Instant) {
        let shard = hosted.shard
        for envelope in hosted.effects.replies { deliver(envelope, shard, now) }
        for read in hosted.effects.bodyReads { completeAnswer(read, hosted) }
        if !hosted.effects.events.isEmpty { publish(hosted.effects.events, of: hosted, now) }
        if !hosted.effects.queueEvents.isEmpty {
            audit.note(hosted.effects.queueEvents, isLeader: hosted.effects.isLeading)
        }
        for (index, hash) in hosted.effects.digests {
            for node in hosted.replica.raft.membership.members.map(\.node) where node != context.node {
                enqueue(.digest(shard, index: index, hash: hash), to: node)
            }
        }
        for call in hosted.effects.transferCalls {
            submit(call.request, to: nil, timeout: nil) { self.step(shard, .transferAnswered(call, $0)) }
        }
        carryCache(hosted, shard)
        backingStore?.carry(hosted, now)
        if let change = hosted.effects.roleChange {
            hosted.isLeader = change.role == .leader
            hosted.electedAt = hosted.isLeader ? now : nil
            roleChanged(change, shard)
        }
        if let elected = hosted.electedAt, hosted.replica.leadership.home.phase == .active {
            hosted.electedAt = nil
            context.metrics.cache.epochTime.observe(now.since(elected))
        }
        if !hosted.effects.uninformed.isEmpty { upkeep?.membership.sendMap(to: hosted.effects.uninformed) }
        if !hosted.effects.discarded.isEmpty { context.discard(&hosted.effects.discarded) }
        if let job = hosted.effects.snapshotJob { takeSnapshot(job, shard) }
        if let load = hosted.effects.snapshotLoad { loadSnapshot(load, into: hosted) }
        for read in hosted.effects.snapshotReads { readSnapshot(read, shard) }
        for store in hosted.effects.snapshotChunks { storeSnapshot(store, shard) }
        if hosted.effects.ownerWaits != nil || !hosted.effects.detector.isEmpty
            || !hosted.effects.waitsConfirmed.isEmpty
        {
            carryDetection(hosted.effects, shard)
        }
        if !hosted.effects.timeNotices.isEmpty { announce(hosted.effects.timeNotices, of: shard) }
        if let leader = hosted.effects.olderLeader {
            log.warning(
                "the log grows without snapshots until the shard's leader is upgraded",
                metadata: ["shard": "\(shard.rawValue)", "leader": "\(map.node(leader)?.name ?? "")"]
            )
        }
        if let reason = hosted.effects.halted {
            context.metrics.raft.halted.add(1)
            log.critical("a replica stopped", metadata: ["shard": "\(shard.rawValue)", "reason": "\(reason)"])
        }
    }

    private func write(_ operations: [ShardPersist], _ batch: consuming LogBatch) {
        inFlight[nextBatch] = consume batch
        nextBatch += 1
        context.writer.write(operations, batch: nextBatch - 1, for: self)
        isGathering = !inFlight.isEmpty && context.writer.isFast
    }

    /// The log holds everything up to and including this batch.
    func batchIsDurable(_ number: UInt64) {
        while let oldest = inFlight.first?.key, oldest <= number, let batch = inFlight.removeValue(forKey: oldest) {
            for (node, message) in batch.messages { enqueue(message, to: node) }
            for (shard, mark) in batch.marks { step(shard, .persisted(mark: mark)) }
            for (shard, metadata) in batch.snapshots {
                disk.unrecordedBytes -= Int(clamping: metadata.stateBytes)
                context.snapshotIsRecorded(shard, metadata)
                beginNextSnapshot()
            }
            for shard in batch.deletions { deletionIsRecorded(shard) }
            keep(batch)
        }
        isGathering = isGathering && !inFlight.isEmpty
        scheduleTurn()
    }

    /// What the home of the shard's lines has to say, in order.
    private func carryCache(_ hosted: HostedReplica, _ shard: ShardID) {
        for envelope in hosted.effects.cacheNotices {
            if envelope.to.node == context.node {
                cache.receive(envelope, shard, from: context.node)
            } else {
                enqueue(.cacheNotice(shard, envelope), to: envelope.to.node)
            }
        }
        for (other, request) in hosted.effects.transactionRequests where Int(other.rawValue) < router.shardCount {
            submit(.commit(request), to: other, timeout: nil) { response in
                self.step(shard, .cache(.outgoing(other, request, TransactionReply(response))))
            }
        }
        for (target, number, request) in hosted.effects.slotRequests where Int(target.rawValue) < router.shardCount {
            cache.carry(request, number: number, from: hosted, to: target)
        }
        if let layout = hosted.effects.layout { cache.tellLoops(of: layout.places) }
        for member in hosted.effects.suspects {
            log.warning("a cache does not answer", metadata: ["member": "\(member)", "shard": "\(shard.rawValue)"])
            submit(.cache(.suspect(member)), to: .system, timeout: nil) { _ in }
        }
        if let view = hosted.effects.cacheView {
            for member in map.nodes where member.id != context.node {
                enqueue(.cacheView(view), to: member.id)
            }
            context.loops[0].post(.perform { $0.cache.lease.learn(view) })
        }
    }

    // MARK: Messages

    func enqueue(_ message: consuming PeerMessage, to node: NodeID) { outboxes.append(message, to: node) }

    /// Whether the node has come back as an older program, which would close the link on what was meant for the newer.
    func isDowngraded(_ node: NodeID, from version: UInt16?) -> Bool {
        #if PLANTED_BUGS
            if context.configuration.plantedBug == .downgradeIgnored { return false }
        #endif
        return lastPeerVersions[node] ?? 0 < version ?? 0
    }

    func discardMessages(to node: NodeID) {
        for case .some(let replica) in hosted { replica.gathered.removeMessages(to: node) }
        for batch in inFlight.keys { inFlight.modify(batch) { $0.messages.removeAll { $0.to == node } } }
        outboxes.removeMessages(to: node)
    }

    private func transmit() {
        swap(&outboxes, &spare.outboxes)
        for (node, messages) in spare.outboxes.boxes where !messages.isEmpty {
            context.send(messages, to: node, from: self)
        }
        spare.outboxes.removeMessages()
    }

    func deliver(_ envelope: ReplyEnvelope, _ shard: ShardID, _ now: Instant) {
        guard envelope.to == context.node else {
            enqueue(.reply(shard, envelope.id, envelope.reply), to: envelope.to)
            return
        }
        let owner = context.loop(ofOrigin: envelope.id.origin)
        if owner === self {
            router.receive(
                envelope.reply,
                shard: shard,
                id: envelope.id,
                from: context.node,
                now: now,
                into: &routerEffects
            )
        } else {
            owner?.post(.reply(shard, envelope.id, envelope.reply, from: context.node))
        }
    }

    private func roleChanged(_ change: RoleChange, _ shard: ShardID) {
        context.board.roleChanged(shard, change)
        for other in context.loops {
            if other === self {
                router.leaderChanged(shard, to: change.leader, now: clock.now(), into: &routerEffects)
            } else {
                other.post(.leader(shard, change.leader))
            }
        }
        log.info(
            "role changed",
            metadata: [
                "shard": "\(shard.rawValue)", "role": "\(change.role)", "term": "\(change.term)",
                "leader": "\(change.leader.flatMap { map.name(of: $0) } ?? "none")",
            ]
        )
    }
}
