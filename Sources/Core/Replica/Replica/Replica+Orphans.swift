// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

/// A request whose node may be gone.
struct Orphan: Sendable {
    /// The node has until then to ask again.
    var due: Instant
    /// The deliveries that it was given and has not been told of.
    var receipts: [Receipt] = []
    /// The last entry that may change what has become of it.
    var awaited: LogIndex
    /// Whether that entry gives the deliveries back.
    var isReturning = false
}

/// A receive that waits for a dead node would take messages and hide them for their whole lease. A live node repeats
/// its requests after a broken link and to each new leader, so a leader ends the waits that nobody repeats, and gives
/// back what they took meanwhile. Only this leader knows that nobody was told, so it keeps the shard until then.
extension Replica {
    private static let orphanGrace = Interval.milliseconds(1_500)
    /// The grace, and the time to give back.
    private static let orphanHold = orphanGrace + .milliseconds(500)

    mutating func orphan(_ requests: [RequestID], _ now: Instant) {
        guard !isPlanted("waitsOutliveNode") else { return }
        for id in requests.sorted() where leadership.orphans[id] == nil {
            leadership.orphans[id] = Orphan(due: now + Self.orphanGrace, awaited: raft.lastIndex)
        }
        if requests.contains(where: state.queues.isWaiting) { holdLeadership(now) }
    }

    private mutating func holdLeadership(_ now: Instant) {
        if !isPlanted("orphansHandedOver") { raft.holdLeadership(until: now + Self.orphanHold) }
    }

    private mutating func forget(orphan id: RequestID) {
        leadership.orphans[id] = nil
        if leadership.orphans.isEmpty { raft.holdLeadership(until: .zero) }
    }

    /// Keeps the answers of an entry of this term whose deliveries nobody is there to be told of.
    mutating func holdOrphanedDeliveries(_ now: Instant) {
        for case (let id, .received(let deliveries)) in shardEffects.queues.responses where !deliveries.isEmpty {
            if !leadership.callers.contains(id) { orphan([id], now) }
            guard leadership.orphans.modify(id, { $0.receipts = deliveries.map(\.receipt) }) != nil else { continue }
            _ = leadership.callers.remove(id)
            holdLeadership(now)
        }
    }

    /// Takes note that a request has come again. Returns false while its answer may be about to be taken back.
    mutating func claim(_ id: RequestID) -> Bool {
        if let orphan = leadership.orphans[id], orphan.isReturning, state.applied < orphan.awaited { return false }
        forget(orphan: id)
        return true
    }

    /// Runs on each tick of a leader.
    mutating func endOrphans(_ now: Instant, _ effects: inout ReplicaEffects) {
        let isUrgent = raft.isWaitingToLeave
        for (id, orphan) in leadership.orphans where (isUrgent || orphan.due <= now) && orphan.awaited <= state.applied
        {
            let isWaiting = state.queues.isWaiting(id)
            guard let command = isWaiting ? .cancelWait(id) : state.queues.givingBack(orphan.receipts) else {
                forget(orphan: id)
                continue
            }
            guard proposeInternal(.queue(command), now, &effects) else { return }
            leadership.orphans.modify(id) { [last = raft.lastIndex] in ($0.awaited, $0.isReturning) = (last, !isWaiting)
            }
        }
    }
}
