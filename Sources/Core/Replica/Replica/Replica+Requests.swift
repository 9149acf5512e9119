// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

/// A request that waits until leadership is confirmed for it.
enum PendingRead: Sendable {
    case request(Request, RequestID, from: NodeID)
    /// The deadlock detector's question whether these waits still stand.
    case confirmWaits(UInt64, [RequestID], from: NodeID)
    /// The home's own: whether this replica still leads, for the member that the node is.
    case confirmHome(HomeTicket)
    case confirmCopy(UInt64)
}

extension Replica {
    mutating func accept(
        _ routed: RoutedRequest,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        guard raft.role == .leader else {
            reply(.notLeader(hint: raft.leader), routed.id, to: from, &effects)
            return
        }
        // The router asks again in a moment.
        guard mayPropose || !routed.request.isMutation else {
            return reply(.notLeader(hint: nil), routed.id, to: from, &effects)
        }
        if case .commit(let request) = routed.request {
            if let answer = plantedAnswer(request) {
                return reply(.answer(.cache(.commit(answer))), routed.id, to: from, &effects)
            }
            guard request.command != nil else { return accept(request, routed, from: from, now, &effects) }
        }
        if let command = routed.request.command {
            propose(command, routed, from: from, now, &effects)
        } else if leadership.callers.count < configuration.maxCallers || routed.request.isAboutAccess
            // A FLUSHDB that comes again may have been carried out, so it must not be refused.
            || routed.request.isMutation
        {
            read(routed, from: from, now, &effects)
        } else {
            refuse(routed, to: from, Self.full, &effects)
        }
    }

    private mutating func propose(
        _ command: ShardCommand,
        _ routed: RoutedRequest,
        from: NodeID,
        isVetted: Bool = false,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        guard leadership.orphans.isEmpty || claim(routed.id) else {
            return reply(.notLeader(hint: nil), routed.id, to: from, &effects)
        }
        if leadership.callers.contains(routed.id) {
            // A retry of what is in the log or in a wait queue already: only the way of the answer changes.
            leadership.callers.note(routed.id, node: from)
            return
        }
        switch state.requests.lookup(routed.id) {
        case .new:
            // Its home would not be there yet to give the events of the keys.
            guard !isLeading, case .cache(.commit(.finish)) = command else { break }
            return reply(.notLeader(hint: nil), routed.id, to: from, &effects)
        case .waiting:
            leadership.callers.note(routed.id, node: from)
            return
        case .done(.queue(.received)) where !isLeading:
            // An entry that is not applied yet may give the deliveries back.
            reply(.notLeader(hint: nil), routed.id, to: from, &effects)
            return
        case .done(let answer):
            reply(answer, routed.id, to: from, &effects)
            return
        case .forgotten: return
        }
        guard leadership.callers.count < configuration.maxCallers || routed.request.isAboutAccess else {
            return refuse(routed, to: from, Self.full, &effects)
        }
        if !isVetted, case .cluster(var change) = command {
            if let refusal = vet(&change, now) { return reply(refusal, routed.id, to: from, &effects) }
            propose(.cluster(change), routed, from: from, isVetted: true, now, &effects)
            placementState.awaited = raft.lastIndex
            return
        }
        if case .queue(.restoreLetters) = command, nextRules < .newest {
            return refuse(routed, to: from, Self.lettersAwaitUpgrade, &effects)
        }
        if let refusal = state.validate(command, by: nextRules) {
            return reply(refusal, routed.id, to: from, &effects)
        }
        if let shortage, refuses(command, for: shortage) {
            return refuse(routed, to: from, for: shortage, &effects)
        }
        if case .queue(.publish(let publish)) = command, isCrowded(publish.queue) {
            let reason = "too many bytes published to \(publish.queue) wait to be committed"
            return refuse(routed, to: from, reason, &effects)
        }
        // The router asks again in a moment, and sends the earlier publish again if that was lost.
        guard !overtakes(routed) else { return reply(.notLeader(hint: nil), routed.id, to: from, &effects) }
        let envelope = CommandEnvelope(
            stamp: clock.stamp(at: now),
            request: routed.id,
            acknowledgedBelow: routed.acknowledgedBelow,
            acknowledged: routed.acknowledged,
            command: command
        )
        switch append(envelope, as: routed.encoded, now, &effects) {
        case .appended: leadership.callers.note(routed.id, node: from)
        case .notLeader(let hint): reply(.notLeader(hint: hint), routed.id, to: from, &effects)
        case .busy: refuse(routed, to: from, Self.crowded, &effects)
        }
    }

