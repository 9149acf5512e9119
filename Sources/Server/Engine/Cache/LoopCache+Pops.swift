// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclinePorts
package import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// The return of popped members that no client gets.
extension LoopCache {
    /// A write may be repeated only while its shard would recognise it.
    private static let restorationTimeout = Interval.milliseconds(RequestTable.originLifetime / 2)
    private static let restorationPause = TimeAmount.milliseconds(200)

    /// Answers `unknown` when the time is up, but goes on asking for the decision, which is then a second answer.
    func commitPops(
        _ pops: CacheTransaction,
        through hold: TransactionHold?,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheTransactionResult) -> Void
    ) {
        let timeout = options.timeout ?? loop.router.configuration.requestTimeout
        var followed = pops
        followed.hasPops = false
        // What fails before the decision is known to have done nothing, and has to say so before the timer does.
        followed.patience = pops.patience ?? timeout / 2
        let timer = loop.loop.assumeIsolated().scheduleTask(in: .nanoseconds(Int64(clamping: timeout.nanoseconds))) {
            completion(.failed(.unknown(reason: "the shards did not answer in time")))
        }
        cache.committingPops.add(1, ordering: .relaxed)
        commit(followed, through: hold, CacheWriteOptions(timeout: Self.restorationTimeout)) { [cache] result in
            timer.cancel()
            completion(result)
            cache.committingPops.subtract(1, ordering: .relaxed)
        }
    }

    func putBack(_ popped: PoppedMembers) {
        cache.restorations.add(1, ordering: .relaxed)
        restore(popped.key, by: popped.restorations[...])
    }

    private func restore(_ key: CacheKey, by writes: ArraySlice<CacheOperation>) {
        guard let first = writes.first, loop.isRunning else {
            cache.restorations.subtract(1, ordering: .relaxed)
            return
        }
        write(key, first, CacheWriteOptions(timeout: Self.restorationTimeout)) { [self] result in
            switch result {
            case .failed(.busy), .failed(.unavailable):
                loop.loop.assumeIsolated().scheduleTask(in: Self.restorationPause) { self.restore(key, by: writes) }
            // A key that has another type by now has lost all its members anyway.
            case .answered: restore(key, by: writes.dropFirst())
            case .failed(let failure):
                loop.log.warning("popped members may not have been put back", metadata: ["reason": "\(failure)"])
                restore(key, by: [])
            }
        }
    }
}

extension NodeContext {
    package var hasOpenPops: Bool {
        cache.committingPops.load(ordering: .relaxed) > 0
            || cache.stripes.contains { $0.requestor.withLock { $0.hasOpenPops } }
    }

    package var isPuttingBack: Bool { cache.restorations.load(ordering: .relaxed) > 0 }

    /// Waits until what the closed connections have popped is back, and returns whether it is.
    package func settlePops(within limit: Interval) async -> Bool {
        let deadline = clock.now() + limit
        while clock.now() < deadline {
            if !hasOpenPops {
                // An answer may still be between the loop of its shard and that of its connection.
                for loop in loops + loops {
                    await withCheckedContinuation { passed in loop.post(.perform { _ in passed.resume() }) }
                }
                if !isPuttingBack { return true }
            }
            try? await Task.sleep(for: .milliseconds(10))
        }
        return false
    }
}
