// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A transaction that no entry can take is prepared piece by piece, and decided by an entry without steps.
///
/// The pieces go one at a time and in the order of all holds, so they may wait for other transactions. They must not if
/// the job holds keys already, since some of those are higher.
extension TransactionCoordinator {
    mutating func beginPieces(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        let waits = job.held.isEmpty
        if waits { beginAttempt(&job) } else { job.divide() }
        statistics.prepares += 1
        job.outcomes = Array(repeating: StepOutcome([], .zero), count: job.keys.count)
        job.pieces = TransactionPieces(
            size: configuration.piece,
            cutsSteps: !configuration.isWrittenBack,
            marksParts: job.hasEvents
        )
        job.enter(.piecing(waits: waits))
        job.renewsAt = now
        renew(&job, now, &effects)
        return sendPiece(&job, waits: waits, now, &effects)
    }

    /// Each piece gets the caller's whole time.
    private mutating func sendPiece(
        _ job: inout TransactionJob,
        waits: Bool,
        _ now: Instant,
        _ effects: inout TransactionEffects
    )
        -> TransactionResult?
    {
        guard var pieces = job.pieces.take() else { invariantFailure("a job sends pieces that it does not have") }
        defer { job.pieces = pieces }
        guard pieces.part < job.parts.count else {
            return job.prefix == nil ? decidePieces(&job, &effects) : take(.confirming, &job, now, &effects)
        }
        let part = pieces.part
        let (steps, number) = pieces.next(of: job.steps, at: job.parts[part].places)
        // Only a step that must stay whole can be this large.
        guard steps.allSatisfy({ $0.operations.count <= EntrySize.largest.operations }),
            EntrySize(of: steps).bytes <= 3 * EntrySize.largest.bytes
        else { return .refused(.tooLarge) }
        let piece = TransactionPiece(
            decider: job.parts[0].shard,
            number: number,
            isLast: pieces.hasEnded(job.parts[part].places)
        )
        if piece.isLast { pieces.beginNextPart() }
        if number == 0 { job.prepared.append(job.parts[part].shard) }
        send(&job, part, .piece(job.id, piece, steps, waits: waits), within: job.timeout, &effects)
        return nil
    }

    mutating func decidePieces(_ job: inout TransactionJob, _ effects: inout TransactionEffects) -> TransactionResult? {
        job.enter(.deciding)
        send(&job, 0, .decide(job.id, others: job.prepared, []), within: job.timeout, &effects)
        return nil
    }

    mutating func pieceAnswered(
        _ job: inout TransactionJob,
        _ reply: TransactionReply,
        waits: Bool,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        guard case .answer(.done(let outcomes)) = reply else { return fail(&job, reply, now, &effects) }
        guard job.pieces?.join(outcomes, to: &job.outcomes, of: job.steps) == true else { return .refused(.tooLarge) }
        return sendPiece(&job, waits: waits, now, &effects)
    }

    /// Begins anew and without the holds, after the pieces have met another transaction or have been dropped.
    mutating func repeatPieces(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        giveBack(&job, &effects)
        job.misses += 1
        return job.misses > configuration.patience ? Self.late : beginPieces(&job, now, &effects)
    }

    /// Tells the shards that the job is still at work, unless it has just done so.
    mutating func renew(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects) {
        guard now >= job.renewsAt else { return }
        job.renewsAt = now + configuration.renewalInterval
        if job.isLarge, !job.isLent { resting[job.number] = job.renewsAt }
        for shard in job.prepared + job.held.filter({ !job.prepared.contains($0) }) {
            effects.send.append((takeNumber(), shard, .renew(job.id), configuration.renewalInterval))
        }
        guard let lock = job.prefix else { return }
        for shard in allShards {
            effects.send.append((takeNumber(), shard, .renew(lock.id), configuration.renewalInterval))
        }
    }
}