    /// It is mutating only so that the replica is not copied.
    private mutating func overtakes(_ routed: RoutedRequest) -> Bool {
        guard let number = routed.follows, !PlantedPublishBug.publishOvertakes.isPlanted else { return false }
        let earlier = RequestID(origin: routed.id.origin, number: number)
        return !leadership.callers.contains(earlier) && state.requests.lookup(earlier) == .new
    }

    private static let maxScratch = 64 << 10
    private static let full = "too many requests are waiting for this shard"
    static let lettersAwaitUpgrade = "the cluster takes restored dead letters once its upgrade is finished"
    static let crowded = "too many bytes wait to be committed"

    static func refusal(for shortage: Shortage) -> String {
        "the shard's leader takes no new work because \(shortage.reason); it still serves requests that free up room"
    }

    /// "Busy" says that nothing was done. A new leader that has not applied all of its log cannot say so of a change:
    /// an earlier leader may have put it there.
    mutating func refuse(
        _ routed: RoutedRequest,
        to node: NodeID,
        _ reason: String,
        _ effects: inout ReplicaEffects
    ) {
        let isKnown = isLeading || !routed.request.isMutation
        reply(isKnown ? .answer(.busy(reason: reason)) : .notLeader(hint: nil), routed.id, to: node, &effects)
    }

    private mutating func read(
        _ routed: RoutedRequest,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        switch routed.request {
        case .lockQuery(_, let mode), .queueQuery(_, let mode):
            read(.request(routed.request, routed.id, from: from), mode, now, &effects)
        case .renew, .renewConsumer, .accessTable:
            read(.request(routed.request, routed.id, from: from), .readIndex, now, &effects)
        case .cache(let query): inquire(query, routed, from: from, now, &effects)
        case .lock, .queue, .access, .cluster, .commit: break
        }
    }

    /// A command that the leader proposes on its own account.
    @discardableResult
    mutating func proposeInternal(
        _ command: ShardCommand,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) -> Bool {
        let envelope = CommandEnvelope(stamp: clock.stamp(at: now), request: .internal, command: command)
        if case .appended = append(envelope, now, &effects) { return true }
        return false
    }

    mutating func append(
        _ envelope: CommandEnvelope,
        as encoded: EncodedCommand = EncodedCommand(),
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) -> ProposalResult {
        // Written where there is room, then copied: entries stay in memory for long and should hold no spare room.
        envelope.encode(encoded, into: &scratch)
        let payload = scratch.bytes.withUnsafeBufferPointer { Array($0) }
        if scratch.bytes.capacity <= Self.maxScratch { scratch.bytes.clear() } else { scratch = ByteWriter() }
        let result = append(payload, mayPrecedeRules: envelope.command.mayPrecedeRules, now, &effects)
        guard case .appended(let index, let term) = result else { return result }
        if case .cache(.commit(.finish(let id, _))) = envelope.command { leadership.home.noteFinishing(id) }
        var size = payload.count
        if case .queue(.publish(let publish)) = envelope.command {
            leadership.publishing[publish.queue, default: 0] += payload.count
            // Short messages take more room than their bytes.
            size += MemoryLayout<PublishMessage>.stride * publish.messages.count
        }
        leadership.proposed.note(envelope, size: size, at: index, term)
        return result
    }

    mutating func append(
        _ payload: [UInt8],
        mayPrecedeRules: Bool = false,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) -> ProposalResult {
        guard mayPrecedeRules || hasLeftOldRules else { return .notLeader(hint: nil) }
        raft.step(.propose(payload: payload), now: now, into: &raftEffects)
        guard let result = raftEffects.proposal else { invariantFailure("a proposal was left unanswered") }
        raftEffects.proposal = nil
        if case .appended = result { statistics.proposals += 1 } else { statistics.refusals += 1 }
        return result
    }

    mutating func read(_ read: PendingRead, _ mode: ReadMode, _ now: Instant, _ effects: inout ReplicaEffects) {
        let id = leadership.nextRead
        leadership.nextRead += 1
        leadership.reads[id] = read
        drive(.read(id: id, mode), now, &effects)
    }

    mutating func finishRead(_ result: ReadResult, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch result {
        case .lost(let id):
            switch leadership.reads.removeValue(forKey: id) {
            case .request(_, let request, let from):
                reply(.notLeader(hint: raft.leader), request, to: from, &effects)
            case .confirmHome: leadership.isConfirmingHome = false
            case .confirmWaits, .confirmCopy, nil: break
            }
        case .ready(let id, let index):
            guard let read = leadership.reads.removeValue(forKey: id) else { return }
            // Committed entries are applied in the step that commits them, so a confirmed read never waits.
            invariant(state.applied >= index, "a read became ready before its index was applied")
            statistics.reads += 1
            answer(read, now, &effects)
        }
    }

