// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
import SynclineRaftCore

/// A backup shows all shards at one moment. Each leader copies its state and holds its commit index, and none is
/// released before all hold. A copy counts if its leader committed nothing meanwhile and is still confirmed by a quorum
/// afterwards, because then no other leader can have committed anything either.
extension Replica {
    /// Returns a copy of the state, or nil unless this replica leads. Reads and replication go on during the hold.
    package mutating func hold(until end: Instant, now: Instant, into effects: inout ReplicaEffects) -> SnapshotJob? {
        guard isLeading else { return nil }
        drive(.holdCommit(until: end), now, &effects)
        return snapshotJob(of: state.raisedForBackup(in: raft.term).withoutHistory)
    }

    /// Ends the hold. Returns a ticket for `isConfirmed`, or nil if the copy has been overtaken.
    package mutating func release(_ copy: SnapshotJob, now: Instant, into effects: inout ReplicaEffects) -> UInt64? {
        guard isLeading else { return nil }
        let isCurrent = raft.term == copy.term && state.applied == copy.index
        drive(.holdCommit(until: .zero), now, &effects)
        guard isCurrent else { return nil }
        let ticket = leadership.nextRead
        read(.confirmCopy(ticket), .readIndex, now, &effects)
        return ticket
    }

    /// Returns nil while the answer is still open.
    package func isConfirmed(_ copy: SnapshotJob, ticket: UInt64) -> Bool? {
        guard isLeading, raft.term == copy.term else { return false }
        return leadership.confirmedTicket >= ticket ? true : nil
    }

    /// Returns the state at the end of this replica's log. Without a quorum nobody can tell which of the last entries
    /// were committed, and leaving them out could lose acknowledged writes.
    package func salvage() -> SnapshotJob? {
        guard hasState else { return nil }
        var (copy, effects) = (state, ShardEffects())
        for entry in raft.entries(after: state.applied, through: raft.lastIndex) {
            do { _ = try copy.apply(entry, into: &effects) } catch { return nil }
            effects.removeAll()
        }
        return snapshotJob(of: copy.raisedForBackup(in: raft.term))
    }
}
