// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineRaftCore
package import SynclineReplica

/// The simulator's view into an engine. The server has no observer.
///
/// Once the engine has started, each call comes on the loop concerned.
package protocol EngineObserver: AnyObject {
    /// A replica has been read from the disk, or has begun empty.
    func hosts(_ replica: HostedReplica, record: ReplicaRecord, isEmpty: Bool)
    func deletes(_ replica: HostedReplica, record: ReplicaRecord)
    /// A step has added to the replica's `gathered` effects.
    func stepped(_ replica: HostedReplica)
    /// The replica was flushed, and its `gathered` effects are about to be carried out.
    func flushed(_ replica: HostedReplica)
    /// A router has taken a request. It has no id if it was refused, or waits to be gathered with others.
    func submitted(_ request: Request, route: (shard: ShardID, id: RequestID)?)
    func changedLines(of shard: ShardID)
    /// The node's lease has changed, and its lines are about to learn of that.
    func announcesLease()
}

#if PLANTED_BUGS
    /// Mistakes of the engine, which only test builds have and the simulator must find.
    package enum PlantedEngineBug: String, Sendable {
        /// The messages that must wait for the log's sync are sent at once.
        case sentBeforeSync
        /// What waited for a node is sent although the node has come back as an older program.
        case downgradeIgnored
        /// Old snapshots are removed before the log has recorded the new one.
        case snapshotRemovedEarly
        /// A `local` write is answered before the journal's sync.
        case answeredBeforeJournal
        /// A further loop takes a lease that was announced before the machine paused.
        case pauseIgnored
        /// The scrub leaves out the log.
        case logNotScrubbed
        /// A leader keeps its shards although its commits take seconds.
        case slowCommitsIgnored
        /// A node that has not answered a leader gets a new lease at once.
        case noProbation
        /// A node stays on probation for a leader whose own links are to blame.
        case probationForAnyLeader
        /// The calls that an I/O thread has gathered leave in reverse.
        case handOversReversed
        /// The log may have a segment for each byte of the snapshots.
        case logBoundInBytes
    }
#endif
