// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore

/// What a replica remembers in order to decide when it writes the next snapshot.
struct SnapshotSchedule: Sendable {
    /// The size of a state, as far as it takes room on the disk.
    struct Holdings: Sendable {
        var messages: Int
        var bytes: Int
        var cacheBytes: Int
        var memoryBytes: Int
        /// About the most that the state takes in a snapshot.
        var encodedBytes: Int

        init(_ state: ShardState) {
            messages = state.queues.messageCount
            bytes = Int(clamping: state.queues.bodyBytes) + state.cache.store.bytes
            cacheBytes = state.cache.store.bytes
            memoryBytes = cacheBytes + state.queues.memoryBytes + state.locks.memoryBytes
            // A key has less overhead there than in memory, and the index of a backlog is not all in memory.
            encodedBytes =
                memoryBytes - state.cache.store.count * CacheEntry.overhead / 2 + messages * 16
                + max(0, state.cache.transactions.growth)
        }
    }

    /// The least second copy of values that is worth a snapshot.
    static let copyBytes = 512 << 10
    private static let sweptMessages = 100_000
    private static let lookInterval = Interval.milliseconds(250)
    private static let shortestPause = Interval.milliseconds(1_000)
    private static let longestPause = Interval.milliseconds(60_000)

    private(set) var isInProgress = false
    /// The bytes of the cache's entries that were applied since the last snapshot began.
    var cacheLogBytes = 0
    /// The last `ReplicaEffects.olderLeader`, so that each is reported once.
    var olderLeader: NodeID?
    private var stored: Holdings
    /// The holdings of the job that is being written, or that failed last.
    private var attempted: Holdings
    private var nextLook = Instant.zero
    private var pause = Interval.zero
    private var pauseEnd = Instant.zero
    /// The log's size when it was last compared, and the time of the next comparison.
    private var lastLog = (bytes: 0, next: Instant.zero)

    init(_ state: ShardState) {
        stored = Holdings(state)
        attempted = stored
    }

    /// The log that stays in memory behind a snapshot. Whoever misses more is sent the snapshot.
    var tailBytes: Int { max(64 << 10, max(stored.bytes, stored.memoryBytes) / 32) }

    /// Estimates the size of the next snapshot without its bodies. The last one shows what the count leaves out, such
    /// as the entries of streams that are compressed in memory.
    func nextStateBytes(of state: ShardState, last: Int) -> Int {
        let counted = Holdings(state).encodedBytes
        return counted + min(max(0, last - stored.encodedBytes), 4 * counted)
    }

    /// Whether so much of the last snapshot is gone that another one frees room worth its cost. A purge is one short
    /// entry, so the log's growth does not show that. On a full disk a smaller gain is worth it.
    mutating func hasShrunk(_ state: ShardState, minimumBytes: Int, isDiskFull: Bool, now: Instant) -> Bool {
        // Adding up the bytes takes a step for each queue.
        guard now >= nextLook else { return false }
        nextLook = now + Self.lookInterval
        let held = Holdings(state)
        if isDiskFull { return held.messages * 8 < stored.messages * 7 || held.bytes * 8 < stored.bytes * 7 }
        return (stored.messages > Self.sweptMessages && held.messages < stored.messages / 2)
            || (stored.bytes > minimumBytes && held.bytes < stored.bytes / 2)
            || (stored.memoryBytes > Self.copyBytes && held.memoryBytes < stored.memoryBytes / 4)
    }

    /// Whether the log in memory is a second copy of so much of the state that a snapshot should release it early:
    /// while the store grows, or when the log has all but stopped growing and so will not reach its limit soon.
    mutating func holdsCopy(of store: Int, stateBytes: Int, logBytes: Int, now: Instant) -> Bool {
        let worth = max(Self.copyBytes, max(store, stateBytes) / 8)
        guard logBytes > worth else { return false }
        if store - stored.cacheBytes > 2 * worth { return true }
        guard now >= lastLog.next else { return false }
        // A large store takes long to write, so it is looked at less often.
        defer { lastLog = (logBytes, now + .milliseconds(5_000 + UInt64(store >> 12))) }
        // Messages that are consumed before the next snapshot need never be written, so other shards are more patient.
        return logBytes - lastLog.bytes < logBytes / (store > Self.copyBytes ? 8 : 64)
    }

    /// What a full disk had no room for is tried again at once when most of the messages are gone.
    func mayBegin(_ state: ShardState, now: Instant) -> Bool {
        !isInProgress && (now >= pauseEnd || state.queues.messageCount < attempted.messages / 2)
    }

    mutating func began(_ state: ShardState) {
        isInProgress = true
        attempted = Holdings(state)
        cacheLogBytes = 0
    }

    mutating func dropped() {
        isInProgress = false
        pauseEnd = .zero
    }

    mutating func succeeded() {
        (isInProgress, stored, pause, pauseEnd) = (false, attempted, .zero, .zero); lastLog.bytes = 0
    }

    /// Encoding the whole state again at once would only heat the machine.
    mutating func failed(_ now: Instant) {
        isInProgress = false
        pause = pause == .zero ? Self.shortestPause : min(pause * 2, Self.longestPause)
        pauseEnd = now + pause
    }

    mutating func installed(_ state: ShardState) { stored = Holdings(state) }
}
