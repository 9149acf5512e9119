// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

/// The return of popped members that no client gets.
extension LoopCache {
    /// A write may be repeated only while its shard would recognise it.
    private static let restorationTimeout = Interval.milliseconds(RequestTable.originLifetime / 2)
    private static let restorationPause = TimeAmount.milliseconds(200)

    func putBack(_ popped: PoppedMembers) { restore(popped.key, by: popped.restorations[...]) }

    private func restore(_ key: CacheKey, by writes: ArraySlice<CacheOperation>) {
        guard let first = writes.first, loop.isRunning else { return }
        write(key, first, CacheWriteOptions(timeout: Self.restorationTimeout)) { [self] result in
            switch result {
            case .failed(.busy), .failed(.unavailable):
                loop.loop.assumeIsolated().scheduleTask(in: Self.restorationPause) { self.restore(key, by: writes) }
            // A key that has another type by now has lost all its members anyway.
            case .answered: restore(key, by: writes.dropFirst())
            case .failed(let failure):
                loop.log.warning("popped members may not have been put back", metadata: ["reason": "\(failure)"])
            }
        }
    }
}
