// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The write sets on their way into the log, which share one entry for each turn.
///
/// Each builds on those before it, so they enter the log in their order and none is dropped. What the log refuses is
/// offered again, and nothing new runs meanwhile. Only the end of the epoch discards them.
struct GroupCommit: Sendable {
    private struct Waiting {
        let set: WriteSet
        let request: UInt64
        let bytes: Int
    }

    private var waiting: [Waiting] = []
    /// The requests of the write sets that are in the log and not applied, in their order.
    private var logged: ArraySlice<UInt64> = []
    /// Whether the log has refused the first that wait.
    private(set) var isRefused = false
    /// That of the term's latest write set.
    private var lastVersion = CacheVersion.zero

    var hasWaiting: Bool { !waiting.isEmpty }

    /// Returns the version of the next write set. The entry that takes it cannot come earlier than its index says.
    func nextVersion(from index: UInt64) -> CacheVersion {
        max(CacheVersion(index: index), CacheVersion(index: lastVersion.index, minor: lastVersion.minor + 1))
    }

    mutating func endEpoch() {
        waiting = []
        logged = []
        isRefused = false
    }

    mutating func append(_ set: consuming WriteSet, of request: UInt64, bytes: Int) {
        lastVersion = max(lastVersion, set.version)
        waiting.append(Waiting(set: set, request: request, bytes: bytes))
    }

    /// The write sets of the next entry.
    var nextEntry: [WriteSet] {
        var sets: [WriteSet] = []
        sets.reserveCapacity(min(waiting.count, CacheCommand.maxBatch))
        var bytes = 0
        for one in waiting {
            guard bytes < CacheCommand.maxBatchBytes, sets.count < CacheCommand.maxBatch else { break }
            sets.append(one.set)
            bytes += one.bytes
        }
        return sets
    }

    mutating func noteRefusal() { isRefused = true }

    /// Returns the requests whose write sets the log has taken.
    mutating func noteLogged(count: Int) -> ArraySlice<UInt64> {
        isRefused = false
        for one in waiting.prefix(count) { logged.append(one.request) }
        waiting.removeFirst(count)
        return logged.suffix(count)
    }

    /// Returns the requests whose write sets have been applied.
    mutating func noteApplied(count: Int) -> ArraySlice<UInt64> {
        defer { logged.removeFirst(count) }
        return logged.prefix(count)
    }
}
