// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives

/// Runs a `Journal` on a thread of its own with group commit: everything handed over while one sync runs goes into the
/// next.
///
/// On a full disk what was handed over is refused, as that: its writer has another way. A failed write or sync is
/// reported for everything outstanding, and for whatever comes after.
package final class JournalThread: Sendable {
    /// What the thread calls with the number of the newest batch concerned, and the segment of it and of those that
    /// were not reported yet.
    package typealias Completion = @Sendable (_ batch: UInt64, _ segment: Result<UInt64, StorageError>) -> Void

    /// What the thread calls to say whether the segment is gone, or what kept it.
    package typealias Removed = @Sendable (_ segment: UInt64, _ isGone: Result<Bool, StorageError>) -> Void

    private struct Removal: Sendable {
        var segment: UInt64
        var records: Int
    }

    private struct Mailbox: Sendable {
        var batches = BatchQueue<[UInt8]>()
        var removals: [Removal] = []
        var isStopping = false
        /// Whether the queue has been given work that it has not done yet.
        var isQueued = false

        mutating func takeWork() -> Work? {
            // First, since under steady writes there is always a batch.
            guard removals.isEmpty else { return .removals(exchange(&removals, with: [])) }
            return batches.isEmpty ? nil : .group(batches.takeGroup(limit: JournalThread.maxGroupBytes))
        }
    }

    private enum Work: Sendable {
        case group([BatchQueue<[UInt8]>.Batch])
        case removals([Removal])
    }

    /// The most bytes that one sync covers, so that no answer waits for all the others.
    private static let maxGroupBytes = 4 << 20

    private let journal: Mutex<Journal>
    private let mailbox = Monitor(Mailbox())
    private let thread = WorkerThread()
    private let queue: (any WorkQueue)?
    private let completion: Completion
    private let onRemoval: Removed
    private let size: Atomic<Int>

    /// - Parameter queue: What does the work in place of a thread, if anything.
    package init(
        _ journal: sending Journal,
        queue: (any WorkQueue)? = nil,
        onRemoval: @escaping Removed = { _, _ in },
        completion: @escaping Completion
    ) {
        size = Atomic(journal.bytes)
        self.journal = Mutex(journal)
        self.completion = completion
        self.onRemoval = onRemoval
        self.queue = queue
        if queue == nil { thread.start { [self] in while let work = next() { perform(work) } } }
    }

    /// Hands over records that belong together and returns their number; numbers rise by one. From any thread.
    @discardableResult
    package func submit(_ bodies: [[UInt8]]) -> UInt64 {
        let bytes = bodies.reduce(0) { $0 + $1.count }
        defer { queueNextWork() }
        return mailbox.update { $0.batches.append(bodies, bytes: bytes) }
    }

    /// Has the segment removed, unless it has other records than the caller knows of.
    package func remove(_ segment: UInt64, records: Int) {
        mailbox.update { $0.removals.append(Removal(segment: segment, records: records)) }
        queueNextWork()
    }

    /// Bytes handed over and not yet written.
    package var queuedBytes: Int { mailbox.read { $0.batches.bytes } }

    /// Bytes of all files.
    package var bytes: Int { size.load(ordering: .relaxed) }

    /// Writes what was handed over, removes what is to be removed, and ends the thread.
    package func shutdown() {
        mailbox.update { $0.isStopping = true }
        thread.join()
    }

    private func queueNextWork() {
        guard let queue, let work = mailbox.exchange({ $0.isQueued ? nil : $0.takeWork() }) else { return }
        mailbox.exchange { $0.isQueued = true }
        queue.submit { [self] in
            perform(work)
            mailbox.exchange { $0.isQueued = false }
            queueNextWork()
        }
    }

    private func perform(_ work: Work) {
        switch work {
        case .group(let group):
            let result = change { journal throws(StorageError) in try journal.append(group.flatMap(\.items)) }
            mailbox.update { $0.batches.finished(group) }
            if let last = group.last { completion(last.number, result) }
        case .removals(let removals):
            for removal in removals {
                let result = change { journal throws(StorageError) in
                    try journal.remove(removal.segment, records: removal.records)
                }
                onRemoval(removal.segment, result)
            }
        }
    }

    private func change<Value: Sendable>(_ body: @Sendable (Journal) throws(StorageError) -> Value) -> Result<
        Value, StorageError
    > {
        journal.withLock { journal in
            defer { size.store(journal.bytes, ordering: .relaxed) }
            do throws(StorageError) { return .success(try body(journal)) } catch { return .failure(error) }
        }
    }

    /// Waits for work. Returns nil when there is none and none will come.
    private func next() -> Work? {
        let taken: Work?? = mailbox.wait { mailbox in
            if let work = mailbox.takeWork() { return work }
            return mailbox.isStopping ? .some(nil) : nil
        }
        return taken ?? nil
    }

}