    private mutating func answer(_ read: PendingRead, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch read {
        case .request(.lockQuery(let query, _), let id, let from):
            let response = withRemainingTime(state.locks.query(query, stamp: clock.stamp(at: now)), now)
            reply(.answer(.lock(response)), id, to: from, &effects)
        case .request(.renew(let session), let id, let from): renew(session, id, from: from, now, &effects)
        case .request(.queueQuery(let query, _), let id, let from):
            var response = state.queues.query(query, stamp: clock.stamp(at: now))
            if case .consumer(.some(var view)) = response {
                view.remainingMilliseconds = leadership.queueTimekeeper.remaining(view.id, now: now)?.milliseconds
                response = .consumer(view)
            }
            reply(.queue(response), id, to: from, &effects)
        case .request(.renewConsumer(let consumer), let id, let from): renew(consumer, id, from: from, now, &effects)
        case .request(.cache(let query), let id, let from): answer(query, id, from: from, now, &effects)
        case .request(.accessTable(let known), let id, let from):
            reply(.answer(.access(state.access.table(newerThan: known))), id, to: from, &effects)
        case .request(.commit(.confirm), let id, let from):
            reply(.answer(.cache(.commit(.confirmed))), id, to: from, &effects)
        case .request(.lock, _, _), .request(.queue, _, _), .request(.access, _, _), .request(.cluster, _, _),
            .request(.commit, _, _):
            invariantFailure("a change was taken for a read")
        case .confirmCopy(let ticket): leadership.confirmedTicket = max(leadership.confirmedTicket, ticket)
        case .confirmHome(let ticket): homeIsConfirmed(ticket, now, &effects)
        case .confirmWaits(let query, let requests, let from):
            // Whole and ahead of the answer, also to the asker itself: an earlier report may be lost, or be on its way
            // to a former leader.
            leadership.reportedWaits = state.locks.ownerWaitsVersion
            effects.ownerWaits = (raft.term, state.locks.ownerWaits())
            effects.waitsConfirmed.append((from, query, state.locks.standing(requests)))
        }
    }

    private mutating func renew(
        _ session: SessionID,
        _ id: RequestID,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        if leadership.timekeeper.isExpiring(session) {
            leadership.heldRenewals.append((session, id, from))
        } else if let granted = leadership.timekeeper.renew(session, now: now) {
            reply(.answer(.lock(.renewed(milliseconds: granted))), id, to: from, &effects)
        } else {
            reply(.answer(.lock(.refused(.noSession(session)))), id, to: from, &effects)
        }
    }

    private mutating func renew(
        _ consumer: Name,
        _ id: RequestID,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        if leadership.queueTimekeeper.isExpiring(consumer) {
            leadership.heldConsumerRenewals.append((consumer, id, from))
        } else if let granted = leadership.queueTimekeeper.renew(consumer, now: now) {
            reply(.queue(.renewed(milliseconds: granted)), id, to: from, &effects)
        } else {
            reply(.queue(.refused(.noConsumer(consumer))), id, to: from, &effects)
        }
    }

    /// After the log has decided about sessions and consumers whose expiry was proposed.
    mutating func answerHeldRenewals(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.heldRenewals.isEmpty || !leadership.heldConsumerRenewals.isEmpty else { return }
        let held = leadership.heldRenewals
        leadership.heldRenewals.removeAll()
        for renewal in held { renew(renewal.session, renewal.id, from: renewal.from, now, &effects) }
        let consumers = leadership.heldConsumerRenewals
        leadership.heldConsumerRenewals.removeAll()
        for renewal in consumers { renew(renewal.consumer, renewal.id, from: renewal.from, now, &effects) }
    }

    private func withRemainingTime(_ response: LockResponse, _ now: Instant) -> LockResponse {
        switch response {
        case .session(.some(var view)):
            view.remainingMilliseconds = leadership.timekeeper.remaining(view.id, now: now)?.milliseconds
            return .session(view)
        case .sessions(var views, let cursor):
            for index in views.indices {
                views[index].remainingMilliseconds =
                    leadership.timekeeper.remaining(views[index].id, now: now)?.milliseconds
            }
            return .sessions(views, cursor: cursor)
        default: return response
        }
    }

    /// Mutating only in name, as all on the way of an answer: a call that merely reads makes the optimiser copy the
    /// whole replica around it.
    mutating func reply(_ reply: RoutedReply, _ id: RequestID, to node: NodeID, _ effects: inout ReplicaEffects) {
        effects.replies.append(ReplyEnvelope(to: node, id: id, reply: reply))
    }
}

private enum PlantedPublishBug: String, Plantable {
    /// A leader takes a publish although the one before it was lost on its way.
    case publishOvertakes
}
