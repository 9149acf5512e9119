// SPDX-License-Identifier: Apache-2.0
import SynclineEngine
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

/// A cluster of a release whose nodes were killed at different entries of their logs, and now start this program.
struct OldCluster {
    private struct Shard {
        let log: OldLog
        /// The state that the log's snapshot holds.
        let stored: ShardState
        /// The number of entries that each node has.
        let lengths: [Int]

        /// Whoever is elected has the entries that a majority has.
        var committed: Int { lengths.sorted()[(lengths.count - 1) / 2] }
        /// A majority has voted for the last leader, also if it lacks that leader's entries.
        var term: Term { log.entries.prefix(lengths.max() ?? 0).last?.term ?? .zero }
    }

    private var shards: [Shard] = []

    /// Draws one of the clusters, and gives the swarm its size.
    init(from clusters: [[OldLog]], _ swarm: inout Swarm, _ random: inout SeededRandom) throws(DecodingError) {
        invariant(!clusters.isEmpty, "the scenario has no old logs")
        let logs = clusters[Int(random.below(UInt64(clusters.count)))]
        swarm.shards = logs.count
        for log in logs {
            var (state, effects, oldLength) = (ShardState(shard: log.shard, limits: log.limits), ShardEffects(), 0)
            for entry in log.entries {
                _ = try state.apply(entry, into: &effects)
                if state.rules < .previous { oldLength += 1 }
            }
            if let map = state.cluster.map { swarm.nodes = map.nodes.count }
            // Each log goes on under the rules of 0.14.0, which are the easier case.
            let end = oldLength > 20 && random.chance(7, in: 8) ? oldLength : log.entries.count
            let longest = end - Int(random.below(UInt64(end / 2 + 1)))
            let lengths = (0..<swarm.nodes).map { _ in
                longest - min(longest, Int(random.below([1, 4, 40, 4_000][Int(random.below(4))])))
            }
            let stored = try ShardState(decoding: log.snapshot, shard: log.shard, limits: log.limits)
            shards.append(Shard(log: log, stored: stored, lengths: lengths))
        }
    }

    /// Fills the disks, and tells the checkers what is committed.
    func install(in world: Simulation) throws {
        // The logs were written in the first seconds of a world like this one.
        let outage = Int64(20_000 << world.random.below(5))
        for node in world.nodes {
            node.wallError = outage
            try fill(node, in: world)
        }
        for (number, shard) in shards.enumerated() {
            for entry in shard.log.entries.prefix(shard.committed) {
                _ = world.checkers.witnesses[number].apply(entry, committedIn: shard.term, &world.violations)
            }
            if world.checkers.witnesses[number].state.rules < .previous { world.probes.hit(.oldRulesOpened) }
        }
    }

    private func fill(_ node: SimNode, in world: Simulation) throws {
        let process = SimProcess(of: node, in: world)
        // The logs name starts of this directory, which its lineage must be too late to contradict.
        for _ in 0..<100 { _ = try process.openDirectory() }
        var settings = LogSettings()
        settings.segmentBytes = world.swarm.segmentBytes
        let storage = try NodeStorage.open(process.openDirectory(), settings: settings)
        for shard in shards {
            let id = shard.log.shard
            var entries = shard.log.entries.prefix(shard.lengths[node.index])
            try storage.log.append(shard: id, [.hardState(HardState(term: shard.term))])
            let covered = Int(shard.stored.applied.rawValue)
            if covered > 0, covered <= min(entries.count, shard.committed), world.random.chance(1, in: 2) {
                let snapshot = try writeSnapshot(of: shard, to: storage.snapshots, in: world)
                try storage.log.append(shard: id, [.reset(snapshot)])
                entries.removeFirst(covered)
                world.probes.hit(.oldSnapshotOpened)
            }
            for entry in entries { try storage.log.append(shard: id, [.entries([entry])]) }
        }
        try storage.log.close()
    }

    private func writeSnapshot(of shard: Shard, to snapshots: SnapshotDirectory, in world: Simulation) throws
        -> SnapshotMetadata
    {
        let (id, entries) = (shard.log.shard, Array(shard.log.entries.prefix(Int(shard.stored.applied.rawValue))))
        let job = SnapshotJob(
            index: shard.stored.applied,
            term: entries[entries.count - 1].term,
            membership: Membership(founders: world.firstMap[id].founders),
            state: shard.stored,
            entries: entries
        )
        var contents = SnapshotContents(job)
        contents.state = { [bytes = shard.log.snapshot] in $0.raw(bytes) }
        return try snapshots.write(
            id,
            index: job.index,
            term: job.term,
            membership: job.membership,
            previous: .empty,
            contents
        ).metadata
    }

    /// Under the rules of an older release, this program logs nothing but the time and newer rules.
    func check(_ outcome: Witness.Outcome, of shard: Int, under rules: RuleSet, _ violations: inout ViolationLog) {
        guard rules < .previous, outcome.term > shards[shard].term else { return }
        switch outcome.envelope.command {
        case .rules, .clock: break
        default: violations.report(.oldFormats, "shard \(shard) serves under rule set \(rules.rawValue)")
        }
    }
}
