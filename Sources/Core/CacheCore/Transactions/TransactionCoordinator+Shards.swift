// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The ways that go to the homes. One shard needs one entry. Several are prepared in parallel, and one entry of the
/// decider then carries out the transaction.
///
/// What is sent in parallel does not wait for other transactions. A commit that meets one gives everything back, and
/// holds its keys first. A hold that meets one gives back the higher shards, and waits in the lowest crowded one. So
/// whoever waits holds only lower keys, and no deadlock can arise.
extension TransactionCoordinator {
    /// Sends the steps, through the holds that the job has.
    mutating func attempt(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        if job.held.isEmpty { beginAttempt(&job) } else { job.divide() }
        job.outcomes = Array(repeating: StepOutcome([], .zero), count: job.keys.count)
        guard job.parts.count > 1 else {
            return decide(&job, .commit(job.id, job.steps(of: 0), waits: job.held.isEmpty), &effects)
        }
        statistics.prepares += 1
        job.enter(.preparing)
        let decider = job.decider
        for (part, shard) in job.parts.map(\.shard).enumerated() {
            if part != decider {
                let request = TransactionRequest.prepare(job.id, decider: job.parts[decider].shard, job.steps(of: part))
                send(&job, part, request, within: job.deadline.since(now), &effects)
                job.prepared.append(shard)
            } else if !job.held.contains(shard) {
                hold(&job, part, waits: false, now, &effects)
            }
        }
        return nil
    }

    /// Begins to hold the keys.
    mutating func order(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        giveBack(&job, &effects)
        guard now < job.deadline else { return Self.late }
        statistics.ordered += 1
        beginAttempt(&job)
        // One shard's keys are taken in order by the transaction itself.
        if job.isCommit, job.parts.count == 1 { return attempt(&job, now, &effects) }
        job.values = Array(repeating: LineData(value: nil, version: .zero), count: job.keys.count)
        job.unheld = ArraySlice(job.parts.indices)
        if job.isLarge { job.unheld = job.unheld.flatMap { job.cut($0, intoPiecesOf: configuration.piece.keys) }[...] }
        job.collected.bytes = 0
        holdNext(&job, waits: job.isLarge, now, &effects)
        return nil
    }

    /// Waits for the lowest part that is not held, or else asks for all of them at once.
    private mutating func holdNext(
        _ job: inout TransactionJob,
        waits: Bool,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) {
        let waits = waits || job.unheld.count == 1
        job.enter(.ordering(waits: waits))
        let asked = waits ? [job.unheld.removeFirst()] : exchange(&job.unheld, with: [])
        for part in asked { hold(&job, part, waits: waits, now, &effects) }
    }

    /// Each attempt has an id of its own, so that nothing of an earlier one can be taken for a part of it.
    mutating func beginAttempt(_ job: inout TransactionJob, onlyBusyKeys: Bool = false) {
        job.id = TransactionID(origin: configuration.origin, number: takeNumber())
        job.divide(onlyBusyKeys: onlyBusyKeys)
    }

    private mutating func hold(
        _ job: inout TransactionJob,
        _ part: Int,
        waits: Bool,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) {
        let request = TransactionRequest.hold(
            job.id,
            job.heldKeys(of: part),
            waits: waits,
            reads: job.isOrdering && !job.isCommit
        )
        if job.held.last != job.parts[part].shard { job.held.append(job.parts[part].shard) }
        send(&job, part, request, within: job.deadline.since(now), &effects)
    }

    /// The last request gets the caller's whole time, since an outcome that is unknown is worse than a late one.
    private mutating func decide(
        _ job: inout TransactionJob,
        _ request: TransactionRequest,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        job.enter(.deciding)
        send(&job, job.decider, request, within: job.timeout, &effects)
        return nil
    }

    mutating func send(
        _ job: inout TransactionJob,
        _ part: Int,
        _ request: TransactionRequest,
        within timeout: Interval,
        _ effects: inout TransactionEffects
    ) {
        effects.send.append((expect(&job, part), job.parts[part].shard, request, timeout))
    }

    /// Frees what the attempt has prepared and held. It must be certain that the attempt will not be decided.
    mutating func giveBack(_ job: inout TransactionJob, _ effects: inout TransactionEffects) {
        let timeout = configuration.cleanupTimeout
        for shard in job.prepared {
            effects.send.append((takeNumber(), shard, .finish(job.id, isCommitted: false), timeout))
        }
        for shard in job.held { effects.send.append((takeNumber(), shard, .release(job.id), timeout)) }
        (job.prepared, job.held, job.setback) = ([], [], nil)
    }

    // MARK: Answers

    mutating func answered(
        _ job: inout TransactionJob,
        _ part: Int,
        _ reply: TransactionReply,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        if case .sharing(let inOrder) = job.phase { return shared(&job, part, reply, inOrder: inOrder, now, &effects) }
        if case .locking(let step) = job.phase { return answered(step, &job, part, reply, now, &effects) }
        if case .awaitingUnlock = job.phase { return fail(&job, reply, now, &effects) }
        if case .confirming = job.phase { return confirmed(&job, reply, now, &effects) }
        if case .piecing(let waits) = job.phase { return pieceAnswered(&job, reply, waits: waits, now, &effects) }
        if job.isLarge, job.isCommit { return decided(&job, reply, now, &effects) }
        var reply = reply
        let (shard, places) = (job.parts[part].shard, job.parts[part].places)
        switch reply {
        case .answer(.done(let outcomes)) where outcomes.count == places.count && !job.outcomes.isEmpty:
            for (place, outcome) in zip(places, outcomes) { job.outcomes[place] = outcome }
            // The steps have taken the place of the hold.
            job.held.removeAll { $0 == shard }
        case .answer(.held(let values)) where values.isEmpty || values.count == places.count && !job.values.isEmpty:
            for (place, value) in zip(places, values) { job.values[place] = value }
        case .answer(.done), .answer(.held), .answer(.committed), .answer(.ended), .answer(.shared),
            .answer(.confirmed):
            reply = .failed(.unknown(reason: "the answer of a shard did not fit its request"))
        case .answer: job.prepared.removeAll { $0 == shard }
        case .failed: break
        }
        switch job.phase {
        case .ordering(let waits): return ordered(&job, part, reply, waits: waits, now, &effects)
        case .preparing: return prepared(&job, part, reply, now, &effects)
        default: return decided(&job, reply, now, &effects)
        }
    }

