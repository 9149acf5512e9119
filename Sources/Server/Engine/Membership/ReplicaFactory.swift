// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

/// Makes this node's replicas: at the start from what the disk has, and empty ones when a shard moves here.
struct ReplicaFactory: Sendable {
    private let model: EngineConfiguration
    private let directory: DataDirectory
    private let arena: ColdArena?
    /// The directory may lack what this node has confirmed.
    let hasForgotten: Bool

    init(_ model: EngineConfiguration, directory: DataDirectory, arena: ColdArena?) {
        self.model = model
        self.directory = directory
        self.arena = arena
        hasForgotten = directory.hasForgotten
    }

    func make(_ shard: ShardID, _ number: ReplicaNumber, _ placed: ShardPlacement, from recovered: RecoveredShard?)
        throws -> Replica
    {
        var configuration = configuration(of: shard)
        configuration.raft.founders = placed.founders
        configuration.raft.number = number
        configuration.raft.preferredLeader = placed.holders.first
        try configuration.raft.validate()
        var replica = try NodeStartError.naming(shard) { () throws(DecodingError) in
            try Replica(
                configuration: configuration,
                recovered: recovered?.log ?? RecoveredLog(),
                snapshot: recovered?.snapshotBytes,
                seed: directory.random.next(),
                now: directory.clock.now()
            )
        }
        if hasForgotten { replica.distrustLog(voters: placed.voters) }
        return replica
    }

    private func configuration(of shard: ShardID) -> ReplicaConfiguration {
        var configuration = model.replica
        configuration.shard = shard
        if let arena { configuration.index = IndexLayout(makeBlock: { arena.block($0) }) }
        guard shard == .system else {
            configuration.proposedPlacement = nil
            configuration.firstMap = nil
            return configuration
        }
        let most = LeaseKeeper.patience(
            withLeases: model.cache.countedLease,
            electionMax: configuration.raft.electionMax
        )
        configuration.raft.patience = min(configuration.raft.patience, most)
        return configuration
    }
}
