// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclinePrimitives
package import SynclineRaftCore

/// One shard wants these operations on disk.
package struct ShardPersist: Sendable {
    package var shard: ShardID
    package var operations: [PersistOperation]

    package init(shard: ShardID, operations: [PersistOperation]) {
        self.shard = shard
        self.operations = operations
    }
}

/// Runs a `WriteAheadLog` on a thread of its own with group commit: everything submitted while one sync runs goes
/// into the next.
///
/// While the thread has nothing to do, a caller may write a batch itself (`writeHere`): no thread is woken, which on
/// busy cores costs more than a fast disk's sync.
///
/// A full disk makes it wait, with `board` saying so, until there is room: nothing is dropped, nothing is
/// acknowledged. A failed write or sync is reported once for everything outstanding, and for whatever comes after.
package final class LogWriterThread: Sendable {
    /// What the writer's thread calls with the number of the newest batch concerned: it and all before it are durable,
    /// or will never be known to be.
    package typealias Completion = @Sendable (_ batch: UInt64, _ result: Result<Void, StorageError>) -> Void

    typealias Batch = BatchQueue<ShardPersist>.Batch

    struct Mailbox: Sendable {
        var batches = BatchQueue<ShardPersist>()
        /// A group is being written, by the thread or by a caller.
        var isWriting = false
        var isStopping = false
        /// The segment that the log is to abandon before the next group.
        var damagedSegment: UInt64?
        /// The first failure, which is the result of all later groups too.
        var failure: StorageError?

        var isIdle: Bool { batches.isEmpty && !isWriting && !isStopping }

        mutating func takeGroup(limit: Int) -> [Batch]? {
            guard !isWriting, !batches.isEmpty else { return nil }
            isWriting = true
            return batches.takeGroup(limit: limit)
        }
    }

    /// Batches of one group, at most, in bytes: one sync must not grow without bound, nor span three segments.
    private let maxGroupBytes: Int
    private let log: Mutex<WriteAheadLog>
    let mailbox = Monitor(Mailbox())
    private let thread = WorkerThread()
    private let queue: (any TimedWorkQueue)?
    private let completion: Completion
    package let board: LogStatusBoard

    private static let retryNanoseconds: UInt64 = 100_000_000

    /// - Parameter queue: What does the work in place of a thread, if anything.
    package init(_ log: sending WriteAheadLog, queue: (any TimedWorkQueue)? = nil, completion: @escaping Completion) {
        board = log.board
        maxGroupBytes = log.settings.segmentBytes / 4
        self.log = Mutex(log)
        self.completion = completion
        self.queue = queue
        if queue == nil { thread.start { [self] in run() } } else { keepRetrying() }
    }

    /// Hands over a batch and returns its number; numbers rise by one. From any thread.
    @discardableResult
    package func submit(_ writes: [ShardPersist]) -> UInt64 {
        let bytes = writes.reduce(0) { $0 + WriteAheadLog.estimate($1.operations) }
        defer { queueNextGroup() }
        return mailbox.update { $0.batches.append(writes, bytes: bytes) }
    }

    /// Writes and syncs on the calling thread, if that can be done at once; nil when it cannot: earlier batches are
    /// being written, the batch needs the next segment, or the disk has no room for it. Then `submit` it.
    ///
    /// - Returns: nothing once the batch is durable, or the failure that ended the log.
    package func writeHere(_ writes: [ShardPersist]) -> Result<Void, StorageError>? {
        let isMine = mailbox.exchange { mailbox in
            guard mailbox.isIdle else { return false }
            mailbox.isWriting = true
            return true
        }
        guard isMine else { return nil }
        let result = log.withLock { log -> Result<Void, StorageError>? in
            guard log.hasRoom(writes.reduce(0) { $0 + WriteAheadLog.estimate($1.operations) }) else { return nil }
            let result = Self.write(writes, to: log)
            if case .failure(.short) = result { return nil }
            return result
        }
        // The thread sleeps on, unless it was given something meanwhile.
        let isAwaited = mailbox.exchange { mailbox in
            mailbox.isWriting = false
            return !mailbox.isIdle
        }
        if isAwaited { mailbox.update { _ in } }
        return result
    }

    /// Has the log abandon a damaged segment. A full disk may prevent that, so call it until the segment is gone.
    package func abandon(segment number: UInt64) {
        mailbox.update { mailbox in
            mailbox.damagedSegment = number
            if mailbox.batches.isEmpty { _ = mailbox.batches.append([], bytes: 0) }
        }
        queueNextGroup()
    }

    /// Bytes handed over and not yet taken to disk. What bounds them is the caller: Raft's window of uncommitted
    /// bytes, or refusing work while this is high.
    package var queuedBytes: Int { mailbox.read { $0.batches.bytes } }

    /// Writes what was submitted, closes the log and ends the thread. On a full disk what is left is reported as such.
    package func shutdown() {
        mailbox.update { $0.isStopping = true }
        thread.join()
    }

    private func run() {
        ThreadSlice.shorten()
        while let group = awaitGroup() {
            while !write(group) { _ = mailbox.wait(atMost: Self.retryNanoseconds) { $0.isStopping ? true : nil } }
        }
        // Nothing can be done about a failure here that the batches' own results did not say.
        log.withLock { log in try? log.close() }
    }

    /// Returns nil when there are no batches and there will be none.
    private func awaitGroup() -> [Batch]? {
        let taken: [Batch]?? = mailbox.wait { [maxGroupBytes] mailbox in
            if let group = mailbox.takeGroup(limit: maxGroupBytes) { return group }
            return mailbox.isStopping && !mailbox.isWriting ? .some(nil) : nil
        }
        return taken ?? nil
    }

    private func queueNextGroup() {
        guard queue != nil, let group = mailbox.exchange({ $0.takeGroup(limit: maxGroupBytes) }) else { return }
        enqueue(group, after: .zero)
    }

    private func enqueue(_ group: [Batch], after delay: Interval) {
        queue?.submit(after: delay) { [self] in
            if write(group) { return queueNextGroup() }
            enqueue(group, after: Interval(nanoseconds: Self.retryNanoseconds))
        }
    }

    private func keepRetrying() {
        queue?.submit(after: Interval(nanoseconds: SegmentPreparer.inventoryNanoseconds)) { [self] in
            log.withLock { $0.preparer.retry() }
            keepRetrying()
        }
    }

    /// Writes the group and reports its result. Returns false if the disk has no room, and it is to be tried again.
    private func write(_ group: [Batch]) -> Bool {
        let before = mailbox.exchange {
            (damaged: $0.damagedSegment.take(), failure: $0.failure, isStopping: $0.isStopping)
        }
        let result = log.withLock { log -> Result<Void, StorageError> in
            if let failure = before.failure { return .failure(failure) }
            // A failure that ends the log is thrown again by the write below.
            if let damaged = before.damaged { try? log.abandon(segment: damaged) }
            do throws(StorageError) { try log.ensureRoom(group.reduce(0) { $0 + $1.bytes }) } catch {
                return .failure(error)
            }
            return Self.write(group.lazy.flatMap(\.items), to: log)
        }
        if case .failure(.short) = result, !before.isStopping { return false }
        mailbox.update { mailbox in
            mailbox.batches.finished(group)
            mailbox.isWriting = false
            if case .failure(let error) = result { mailbox.failure = error }
        }
        if let last = group.last { completion(last.number, result) }
        return true
    }

    private static func write(
        _ writes: some Sequence<ShardPersist>,
        to log: WriteAheadLog
    ) -> Result<Void, StorageError> {
        Result { () throws(StorageError) in
            for write in writes { try log.append(shard: write.shard, write.operations) }
            try log.sync()
        }
    }
}
