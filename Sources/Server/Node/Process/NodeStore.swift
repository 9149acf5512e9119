// SPDX-License-Identifier: Apache-2.0
import CacheCore
import Gateway
import Glibc
import Logging
import NIOCore
import Primitives
import RaftCore
import Storage
import TLS
import Telemetry
import Wire

/// A node reads this from its disk before anything runs.
struct NodeStore {
    /// The process ends with this status, EX_IOERR of sysexits.h, when a write or sync has failed.
    private static let storageFailed: Int32 = 74

    let directory: DataDirectory
    let writer: LogWriter
    let snapshots: SnapshotDirectory
    /// This holds the index of queued messages. If the disk has no room for it, the heap is used instead.
    let arena: ColdArena?
    /// The journal serves the cache's mode `local`, and `replay` has what an earlier incarnation wrote to it.
    let journal: CacheJournal
    var replay: JournalReplay?
    /// The index is the shard number. An entry is nil if the shard has no record yet or its replica has taken it.
    var recovered: [RecoveredShard?]

    static func open(
        _ settings: Settings,
        map: ClusterMap,
        bodyFiles: Int,
        group: any EventLoopGroup,
        door: HTTPDoor,
        tls: TLSIdentity?,
        metrics: SynclineMetrics,
        logger: Logger
    ) async throws -> NodeStore {
        if DataDirectory.isRestoreUnfinished(settings.dataDirectory) { throw NodeStartError.unfinishedRestore }
        let found = try await discover(settings, map, group, door, tls, logger)
        // Empty nodes could form a majority and elect each other over the restored ones.
        if found?.restoreID != nil, !settings.acceptDataLoss { throw NodeStartError.notRestored }
        door.tells("reads its data")
        let directory = try DataDirectory.open(
            path: settings.dataDirectory,
            nodeName: settings.nodeID,
            clusterID: settings.clusterID ?? found?.clusterID,
            restoreID: found?.restoreID,
            shardCount: UInt32(settings.shards),
            configuration: map.configuration,
            acceptsLoss: settings.acceptDataLoss
        )
        Logger.auditOpening(incarnation: directory.identity.incarnation, acceptsDataLoss: settings.acceptDataLoss)
        if settings.acceptDataLoss {
            logger.warning(
                "peers are asked to admit this node despite any lost data; start it without accept-data-loss next time"
            )
        }
        return try read(directory, settings, bodyFiles, metrics, logger)
    }

    private static func read(
        _ directory: DataDirectory,
        _ settings: Settings,
        _ bodyFiles: Int,
        _ metrics: SynclineMetrics,
        _ logger: Logger
    ) throws -> NodeStore {
        var options = LogSettings()
        options.segmentBytes = settings.walSegmentBytes
        options.onSync = { nanoseconds, bytes, records in
            metrics.wal.batchRecords.observe(records)
            metrics.wal.sync.observe(nanoseconds)
            metrics.wal.bytes.increment(by: bytes)
            metrics.wal.batches.increment()
        }
        var snapshotSettings = SnapshotSettings()
        snapshotSettings.openFiles = bodyFiles
        let storage = try NodeStorage.open(directory, settings: options, snapshots: snapshotSettings)
        storage.tornTail?.report(in: "log", to: logger)
        for warning in storage.warnings {
            logger.error("the node worked around damage", metadata: ["error": "\(warning)"])
        }
        var recovered = [RecoveredShard?](repeating: nil, count: settings.shards)
        for shard in storage.shards where Int(shard.shard.rawValue) < recovered.count {
            recovered[Int(shard.shard.rawValue)] = shard
        }
        let snapshots = storage.snapshots
        let onFailure: @Sendable (StorageError) -> Never = { error in
            logger.critical(
                "the disk could not be written; the process ends, so that nothing is confirmed that is not on it",
                metadata: ["error": "\(error)"]
            )
            exit(storageFailed)
        }
        let (journal, replay) = try CacheJournal.open(
            directory,
            metrics: metrics.cache,
            logger: logger,
            onFailure: onFailure
        )
        let writer = LogWriter(
            log: storage.log,
            hasOneLoop: settings.loops == 1,
            metrics: metrics.wal,
            onFailure: onFailure
        )
        let arena = try? ColdArena(directory)
        if arena == nil { logger.warning("the message index stays in memory because its file could not be made") }
        return NodeStore(
            directory: directory,
            writer: writer,
            snapshots: snapshots,
            arena: arena,
            journal: journal,
            replay: replay,
            recovered: recovered
        )
    }

    /// Asks the peers which cluster an empty directory joins. Returns nil if the directory or this node decides that.
    private static func discover(
        _ settings: Settings,
        _ map: ClusterMap,
        _ group: any EventLoopGroup,
        _ door: HTTPDoor,
        _ tls: TLSIdentity?,
        _ logger: Logger
    ) async throws -> ClusterDiscovery.Found? {
        let node = NodeID(name: settings.nodeID)
        let decides = settings.clusterID != nil || ClusterDiscovery.decides(node, in: map) && !settings.acceptDataLoss
        guard !DataDirectory.isBound(settings.dataDirectory) else { return nil }
        let hello = Hello(
            clusterID: Handshake.noCluster,
            nodeName: settings.nodeID,
            incarnation: 0,
            nonce: 0,
            configuration: 0,
            clientAddress: "",
            httpAddress: "",
            shardCount: UInt32(settings.shards)
        )
        return try await ClusterDiscovery(hello: hello, map: map, group: group, door: door, tls: tls, log: logger)
            .ask(decides: decides)
    }
}

extension TornTail {
    func report(in file: String, to logger: Logger) {
        logger.notice(
            "an incomplete record at the \(file)'s end was cut; it had not been confirmed to anybody",
            metadata: ["file": "\(path)", "offset": "\(offset)", "bytes": "\(bytes)"]
        )
    }
}
