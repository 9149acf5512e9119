// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclinePrimitives
import SynclineStorage

/// One loop's writes of the mode `local`, which are in the owner's line already and wait for the node's disk.
///
/// Each is answered once. It is confirmed only when the journal has it or, if the disk is full, the log. Otherwise its
/// outcome is unknown, at its deadline at the latest.
final class LoopJournal {
    /// A write that the disk had no room for. The log will have it shortly, as all that stands in lines alone.
    private struct Unjournalled {
        var version: CacheVersion
        var token: UInt64
        var result: CacheCallResult
    }

    private unowned let loop: ShardLoop
    private let cache: NodeCache
    private let clock: NodeClock
    /// Writes that wait for this node's disk, and until when.
    private var unanswered: [UInt64: Instant] = [:]
    /// Those of them that wait for the log, since the disk has no room.
    private var unjournalled: [CacheKey: [Unjournalled]] = [:]

    init(loop: ShardLoop) {
        self.loop = loop
        cache = loop.context.cache
        clock = loop.clock
    }

    func write(_ writes: [JournalledWrite], of stripe: CacheStripe) {
        for write in writes { unanswered[write.token] = write.deadline }
        cache.journal.write(writes, of: stripe, for: loop)
        #if PLANTED_BUGS
            if loop.context.configuration.plantedBug == .answeredBeforeJournal {
                for write in writes { answer(write.token, write.result) }
            }
        #endif
    }

    /// - Parameter segment: of the journal; nil: its disk is full.
    func journalled(_ writes: [JournalledWrite], of stripe: CacheStripe, in segment: UInt64?) {
        for write in writes {
            let isOwed = stripe.requestor.withLock { $0.owes(write.key, write.data.version) }
            if let segment {
                cache.journal.note(write, in: segment, isOwed: isOwed)
                answer(write.token, write.result)
            } else if isOwed {
                unjournalled[write.key, default: []].append(
                    Unjournalled(version: write.data.version, token: write.token, result: write.result)
                )
            } else {
                let reason = "the disk is full, and the value left this node's line before the write was confirmed"
                answer(write.token, .failed(.unknown(reason: reason)))
            }
        }
        guard segment == nil else { return }
        cache.journal.wasFull()
        loop.cache.step(stripe) { $0.flush(now: clock.now(), olderThan: .zero, into: &$1) }
    }

    func settle(_ settled: [(key: CacheKey, version: CacheVersion, isStored: Bool)]) {
        for (key, version, isStored) in settled {
            cache.journal.settle(key, upTo: version, isStored: isStored)
            guard !unjournalled.isEmpty, let waiting = unjournalled.removeValue(forKey: key) else { continue }
            let left = waiting.filter { $0.version > version }
            if !left.isEmpty { unjournalled[key] = left }
            for write in waiting where write.version <= version {
                let reason = "the disk is full, and somebody else has written the key meanwhile"
                answer(write.token, isStored ? write.result : .failed(.unknown(reason: reason)))
            }
        }
    }

    private func answer(_ token: UInt64, _ result: CacheCallResult) {
        guard unanswered.removeValue(forKey: token) != nil else { return }
        loop.cache.resumeCaller(token, result)
    }

    /// Due on each tick of the loop.
    func tick(_ now: Instant) {
        if !unanswered.isEmpty {
            let reason = "the node's disk did not confirm the write in time"
            for token in unanswered.filter({ $0.value <= now }).keys.sorted() {
                answer(token, .failed(.unknown(reason: reason)))
            }
        }
        if cache.journal.wantsFlush { loop.cache.flushOwnStripes() }
        if loop.index == 0 { cache.journal.removeUnneeded() }
    }
}
