// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineTelemetry

/// Measures a replica's commits from outside, once a turn, so that a single entry costs nothing.
struct CommitTimer {
    /// The number of batches waiting for a majority at which further ones are not timed.
    static let maxBatches = 256

    private var batches = CircularBuffer<(last: LogIndex, proposed: Instant)>()
    /// The replica had these counts at the end of its last turn.
    private(set) var seen = ReplicaStatistics()

    /// The moment of the oldest proposal that still waits for a majority.
    var oldest: Instant? { batches.first?.proposed }

    /// The replica is `inout` only because that is certain not to copy it.
    mutating func observe(_ replica: inout Replica, now: Instant, _ context: NodeContext) {
        let before = exchange(&seen, with: replica.statistics)
        if seen.proposals > before.proposals, batches.count < Self.maxBatches {
            batches.append((replica.raft.lastIndex, now))
        }
        // Another leader may put other entries at these indices.
        if !batches.isEmpty, replica.raft.role != .leader { batches.removeAll() }
        guard seen.applied > before.applied else { return }
        context.metrics.raft.applyBatch.observe(UInt64(seen.applied - before.applied))
        while let first = batches.first, first.last <= replica.raft.commitIndex {
            context.metrics.raft.commitTime.observe(now.since(batches.removeFirst().proposed))
        }
    }
}
