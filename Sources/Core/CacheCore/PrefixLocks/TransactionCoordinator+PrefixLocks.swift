// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What a job has of a prefix lock, in all shards.
struct LockedPrefix: Sendable {
    enum Step: Sendable {
        /// The first shard orders the locks. The others only show that they answer, so that no writer has to wait for a
        /// lock that cannot be had.
        case queueing
        case closing
        case confirming
    }

    let id: TransactionID
    let prefix: KeyPrefix
    var stamps: [HoldStamp?]
}

/// A transaction that lists keys gets its lock's turn, then holds its keys, and then closes the lock. So it waits for
/// other listings with nothing in hand, and for no writer that is waiting for it.
///
/// It commits in pieces, which prepare all its keys before the decision. In between, each shard confirms that nobody
/// else has written under the prefix. Its listings and its keys are then of one moment.
extension TransactionCoordinator {
    var allShards: [ShardID] { (0..<configuration.shardCount).map { ShardID(UInt16($0)) } }

    mutating func take(
        _ step: LockedPrefix.Step,
        _ job: inout TransactionJob,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        guard let lock = job.prefix else { invariantFailure("a job asks for a prefix that it does not have") }
        job.enter(.locking(step))
        resting[job.number] = job.deadline
        for (place, shard) in allShards.enumerated() {
            var request = TransactionRequest.lockPrefix(lock.id, lock.prefix, closes: step == .closing)
            if step == .queueing, place > 0 { request = .renew(lock.id) }
            if step == .confirming, let stamp = lock.stamps[place] { request = .confirm(job.id, stamp) }
            let timeout = step == .confirming ? job.timeout : job.deadline.since(now)
            effects.send.append((expect(&job, place), shard, request, timeout))
        }
        // A confirmation ends the lock, whatever its answer.
        if step == .confirming { forgetPrefix(of: &job) }
        return nil
    }

    mutating func answered(
        _ step: LockedPrefix.Step,
        _ job: inout TransactionJob,
        _ place: Int,
        _ reply: TransactionReply,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        switch (step, reply) {
        case (.queueing, .answer(.held)), (.queueing, .answer(.ended)), (.confirming, .answer(.confirmed)): break
        case (.closing, .answer(.shared(let stamp, _))): job.prefix?.stamps[place] = stamp
        case (.confirming, .answer) where PlantedPrefixBug.lostPrefixTrusted.isPlanted: break
        case (.confirming, .answer): return Self.lostPrefix
        case (_, .answer): return Self.late
        case (_, .failed): return fail(&job, reply, now, &effects)
        }
        guard job.awaited == 0 else { return nil }
        guard step == .confirming else { return .held(TransactionHold(number: job.number), []) }
        return job.pieces == nil ? .committed(job.outcomes) : decidePieces(&job, &effects)
    }

    /// No key is to blame for it.
    static var lostPrefix: TransactionResult { .conflict(CacheKey([])) }

    mutating func unlockPrefix(of job: inout TransactionJob, _ effects: inout TransactionEffects) {
        guard let lock = job.prefix else { return }
        for shard in allShards {
            effects.send.append((takeNumber(), shard, .release(lock.id), configuration.cleanupTimeout))
        }
        forgetPrefix(of: &job)
    }

    private mutating func forgetPrefix(of job: inout TransactionJob) {
        job.prefix = nil
        prefixCount -= 1
    }
}
