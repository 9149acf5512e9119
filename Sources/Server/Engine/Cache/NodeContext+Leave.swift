// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// The end of a node in good order: it releases every line and gives its lease back, so that nobody who writes what it
/// had copies of waits for the lease to run out.
extension NodeContext {
    /// After the front ends have ended, as the cache answers nothing from here on. - Parameter limit: the time for the
    /// system shard's leader to answer, who may be ending too.
    package func leaveCache(within limit: Interval) async {
        await endTransactions(within: limit)
        guard map.nodes.count > 1, let first = loops.first,
            let member = try? await first.loop.submit({ first.cache.lease.retire() }).get()
        else { return }
        // Every loop has heard of it, and answers nobody as a home any more.
        for loop in loops.dropFirst() { try? await loop.loop.submit {}.get() }
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            first.loop.execute {
                first.submit(.cache(.leave(member)), to: .system, timeout: limit) { _ in continuation.resume() }
            }
        }
    }

    /// Other nodes would otherwise wait for keys that this one's transactions hold, until the homes have freed them.
    private func endTransactions(within limit: Interval) async {
        let deadline = clock.now() + limit
        for loop in loops {
            while clock.now() < deadline,
                (try? await loop.loop.submit({ loop.cache.transactions.coordinator.isIdle }).get()) == false
            {
                try? await Task.sleep(for: .milliseconds(5))
            }
        }
    }
}
