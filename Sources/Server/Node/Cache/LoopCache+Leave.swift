// SPDX-License-Identifier: Apache-2.0
import CacheCore
import NIOCore
import PlacementCore
import Primitives
import Replica
import Synchronization

/// The end of a node in good order: it lets go of every line and gives its lease back, so that nobody who writes what
/// it had copies of waits for the lease to run out.
extension NodeContext {
    /// After the front ends have ended, as the cache answers nothing from here on. - Parameter limit: the time for the
    /// system shard's leader to answer, who may be ending too.
    func leaveCache(within limit: Interval) async {
        guard map.nodes.count > 1, let first = loops.first,
            let member = try? await first.loop.submit({ first.cache?.retire() }).get()
        else { return }
        // Every loop has heard of it, and answers nobody as a home any more.
        for loop in loops.dropFirst() { try? await loop.loop.submit {}.get() }
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            first.loop.execute {
                first.submit(.cache(.leave(member)), to: .system, timeout: limit) { _ in continuation.resume() }
            }
        }
    }
}

extension LoopCache {
    /// Ends the node's lease for good.
    /// - Returns: whose lease it was; nil: there was none.
    fileprivate func retire() -> CacheMember? {
        let now = loop.leaseTime()
        // Without a lease the keeper must end too: it would get one later, and that would keep the node in the map.
        let member = keeper?.own(now: now)
        endHits()
        keeper?.giveUp()
        announceLease(now)
        keeper = nil
        return member
    }
}
