// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
package import SynclineQueueCore
import SynclineRaftCore

/// A replica's way through the entries from before its start: those on its disk, and those that it has missed.
struct Replay: Sendable {
    let began: Instant
    /// The term and the commit index of the first leader that has sent an append.
    var firstLeader: (term: Term, commit: LogIndex)?
    var isOver = false
    /// The queues' counts after the latest old entry or snapshot, until the node has taken them.
    var queueTotals: QueueTotals?
}

/// Old entries rebuild the state, but what they did is not reported or counted again.
extension Replica {
    /// Returns the counts from which the node's metrics go on, if old entries have raised them since the last call.
    package mutating func takeReplayedQueueTotals() -> QueueTotals? { replay.queueTotals.take() }

    mutating func noteFirstLeader(in message: RaftMessage) {
        guard replay.firstLeader == nil, case .append(let request) = message, request.term >= raft.term else { return }
        replay.firstLeader = (term: request.term, commit: request.commit)
    }

    /// Drops the events of the entry that was just applied if it is old, and otherwise ends the replay.
    mutating func silenceIfOld(_ entry: Entry, now: Instant) {
        replay.isOver = isNew(entry, now: now) || isPlanted("oldEventsReported")
        guard !replay.isOver else { return }
        shardEffects.locks.events.clear()
        shardEffects.queues.events.clear()
        replay.queueTotals = state.queues.totals
    }

    private func isNew(_ entry: Entry, now: Instant) -> Bool {
        // A replica that applies entries without having been sent any is itself the first leader.
        let first = replay.firstLeader ?? (term: raft.term, commit: .zero)
        // The term counts too, because a new leader does not know yet how much its predecessors have committed.
        if entry.term >= first.term, entry.index > first.commit { return true }
        // Clients may have been watching before the leader was reached. Only within one term is cluster time certain
        // to have kept pace with this node's clock.
        return entry.term == clock.term && state.stamp + now.since(replay.began).milliseconds > clock.stamp(at: now)
    }
}
