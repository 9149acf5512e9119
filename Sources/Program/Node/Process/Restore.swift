// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineEngine
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineSecrets
package import SynclineSettings
package import SynclineStorage
import SynclineWire

/// Fills one node's data directory from a backup. Nodes that are given the same backup and time get the same states.
package final class Restore: Sendable {
    package let header: BackupHeader
    private let reader: Mutex<BackupReader>
    private let settings: Settings

    package init(path: String, settings: Settings) throws {
        var reader = try BackupReader(path: path)
        header = try reader.header()
        self.reader = Mutex(reader)
        self.settings = settings
    }

    package struct Outcome: Sendable {
        package let totals: BackupTotals
        /// This and the next two are those of `TransactionRepair.Plan`.
        package let undone: Int
        package let isCertain: Bool
        package let mayLackKeys: Bool
        /// The encrypted prefixes that the node's settings lack.
        package let lackingPrefixes: [String]
    }

    /// Both times are Unix times in seconds.
    package func run(time: UInt64, now: UInt64) throws -> Outcome {
        try checkSettings()
        // A backup that is dated in the future had a wrong clock, which must not block its restore.
        guard time >= header.time || header.time > now, let point = RestorePoint(time: time) else {
            throw Self.earlyTime
        }
        let map = try ClusterMap(settings)
        try DataDirectory.beginRestore(settings.dataDirectory)
        let directory = try DataDirectory.open(
            path: settings.dataDirectory,
            nodeName: settings.nodeID,
            clusterID: header.clusterID,
            restoreID: StableHash.combine(header.id, time),
            shardCount: header.shardCount,
            configuration: ClusterConfiguration(settings)
        )
        var logSettings = LogSettings()
        logSettings.segmentBytes = settings.walSegmentBytes
        let storage = try NodeStorage.open(directory, settings: logSettings)
        let outcome = try fill(storage, of: directory, by: map, at: point)
        try storage.log.close()
        try directory.finishRestore()
        return outcome
    }

    private func fill(
        _ storage: borrowing NodeStorage,
        of directory: DataDirectory,
        by map: ClusterMap,
        at point: RestorePoint
    )
        throws -> Outcome
    {
        var repair = TransactionRepair()
        var survey = PrefixSurvey(
            named: header.features?.encryptedPrefixes ?? [],
            configured: settings.cacheSealed.flatMap(EncryptedPrefixes.init)?.texts ?? []
        )
        for (number, voters) in map.placement.enumerated() {
            let (shard, isHeld) = (ShardID(UInt16(number)), voters.contains(directory.node))
            guard isHeld || header.isSalvaged || header.features == nil else {
                try reader.withLock { try $0.skipShard() }
                continue
            }
            var state = try state(of: shard, before: point)
            // A node also serves the keys of the shards that it does not hold.
            if header.features == nil {
                state.cache.store.forEach {
                    if $0.value.map(ValueCipher.isCiphertext) == true { survey.note(encrypted: $0.key.name) }
                }
            }
            if header.isSalvaged { repair.add(state.cache, stamp: state.stamp) }
            guard isHeld else {
                try reader.withLock { try $0.forEachBody { _ in } }
                continue
            }
            state.restore(at: point)
            let membership = Membership(founders: voters)
            let job = SnapshotJob(
                index: point.index,
                term: point.term,
                membership: membership,
                state: state,
                entries: []
            )
            let snapshot = try write(job, shard, to: storage.snapshots)
            try storage.log.append(shard: shard, [.hardState(HardState(term: point.term)), .reset(snapshot)])
        }
        try reader.withLock { try $0.finish() }
        let plan = repair.plan(after: point.index)
        for (number, commands) in plan.commands.enumerated()
        where !commands.isEmpty && map.placement[number].contains(directory.node) {
            try storage.log.append(shard: ShardID(UInt16(number)), [.entries(point.entries(commands))])
        }
        if !survey.prefixes.isEmpty { try directory.store(encryptedPrefixes: survey.prefixes) }
        return Outcome(
            totals: reader.withLock { $0.totals },
            undone: plan.undone,
            isCertain: plan.isCertain,
            mayLackKeys: plan.mayLackKeys,
            lackingPrefixes: survey.lacking
        )
    }

    private static let earlyTime = BackupError(
        "the time of the restore is too early for this backup, so fencing tokens would not rise",
        "check this machine's clock, and give the present time with --time"
    )

    private func checkSettings() throws(BackupError) {
        func mismatch(_ setting: String, _ value: String) -> BackupError {
            BackupError(
                "the backup's cluster had another value for \(setting)",
                "give every node --\(setting) \(value)"
            )
        }
        if let level = header.features?.level, level > ClusterMap.newestLevel {
            throw BackupError(
                "the backup's cluster was at feature level \(level), which this program does not know",
                "use the version of syncline that the cluster ran"
            )
        }
        guard settings.shards == header.shardCount else { throw mismatch("shards", "\(header.shardCount)") }
        guard settings.redis.isBackingStore == header.usesRedis else {
            throw mismatch("memory", header.usesRedis ? "redis" : "cluster")
        }
        // Encrypted values and the keys in Redis are bound to the id.
        guard settings.clusterID ?? header.clusterID == header.clusterID else {
            throw mismatch("cluster-id", header.clusterText)
        }
    }

    private func state(of shard: ShardID, before point: RestorePoint) throws -> ShardState {
        let state: ShardState
        do {
            state = try ShardState(
                decoding: reader.withLock { try $0.state() },
                shard: shard,
                limits: ShardLimits(settings)
            )
        } catch let error as DecodingError {
            throw BackupError(
                "shard \(shard.rawValue) of the backup cannot be understood (\(error))",
                "use a version and max-… settings that are at least those of the backup's cluster"
            )
        }
        guard state.applied < point.index else { throw Self.earlyTime }
        return state
    }

    private func write(_ job: SnapshotJob, _ shard: ShardID, to snapshots: SnapshotDirectory) throws -> SnapshotMetadata
    {
        // Only a storage error can pass through the snapshot's writer, so the real cause is kept here.
        let cause = Mutex<(any Error)?>(nil)
        var contents = SnapshotContents(job)
        contents.forEachFresh = { [self] take throws(StorageError) in
            do {
                try reader.withLock {
                    try $0.forEachBody { body in try body.bytes.withUnsafeBytes { try take(body.id, $0) } }
                }
            } catch {
                cause.withLock { $0 = error }
                throw .closed
            }
        }
        do {
            return try snapshots.write(
                shard,
                index: job.index,
                term: job.term,
                membership: job.membership,
                previous: .empty,
                contents
            ).metadata
        } catch {
            throw cause.withLock { $0 } ?? error
        }
    }
}
