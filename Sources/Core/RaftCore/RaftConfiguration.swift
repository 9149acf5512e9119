// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Everything about one shard's Raft group that does not change while the process runs.
package struct RaftConfiguration: Sendable {
    package var id: NodeID
    package var number = ReplicaNumber.zero
    /// The voters while the log names no membership.
    package var founders: [NodeID]
    package var heartbeatInterval: Interval = .milliseconds(50)
    /// An election timeout is drawn anew each time from `electionMin ..< electionMax`.
    package var electionMin: Interval = .milliseconds(150)
    package var electionMax: Interval = .milliseconds(300)
    /// The number of election timeouts that a silent node is waited for while the connection to it stands: a process
    /// that has died is noticed by its closed connection, so the silence is most likely load.
    package var patience: UInt64 = 8
    /// The node that should lead when it is healthy and caught up; leaders are spread over the nodes by it. A goal
    /// replaces it.
    package var preferredLeader: NodeID?
    /// The distance between the log's last term and that of the first election after a start.
    package var skippedTerms: UInt64 = 64
    /// A learner that makes no progress for this long is dropped.
    package var learnerPatience: Interval = .milliseconds(60_000)
    /// Appends in flight to one follower.
    package var maxInflightAppends = 256
    package var maxInflightBytes = 8 << 20
    /// Bytes of entries in one append: heartbeats go between appends, so these are small.
    package var maxBatchBytes = 256 << 10
    /// Bytes proposed but not yet committed; further proposals are refused as busy.
    package var maxUncommittedBytes = 64 << 20
    package var snapshotChunkBytes = 256 << 10
    /// Entries before a new snapshot that stay in memory, so that a follower slightly behind needs no snapshot:
    /// at most this many, and at most this many bytes.
    package var compactionTailEntries = 1024
    package var compactionTailBytes = 4 << 20
    /// Followers promise not to vote for `electionMin` after hearing from a leader, even when its connection resets;
    /// in return the leader may answer reads from its lease. Off: a reset connection starts an election at once.
    package var leaseReads = false
    /// Clock rate difference between two machines that the lease allows for, in parts per thousand.
    package var clockDriftPermille: UInt64 = 100
    #if PLANTED_BUGS
        /// The classic mistake this replica makes, for the simulator to find.
        package var plantedBug: PlantedRaftBug?
        package var plantedMembershipBug: PlantedMembershipBug?
    #endif

    package init(id: NodeID, founders: [NodeID]) {
        self.id = id
        self.founders = founders
    }

    /// The most by which slow disks and links prolong a timeout.
    static let longestAllowance = Interval.milliseconds(5_000)

    /// An idle leader beats this seldom. Its followers still get six heartbeats within their patience.
    var idleHeartbeatInterval: Interval {
        heartbeatInterval * min(4, max(1, (electionMin * patience).nanoseconds / 6 / heartbeatInterval.nanoseconds))
    }

    package struct Problem: Error, Equatable, Sendable {
        package let reason: String

        package init(reason: String) { self.reason = reason }
    }

    /// Throws when the values cannot work together.
    package func validate() throws(Problem) {
        guard !founders.isEmpty else { throw Problem(reason: "a Raft group needs at least one voter") }
        let sorted = founders.sorted()
        guard zip(sorted, sorted.dropFirst()).allSatisfy({ $0 != $1 }) else {
            throw Problem(reason: "a voter is listed twice")
        }
        guard heartbeatInterval > .zero else { throw Problem(reason: "heartbeat-ms must be at least 1") }
        guard heartbeatInterval * 2 <= electionMin else {
            throw Problem(reason: "election-min-ms must be at least twice heartbeat-ms")
        }
        guard patience > 0 else { throw Problem(reason: "the patience with a silent node must be at least 1") }
        guard electionMin < electionMax else { throw Problem(reason: "election-max-ms must be above election-min-ms") }
        guard maxInflightAppends > 0, maxInflightBytes > 0, maxBatchBytes > 0, maxUncommittedBytes > 0,
            snapshotChunkBytes > 0
        else { throw Problem(reason: "a Raft window or batch limit is zero") }
        guard compactionTailEntries >= 0, compactionTailBytes >= 0 else {
            throw Problem(reason: "a log tail is negative")
        }
        guard clockDriftPermille < 500 else { throw Problem(reason: "clock drift must stay below 500 permille") }
    }
}

#if PLANTED_BUGS
    /// Classic Raft mistakes, compiled into test builds only, each of which the simulator must find.
    package enum PlantedRaftBug: UInt8, Sendable, CaseIterable {
        /// A vote is answered at once and never written.
        case voteBeforePersist
        /// A leader commits an entry of an earlier term because a majority has it (Raft figure 8).
        case commitOldTermByCounting
        /// A follower acknowledges entries that are not on its disk yet.
        case ackBeforeFsync
        /// A read is confirmed by replies to a round that began before it arrived (etcd-io/raft#397).
        case staleReadIndexRetry
    }
#endif
