// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineQueueCore
package import SynclineRaftCore
package import SynclineReplica
import SynclineStorage

/// A replica with the effects that its steps of this turn have gathered. A class, so that both can be changed in one
/// call without copying either.
package final class HostedReplica {
    /// Kept here too, because reading it through `replica` copies the whole value.
    package let shard: ShardID
    package let number: ReplicaNumber
    package var replica: Replica
    /// Of the steps since the last turn.
    package var gathered = ReplicaEffects()
    /// Of the turn that is being carried out.
    var effects = ReplicaEffects()
    var isDirty = false
    var isLeader = false
    /// A replica whose only inputs are heartbeats is not asked before then whether it wants a tick. A heartbeat puts
    /// the next election off by at least the shortest timeout, so no rest is longer than that.
    var restsUntil = Instant.zero
    /// Messages that have left the log.
    let bodies: BodyStore
    /// The snapshot that `bodies` belongs to.
    var bodiesIndex: LogIndex
    /// The queue counts at the last look.
    var queueTotals: QueueTotals
    var queueAge = QueueAgeScan()
    var commits = CommitTimer()
    var store = StoreStanding()
    /// What the shard took of the node when it had applied that entry, and had that snapshot.
    private(set) var size: ShardSize
    private var measured: (applied: LogIndex, snapshot: LogIndex)?
    /// The replica was elected then, and its home of lines does not serve yet.
    var electedAt: Instant?
    /// The pieces of a snapshot that wait for their turn to be sent to a learner.
    var pacedReads: [SnapshotRead] = []
    /// The first snapshot that the latest learner was sent.
    var firstFill: (learner: ReplicaID, snapshot: LogIndex)?
    /// A received snapshot is being checked and given its place on the helper thread. Until that is done its file
    /// must not change, so chunks are not taken: the leader asks again.
    var isInstalling = false
    /// Nodes without a replica that watch this shard, and until when.
    var subscribers = OrderedMap<NodeID, Instant>()

    init(_ replica: Replica, _ bodies: BodyStore) {
        shard = replica.shard
        number = replica.configuration.raft.number
        self.replica = replica
        self.bodies = bodies
        bodiesIndex = replica.raft.snapshotIndex
        queueTotals = replica.state.queues.totals
        size = ShardSize(shard: replica.shard)
    }

    /// Brings `size` up to date, and returns false if it was.
    func measure() -> Bool {
        let now = (replica.state.applied, replica.raft.snapshotIndex)
        if let measured, measured == now { return false }
        measured = now
        size = replica.size
        return true
    }

    /// A snapshot with these bodies is complete on disk. Called before the replica hears of it and releases the log: at
    /// no time is a message in neither.
    func adopt(_ manifest: BodyManifest, at index: LogIndex) {
        guard index > bodiesIndex else { return }
        bodiesIndex = index
        bodies.adopt(manifest)
    }
}
