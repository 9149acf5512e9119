// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A consistent read of keys that keep changing, without the log.
///
/// The busy keys get shared holds, and are of one moment if all these have stood until the last was answered. The other
/// keys are of that moment too if the collects before and after it agree.
extension TransactionCoordinator {
    /// The number of further failures after which the logs confirm the read, as they must if holds end too early.
    private static let shareAttempts = 3

    /// Asks all homes at once, or else shard after shard, in which case it may wait for other transactions.
    mutating func share(_ job: inout TransactionJob, inOrder: Bool, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        guard job.misses < configuration.patience + Self.shareAttempts, now < job.deadline else {
            return order(&job, now, &effects)
        }
        giveBack(&job, &effects)
        if job.misses > configuration.patience { job.isBusy = job.isBusy.map { _ in true } }
        beginAttempt(&job, onlyBusyKeys: true)
        let waits = inOrder || job.parts.count == 1
        job.enter(.sharing(inOrder: waits))
        for part in job.parts.indices.prefix(waits ? 1 : .max) { askToShare(&job, part, waits: waits, now, &effects) }
        return nil
    }

    private mutating func askToShare(
        _ job: inout TransactionJob,
        _ part: Int,
        waits: Bool,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) {
        let keys = job.parts[part].places.map { job.keys[$0] }
        job.held.append(job.parts[part].shard)
        send(&job, part, .share(job.id, keys, waits: waits), within: job.deadline.since(now), &effects)
    }

    mutating func shared(
        _ job: inout TransactionJob,
        _ part: Int,
        _ reply: TransactionReply,
        inOrder: Bool,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        switch reply {
        case .answer(.shared(let stamp, let values)) where values.count == job.parts[part].places.count:
            job.parts[part].stamp = stamp
            for (place, value) in zip(job.parts[part].places, values) { job.values[place] = value }
        case .answer(.crowded): return share(&job, inOrder: true, now, &effects)
        case .answer(.refused(.tooLarge)): return collectLargeValues(&job, &effects)
        // This is the answer for a leader that knows no shared holds.
        case .failed(.busy): return order(&job, now, &effects)
        default: return fail(&job, reply, now, &effects)
        }
        if inOrder, part + 1 < job.parts.count { askToShare(&job, part + 1, waits: true, now, &effects) }
        guard job.awaited == 0 else { return nil }
        job.enter(.confirming)
        for case (let part, let stamp?) in job.parts.map(\.stamp).enumerated() {
            send(&job, part, .confirm(job.id, stamp), within: job.deadline.since(now), &effects)
        }
        return nil
    }

    mutating func confirmed(
        _ job: inout TransactionJob,
        _ reply: TransactionReply,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        guard reply == .answer(.confirmed) || leavesOut(.lostSharesTrusted) else {
            job.misses += 1
            return share(&job, inOrder: false, now, &effects)
        }
        guard job.awaited == 0 else { return nil }
        job.held = []
        guard job.isBusy.contains(false), !leavesOut(.quietKeysUnchecked) else { return seen(&job, now, &effects) }
        job.skipsBusyKeys = true
        return collect(&job, before: job.values, &effects)
    }

    /// Values that do not fit into one answer can be read only by a double collect.
    mutating func collectLargeValues(_ job: inout TransactionJob, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        giveBack(&job, &effects)
        job.obstacle = .tooLarge
        return collect(&job, before: nil, &effects)
    }
}
