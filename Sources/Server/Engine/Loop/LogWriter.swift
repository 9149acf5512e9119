// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives
import SynclineRaftCore
import SynclineStorage
import SynclineTelemetry

/// The node's one log, as its loops see it: batches go in, each loop is told when its own are durable.
///
/// A batch is synced by the loop itself, or by the log's thread while the loop goes on; `SyncPlan` says which.
final class LogWriter: Sendable {
    let board: LogStatusBoard
    private let metrics: WriteAheadLogMetrics
    private let onFailure: @Sendable (StorageError) -> Void
    private let hasOneLoop: Bool
    private let thread: LogWriterThread
    /// Batches with the thread: whose has which of its numbers.
    private let outstanding = Outstanding<(batch: UInt64, records: Int, loop: ShardLoop)>()

    /// - Parameter hasOneLoop: several share the log's syncs, which only its thread can do for them.
    init(
        log: sending WriteAheadLog,
        queue: (any TimedWorkQueue)?,
        hasOneLoop: Bool,
        metrics: WriteAheadLogMetrics,
        onFailure: @escaping @Sendable (StorageError) -> Void
    ) {
        board = log.board
        self.metrics = metrics
        self.onFailure = onFailure
        self.hasOneLoop = hasOneLoop
        thread = LogWriterThread(log, queue: queue) { [outstanding] number, result in
            switch result {
            case .failure(.short), .failure(.closed): return  // Only while stopping: what is left was never confirmed.
            case .failure(let error): onFailure(error)
            case .success:
                for (batch, records, loop) in outstanding.take(through: number) {
                    metrics.queued.add(-records)
                    loop.post(.durable(batch: batch))
                }
            }
        }
    }

    /// Writes the batch and tells the loop when it is durable: before this returns, or later by its mailbox.
    func write(_ operations: [ShardPersist], batch: UInt64, for loop: ShardLoop) {
        let records = operations.reduce(0) { $0 + $1.operations.count }
        metrics.records.increment(by: records)
        if hasOneLoop, board.lastSyncNanoseconds < SyncPlan.loopNanoseconds, SyncPlan.isSmall(operations) {
            switch thread.writeHere(operations) {
            case .success: return loop.batchIsDurable(batch)
            case .failure(let error): return onFailure(error)
            case nil: break
            }
        }
        metrics.queued.add(records)
        outstanding.add((batch, records, loop)) { thread.submit(operations) }
    }

    /// Whether the last sync was so short that waiting for one costs less than working round it.
    var isFast: Bool { board.lastSyncNanoseconds < SyncPlan.slowNanoseconds }

    func abandon(segment number: UInt64) { thread.abandon(segment: number) }

    func forgetWaiters() { _ = outstanding.take(through: .max - 1) }

    /// Writes what is left and closes the log. Nothing may be written afterwards.
    func close() { thread.shutdown() }
}

/// Where a batch is synced.
///
/// On the loop nothing is woken and nothing handed over, but the loop pauses: right for the few small entries of a
/// quiet cluster, whose next step waits for this sync anyway. With more of them there is other work to do meanwhile,
/// and heartbeats and cached reads must not wait for large ones or for a slow disk.
enum SyncPlan {
    static let maxEntries = 4
    static let maxBytes = 64 << 10
    /// The longest sync that the loop makes itself, and that for which a turn waits to gather a larger batch.
    static let loopNanoseconds: UInt64 = 500_000
    static let slowNanoseconds: UInt64 = 2_000_000

    static func isSmall(_ operations: [ShardPersist]) -> Bool {
        var (entries, bytes) = (0, 0)
        for write in operations {
            for operation in write.operations {
                switch operation {
                case .entries(let added):
                    entries += added.count
                    bytes += added.reduce(0) { $0 + $1.cost }
                case .hardState: entries += 1
                case .snapshot, .reset, .replica: return false
                }
                if entries > maxEntries || bytes > maxBytes { return false }
            }
        }
        return true
    }
}

/// Remembers who waits for each number that a writer's thread has given out.
final class Outstanding<Item: Sendable>: Sendable {
    private let items = Mutex(OrderedMap<UInt64, Item>())

    /// `submit` runs under the lock, so the number is in the list before the thread can report it.
    func add(_ item: Item, submit: () -> UInt64) { items.withLock { list in list[submit()] = item } }

    func take(through number: UInt64) -> [Item] {
        items.withLock { list in
            defer { list.removePrefix(below: number + 1) }
            return list.prefix { $0.key <= number }.map(\.value)
        }
    }
}
