// SPDX-License-Identifier: Apache-2.0
import Glibc
package import Logging
import SynclineCacheCore
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineSettings
package import SynclineStorage
package import SynclineTelemetry

/// What a node reads from its disk before anything runs.
package struct NodeStore {
    /// The process ends with this status, EX_IOERR of sysexits.h, when a write or sync has failed.
    private static let storageFailed: Int32 = 74

    /// The node's settings with the cluster's shards and quotas.
    package let settings: Settings
    package let directory: DataDirectory
    /// The stored map, or at level 1 the one that the settings describe.
    let map: ClusterMap
    /// The placement of feature level 1, or nil from level 2 on.
    let firstTable: PlacementTable?
    /// Peers reach the node at this address.
    let address: HostPort
    let zone: Zone?
    let seals: EncryptionWatch
    let writer: LogWriter
    let snapshots: SnapshotDirectory
    /// The shards in whose snapshots damage is found.
    package let damaged: AsyncStream<ShardID>
    /// The memory for the index of queued messages. If the disk has no room for it, the heap is used instead.
    let arena: ColdArena?
    /// The journal serves the cache's mode `local`, and `replay` has what an earlier incarnation wrote to it.
    package let journal: CacheJournal
    var replay: JournalReplay?
    /// The index is the shard number. An entry is nil if the shard has no record yet or its replica has taken it.
    var recovered: [RecoveredShard?]

    var isNewCluster: Bool { directory.isNewCluster }

    /// What the node says about itself in this incarnation.
    package var registration: Registration {
        var registration = settings.registration(at: address)
        (registration.incarnation, registration.nonce) = (directory.identity.incarnation, directory.identity.nonce)
        return registration
    }

    private static func startingZone(_ directory: DataDirectory, _ settings: Settings, _ logger: Logger) throws -> Zone?
    {
        let zone = try settings.zone(after: directory.storedMap?.node(directory.node)?.zone)
        guard let zone else { return nil }
        if settings.zone == nil {
            logger.warning(
                "the setting zone is empty, but the node keeps its zone; --accept-zone-change would give it up",
                metadata: ["zone": "\(zone)"]
            )
        } else if !directory.isNewCluster, directory.storedMap?.level ?? 1 < ClusterMap.zoneLevel {
            logger.notice("the zone counts once the upgrade of all nodes is finished", metadata: ["zone": "\(zone)"])
        }
        return zone
    }

    private static func snapshotSettings(openFiles: Int, _ metrics: DamageMetrics, _ logger: Logger)
        -> (SnapshotSettings, AsyncStream<ShardID>)
    {
        let (damaged, sink) = AsyncStream<ShardID>.makeStream()
        var settings = SnapshotSettings()
        settings.openFiles = openFiles
        settings.onDamage = { shard, error in
            metrics.found.increment()
            logger.error("the disk has damaged data", metadata: .failure(error, in: shard))
            sink.yield(shard)
        }
        return (settings, damaged)
    }

    package static func read(
        _ directory: DataDirectory,
        _ settings: Settings,
        _ address: HostPort,
        _ bodyFiles: Int,
        _ metrics: SynclineMetrics,
        _ logger: Logger
    ) throws -> NodeStore {
        let zone = try startingZone(directory, settings, logger)
        var options = LogSettings()
        options.segmentBytes = settings.walSegmentBytes
        options.onSync = { nanoseconds, bytes, records in
            metrics.wal.batchRecords.observe(records)
            metrics.wal.sync.observe(nanoseconds)
            metrics.wal.bytes.increment(by: bytes)
            metrics.wal.batches.increment()
        }
        let (snapshotSettings, damaged) = snapshotSettings(openFiles: bodyFiles, metrics.damage, logger)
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
        return try NodeStore(
            settings: settings,
            directory: directory,
            map: directory.storedMap ?? ClusterMap(settings),
            firstTable: directory.storedMap == nil ? PlacementTable(settings) : nil,
            address: address,
            zone: zone,
            seals: EncryptionWatch(directory),
            writer: writer,
            snapshots: snapshots,
            damaged: damaged,
            arena: arena,
            journal: journal,
            replay: replay,
            recovered: recovered
        )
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