    private mutating func ordered(
        _ job: inout TransactionJob,
        _ part: Int,
        _ reply: TransactionReply,
        waits: Bool,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        switch reply {
        case .answer(.crowded) where !waits:
            job.held.removeAll { [shard = job.parts[part].shard] in $0 == shard }
            job.unheld = ArraySlice(min(part, job.unheld.first ?? part)..<job.parts.count)
        case .answer(.refused(.tooLarge)):
            let count = job.parts[part].places.count
            guard count > 1, job.isHold else { return collectLargeValues(&job, &effects) }
            job.isLarge = true
            guard waits else { return order(&job, now, &effects) }
            job.unheld = ArraySlice(job.cut(part, intoPiecesOf: (count + 3) / 4)) + job.unheld
        case .answer(.held(let values)) where job.isLarge:
            job.collected.bytes += values.reduce(0) { $0 + $1.bytes }
            guard job.collected.bytes <= configuration.consistentReadBytes else { return .refused(.tooLarge) }
            job.deadline = now + job.timeout
            renew(&job, now, &effects)
        case .answer(.held): break
        case .answer(.locked(let key)):
            giveBack(&job, &effects)
            job.enter(.awaitingUnlock)
            send(&job, part, .awaitUnlock(job.id, key), within: job.deadline.since(now), &effects)
            return nil
        default: return fail(&job, reply, now, &effects)
        }
        guard job.awaited == 0 else { return nil }
        if let next = job.unheld.first {
            while !waits, let shard = job.held.last, shard > job.parts[next].shard, !leavesOut(.waitsWithHigherKeys) {
                effects.send.append(
                    (takeNumber(), job.held.removeLast(), .release(job.id), configuration.cleanupTimeout)
                )
            }
            holdNext(&job, waits: job.isLarge || !waits, now, &effects)
            return nil
        }
        switch job.goal {
        case .commit: break
        case .hold, .prefix: return seen(&job, now, &effects)
        // A hold may have been lost, or given by a deposed home, so the logs have to confirm what was read.
        case .consistentRead: job.steps = zip(job.keys, job.values).map { TransactionStep($0, if: $1.condition) }
        }
        return attempt(&job, now, &effects)
    }

    private mutating func prepared(
        _ job: inout TransactionJob,
        _ part: Int,
        _ reply: TransactionReply,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        switch reply {
        case .answer(.done), .answer(.held): break
        // Only a crowd is worth another attempt, so any other setback counts more.
        default: if job.setback == nil || job.setback == .answer(.crowded) { job.setback = reply }
        }
        guard job.awaited == 0 || leavesOut(.decidedBySome) && part != job.decider else { return nil }
        if let setback = job.setback { return fail(&job, setback, now, &effects) }
        return decide(&job, .decide(job.id, others: job.prepared, job.steps(of: job.decider)), &effects)
    }

    private mutating func decided(
        _ job: inout TransactionJob,
        _ reply: TransactionReply,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        switch reply {
        case .answer(.done):
            // The decider tells the others.
            job.prepared = []
            return job.isCommit ? .committed(job.outcomes) : seen(&job, now, &effects)
        case .failed(let failure):
            // Only the decider's log knows what becomes of the transaction, and the others will ask it.
            job.prepared = []
            return job.writes ? .failed(failure) : fail(&job, reply, now, &effects)
        case .answer: return fail(&job, reply, now, &effects)
        }
    }

    /// The attempt has certainly changed nothing.
    mutating func fail(
        _ job: inout TransactionJob,
        _ reply: TransactionReply,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        switch reply {
        case .answer(.conflict(let key)) where job.isCommit: .conflict(key)
        case .answer(.refused(let refusal)): .refused(refusal)
        case .answer(.moved): follow(&job, now, &effects)
        case .answer: job.isLarge && job.isCommit ? repeatPieces(&job, now, &effects) : order(&job, now, &effects)
        case .failed(.unknown(let reason)): .failed(.unavailable(reason: reason))
        case .failed(let failure): .failed(failure)
        }
    }

    /// Begins anew at the shards that have the keys now, of which one may get more than an entry takes.
    private mutating func follow(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        let hasLearnt = exchange(&job.layout, with: layout) != layout
        guard job.isCommit else { return order(&job, now, &effects) }
        job.isLarge = job.isLarge || !CacheTransaction(job.steps).fitsEntries(of: configuration.entry, in: layout)
        guard job.isLarge else { return order(&job, now, &effects) }
        guard hasLearnt else { return repeatPieces(&job, now, &effects) }
        giveBack(&job, &effects)
        return beginPieces(&job, now, &effects)
    }
}
