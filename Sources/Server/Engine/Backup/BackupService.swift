// SPDX-License-Identifier: Apache-2.0
import Dispatch
import NIOCore
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry
import SynclineWire

/// Carries out this node's part of backups. `Replica+Backup.swift` explains why their shards agree on one moment.
actor BackupService {
    /// A second backup can begin while one whose command was killed still waits to expire.
    private static let maxBackups = 2
    private static let idleLimit = Interval.milliseconds(30_000)
    /// The longest time that writes wait if the command dies during the hold.
    private static let holdLimit = Interval.milliseconds(1_000)
    private static let quorumLimit = Interval.milliseconds(2_000)

    private final class Backup {
        var expiry = Instant.zero
        var held: [ShardExport] = []
        var readable: [ShardExport] = []
        /// Whether a copy has had keys outside database 0.
        var hasDatabases = false
    }

    private let context: NodeContext
    private let directory: DataDirectory
    private let queue = DispatchQueue(label: "backup")
    private var backups: [String: Backup] = [:]

    init(_ context: NodeContext, _ directory: DataDirectory) {
        self.context = context
        self.directory = directory
        context.metrics.cluster.lastBackup.set(Int(clamping: directory.lastBackup))
    }

    func run(_ id: String, _ step: BackupStep) async throws(BackupRefusal) -> BackupProgress {
        var progress = BackupProgress()
        let isNew = step == .open && backups[id] == nil
        if isNew { try open(id) }
        let isRecord = if case .record = step { true } else { false }
        guard let backup = isRecord ? Backup() : backups[id] else {
            throw .notFound(
                "the backup is not open at this node; it ends after 30 s without use or if memory runs short"
            )
        }
        backup.expiry = context.clock.now() + Self.idleLimit
        switch step {
        case .open: if isNew { progress.unflushedLines = await flushCache() }
        case .hold:
            backup.readable = []
            backup.held = await onReplicas { hosted, now in
                hosted.replica.hold(until: now + Self.holdLimit, now: now, into: &hosted.gathered)
                    .map { ShardExport($0, of: hosted) }
            }
        case .release: backup.readable = await release(exchange(&backup.held, with: []))
        case .salvage:
            backup.readable = await onReplicas { [map = context.map, node = context.node] hosted, _ in
                // A replica that has only begun to arrive would pass for an empty shard.
                guard hosted.replica.raft.commitIndex > .zero || map[hosted.shard].voters.contains(node) else {
                    return nil
                }
                return hosted.replica.salvage().map { ShardExport($0, of: hosted) }
            }
        case .read(let shard, let part): progress.record = try await read(backup, shard, part)
        case .close: backups[id] = nil
        case .record(let time): try record(time: time)
        }
        if step == .release || step == .salvage, backup.readable.contains(where: { $0.copy.state.cache.hasDatabases }) {
            backup.hasDatabases = true
        }
        progress.copies = backup.readable.map { ($0.shard, $0.copy.term.rawValue, $0.copy.index.rawValue) }
        let identity = directory.identity
        progress.usesRedis = identity.configuration.quotas.contains(ClusterConfiguration.redisBackingStore)
        progress.hasDatabases = backup.hasDatabases
        progress.level = context.map.level
        progress.encryptedPrefixes = context.seals.known
        progress.shardCount = Int(identity.shardCount)
        progress.configuration = String(identity.configurationHash, radix: 16)
        return progress
    }

    private func open(_ id: String) throws(BackupRefusal) {
        guard backups.count < Self.maxBackups else {
            throw .busy("this node serves \(Self.maxBackups) backups already; an abandoned one ends after 30 s")
        }
        let backup = Backup()
        backups[id] = backup
        // The backup's copies of the state keep the values that are replaced meanwhile, and a backup must not be what
        // fills the memory.
        let hadMemory = context.memoryGuard.shortage == nil
        Task {
            while backups[id] === backup {
                let ranShort = hadMemory && context.memoryGuard.shortage != nil
                if ranShort || context.clock.now() > backup.expiry { backups[id] = nil }
                try? await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    /// A time in the future counts as now, or a wrong clock would hide that later backups fail.
    private func record(time: UInt64) throws(BackupRefusal) {
        let gauge = context.metrics.cluster.lastBackup
        let newest = min(max(time, UInt64(gauge.value)), context.clock.unixMilliseconds / 1_000)
        gauge.set(Int(newest))
        do {
            try directory.store(lastBackup: newest)
        } catch {
            throw .failed("the time of the backup cannot be stored, so a restart will forget it: \(error)")
        }
    }

    private func flushCache() async -> Int {
        let loop = context.loops[0]
        return await withCheckedContinuation { continuation in
            loop.loop.execute {
                loop.cache.administration.flushOwn(within: Self.quorumLimit) { continuation.resume(returning: $0.left) }
            }
        }
    }

    private func release(_ held: [ShardExport]) async -> [ShardExport] {
        let asked = await onReplicas { hosted, now -> (export: ShardExport, ticket: UInt64)? in
            guard let export = held.first(where: { $0.shard == hosted.shard }) else { return nil }
            return hosted.replica.release(export.copy, now: now, into: &hosted.gathered).map { (export, $0) }
        }
        let deadline = context.clock.now() + Self.quorumLimit
        while true {
            let answered = await onReplicas { hosted, _ -> (export: ShardExport, isConfirmed: Bool)? in
                guard let (export, ticket) = asked.first(where: { $0.export.shard == hosted.shard }) else { return nil }
                return hosted.replica.isConfirmed(export.copy, ticket: ticket).map { (export, $0) }
            }
            if answered.count == asked.count || context.clock.now() > deadline || Task.isCancelled {
                return answered.filter(\.isConfirmed).map(\.export)
            }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    private func read(_ backup: Backup, _ shard: ShardID, _ part: UInt64) async throws(BackupRefusal) -> [UInt8] {
        guard let place = backup.readable.firstIndex(where: { $0.shard == shard && $0.nextPart == part }) else {
            throw .notFound(
                "this node has no copy of shard \(shard.rawValue) whose next part is \(part); "
                    + "it drops its copies when it restarts or runs short of memory"
            )
        }
        let export = backup.readable.remove(at: place)
        do {
            let (bytes, rest): ([UInt8], [ShardExport]) = try await withCheckedThrowingContinuation { continuation in
                queue.async {
                    var export = export
                    let result = Result<([UInt8], [ShardExport]), any Error> {
                        let record = try export.next()
                        if case .end = record { return (record.sealed(), []) }
                        return (record.sealed(), [export])
                    }
                    continuation.resume(with: result)
                }
            }
            backup.readable += rest
            return bytes
        } catch {
            throw .failed("shard \(shard.rawValue) cannot be read: \(error)")
        }
    }

    private func onReplicas<Value: Sendable>(_ work: @escaping @Sendable (HostedReplica, Instant) -> Value?) async
        -> [Value]
    {
        var values: [Value] = []
        for loop in context.loops {
            let found = loop.loop.submit {
                loop.hosted.compactMap { hosted -> Value? in
                    guard let hosted else { return nil }
                    defer { loop.markDirty(hosted) }
                    return work(hosted, loop.leaseTime())
                }
            }
            values += (try? await found.get()) ?? []
        }
        return values
    }
}
