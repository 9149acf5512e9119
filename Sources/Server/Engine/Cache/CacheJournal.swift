// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclineCacheCore
import SynclinePrimitives
import SynclineStorage
import SynclineTelemetry

/// Keeps on disk what this node has acknowledged in mode `local` and the log may lack. Writes of all loops share its
/// syncs; each loop is told when its own are on disk.
final class CacheJournal: Sendable {
    /// The size of the files above which writes go through the log until some are removed: the homes cannot be reached,
    /// or take less than is written.
    private static let maxBytes = 32 << 20
    private static let maxQueuedBytes = 8 << 20
    /// The time after which a full disk is tried again.
    private static let patience = Interval.milliseconds(1_000)

    private let ledger: Shared<JournalLedger>
    private let counts: Shared<CacheStatistics.Journal>
    private let outstanding = Outstanding<(writes: [JournalledWrite], stripe: CacheStripe, loop: ShardLoop)>()
    private let thread: JournalThread
    private let clock: NodeClock
    /// No write is taken before this time.
    private let opensAt = Atomic<UInt64>(0)

    /// - Parameter onFailure: a write or sync failed: what is on disk is unknown, and the process ends.
    static func open(
        _ environment: NodeEnvironment,
        segmentBytes: Int,
        onFailure: @escaping @Sendable (StorageError) -> Void
    ) throws(StorageError) -> (journal: CacheJournal, replay: JournalReplay) {
        let counts = Shared(CacheStatistics.Journal())
        let directory = environment.directory
        let logger = environment.log
        let metrics = environment.metrics.cache
        let readClocks: @Sendable () -> JournalClock = {
            [clock = directory.clock, boot = environment.process.bootID()] in
            JournalClock(boot: boot, uptime: clock.now().milliseconds, wall: clock.unixMilliseconds)
        }
        var settings = JournalSettings { JournalRecord.clock(readClocks()).encoded() }
        settings.segmentBytes = segmentBytes
        settings.onSync = { nanoseconds, bytes in
            metrics.journalSyncTime.observe(nanoseconds)
            counts.withLock {
                $0.syncs += 1
                $0.writtenBytes += UInt64(bytes)
            }
        }
        let (journal, recovery) = try Journal.open(directory, settings: settings)
        recovery.tornTail?.report(in: "journal", to: logger)
        var replay = JournalReplay(now: readClocks())
        var ledger = JournalLedger()
        for segment in recovery.segments {
            ledger.adopt(segment.number, records: segment.count)
            for body in segment.bodies {
                do throws(DecodingError) {
                    try replay.read(body, segment: segment.number)
                } catch {
                    let detail = "segment \(segment.number) has a record that is unknown: \(error)"
                    throw .newerFormat(path: directory.path + "/journal", detail: detail)
                }
            }
        }
        for key in replay.keys {
            if let found = replay[key] { ledger.adopt(key, found.data.version, in: found.segment) }
        }
        if !replay.keys.isEmpty {
            logger.notice(
                "the node restores the values that it alone had acknowledged, unless they were overwritten",
                metadata: ["keys": "\(replay.keys.count)"]
            )
        }
        return (CacheJournal(journal, ledger, counts, environment, onFailure), replay)
    }

    private init(
        _ journal: sending Journal,
        _ ledger: JournalLedger,
        _ counts: Shared<CacheStatistics.Journal>,
        _ environment: NodeEnvironment,
        _ onFailure: @escaping @Sendable (StorageError) -> Void
    ) {
        self.counts = counts
        clock = environment.directory.clock
        let logger = environment.log
        let shared = Shared(ledger)
        self.ledger = shared
        thread = JournalThread(
            journal,
            queue: environment.workers.journal,
            onRemoval: { segment, result in
                switch result {
                case .success(true): shared.withLock { $0.removed(segment) }
                case .success(false): shared.withLock { $0.kept(segment) }
                case .failure(let error):
                    logger.warning("a file of the journal could not be removed", metadata: ["error": "\(error)"])
                }
            },
            completion: { [outstanding] number, result in
                let segment: UInt64?
                switch result {
                case .success(let written): segment = written
                case .failure(.short): segment = nil
                case .failure(let error): return onFailure(error)
                }
                for (writes, stripe, loop) in outstanding.take(through: number) {
                    loop.post(.perform { $0.cache.journal.journalled(writes, of: stripe, in: segment) })
                }
            }
        )
    }

    // MARK: Writing

    /// Whether the journal takes writes. While it does not, they go through the log.
    var isTaking: Bool {
        thread.bytes < Self.maxBytes && thread.queuedBytes < Self.maxQueuedBytes
            && clock.now().nanoseconds >= opensAt.load(ordering: .relaxed)
    }

    /// The loop is told by `LoopJournal.journalled`.
    func write(_ writes: [JournalledWrite], of stripe: CacheStripe, for loop: ShardLoop) {
        let now = clock.now().milliseconds
        let bodies = writes.map { write in
            JournalRecord.write(
                write.key,
                value: write.data.value,
                write.data.version,
                expiresAt: write.data.remaining.map { now &+ $0 }
            ).encoded()
        }
        outstanding.add((writes, stripe, loop)) { thread.submit(bodies) }
    }

    /// The writes are on disk. - Parameter isOwed: what only this node may have of a key.
    func note(_ write: JournalledWrite, in segment: UInt64, isOwed: Bool) {
        counts.withLock { $0.records += 1 }
        ledger.withLock {
            $0.note(write.key, write.data.version, in: segment, isOwed: isOwed, now: clock.now())
        }
    }

    func wasFull() {
        opensAt.store((clock.now() + Self.patience).nanoseconds, ordering: .relaxed)
    }

    // MARK: Releasing

    func settle(_ key: CacheKey, upTo version: CacheVersion, isStored: Bool) {
        guard ledger.withLock({ $0.settle(key, upTo: version) }) == .old else { return }
        counts.withLock { if isStored { $0.restored += 1 } else { $0.superseded += 1 } }
    }

    var wantsFlush: Bool { ledger.withLock { $0.wantsFlush } }

    /// One loop calls this on each tick.
    func removeUnneeded() { remove(ledger.withLock { $0.removable(now: clock.now()) }) }

    private func remove(_ removals: [JournalLedger.Removal]) {
        for removal in removals { thread.remove(removal.segment, records: removal.records) }
    }

    func forgetWaiters() { _ = outstanding.take(through: .max - 1) }

    /// Writes what is left and ends; nothing remains on disk of what the log has.
    func close() {
        remove(ledger.withLock { $0.removable(now: nil) })
        thread.shutdown()
    }

    var statistics: CacheStatistics.Journal {
        var sum = counts.withLock { $0 }
        sum.keys = UInt64(ledger.withLock { $0.keyCount })
        sum.bytes = UInt64(clamping: thread.bytes)
        return sum
    }
}
