// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclineCacheCore
import SynclinePrimitives
import SynclineStorage
import SynclineTelemetry

/// What a node reads from its disk before anything runs.
struct NodeStore {
    /// The process ends with this status, EX_IOERR of sysexits.h, when a write or sync has failed.
    private static let storageFailed: Int32 = 74

    let seals: EncryptionWatch
    let writer: LogWriter
    let snapshots: SnapshotDirectory
    /// The shards in whose snapshots damage was found, until their loops begin the repair.
    let damaged = Shared<[ShardID]>([])
    /// The memory for the index of queued messages. If the disk has no room for it, the heap is used instead.
    let arena: ColdArena?
    /// The journal serves the cache's mode `local`, and `replay` has what an earlier incarnation wrote to it.
    let journal: CacheJournal
    var replay: JournalReplay?
    /// The shards that have records, until their replicas take them.
    var recovered = LookupTable<ShardID, RecoveredShard>()

    init(_ configuration: EngineConfiguration, _ environment: NodeEnvironment) throws(StorageError) {
        let metrics = environment.metrics
        let logger = environment.log
        var log = configuration.log
        log.preparesInBackground = environment.workers.log == nil
        log.onSync = { nanoseconds, bytes, records in
            metrics.wal.batchRecords.observe(records)
            metrics.wal.sync.observe(nanoseconds)
            metrics.wal.bytes.increment(by: bytes)
            metrics.wal.batches.increment()
        }
        var files = configuration.snapshots
        files.clock = { [clock = environment.directory.clock] in clock.now().nanoseconds }
        files.onDamage = { [damaged] shard, error in
            metrics.damage.found.increment()
            logger.error("the disk has damaged data", metadata: .failure(error, in: shard))
            damaged.withLock { if !$0.contains(shard) { $0.append(shard) } }
        }
        let storage = try NodeStorage.open(environment.directory, settings: log, snapshots: files)
        storage.tornTail?.report(in: "log", to: logger)
        for warning in storage.warnings {
            logger.error("the node worked around damage", metadata: ["error": "\(warning)"])
        }
        for shard in storage.shards { recovered[shard.shard] = shard }
        snapshots = storage.snapshots
        let onFailure: @Sendable (StorageError) -> Void = { [process = environment.process] error in
            logger.critical(
                "the disk could not be written; the process ends, so that nothing is confirmed that is not on it",
                metadata: ["error": "\(error)"]
            )
            process.exit(Self.storageFailed)
        }
        let opened = try CacheJournal.open(
            environment,
            segmentBytes: configuration.cache.journalSegmentBytes,
            onFailure: onFailure
        )
        journal = opened.journal
        replay = opened.replay
        writer = LogWriter(
            log: storage.log,
            queue: environment.workers.log,
            hasOneLoop: environment.loops.count - environment.ioThreads == 1,
            metrics: metrics.wal,
            onFailure: onFailure
        )
        arena = configuration.mapsIndex ? try? ColdArena(environment.directory) : nil
        if configuration.mapsIndex, arena == nil {
            logger.warning("the message index stays in memory because its file could not be made")
        }
        seals = try EncryptionWatch(environment.directory)
    }
}

extension TornTail {
    func report(in file: String, to logger: Logger) {
        logger.notice(
            "an incomplete record at the \(file)'s end was cut, as after a crash",
            metadata: ["file": "\(path)", "offset": "\(offset)", "bytes": "\(bytes)"]
        )
    }
}
