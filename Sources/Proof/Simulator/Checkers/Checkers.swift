// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineReplica

/// All checkers of a run, and the observer's own copies of the shards.
struct Checkers {
    var witnesses: [Witness]
    var electionSafety = ElectionSafety()
    var logMatching: [LogMatching]
    var durableVote = DurableVote()
    var memberships: [MembershipRules]
    var maps = MapRules()
    var locks: [LockModel]
    var deadlocks: DeadlockCheck
    var queues: [QueueModel]
    var transfers = TransferRules()
    /// One for each shard, because a router numbers its requests by shard.
    var sqs: [SQSRules]
    /// The last forced release of each lock, as a log index.
    var breaks = LookupTable<LockModel.ObjectKey, LogIndex>()
    var reads = LinearizableReads()
    var cache: CacheModel
    var evictions = EvictionRules()
    var slots: SlotRules
    var times: [TimeRules]
    /// The shards whose leader has asked for a successor that has not been elected yet.
    var openHandOvers = LookupTable<Int, Bool>()
    /// The digest after each entry, by shard, index and term, from when the witnesses no longer know the history.
    var digests = LookupTable<[UInt64], UInt64>()
    var committedCount: UInt64 = 0

    init(swarm: Swarm, founders: [[NodeID]], limits: ShardLimits) {
        memberships = founders.enumerated().map(MembershipRules.init)
        witnesses = (0..<swarm.shards).map { Witness(shard: $0, limits: limits) }
        logMatching = Array(repeating: LogMatching(), count: swarm.shards)
        locks = (0..<swarm.shards).map { LockModel(shard: $0) }
        queues = (0..<swarm.shards).map { QueueModel(shard: $0, limits: limits.queues) }
        sqs = Array(repeating: SQSRules(), count: swarm.shards)
        times = Array(repeating: TimeRules(), count: swarm.shards)
        cache = CacheModel(swarm: swarm)
        slots = SlotRules(shards: swarm.shards)
        deadlocks = DeadlockCheck(shards: swarm.shards)
    }
}
