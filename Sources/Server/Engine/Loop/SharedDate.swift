// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// Gives all loops of a node the same `NodeDate`.
package final class SharedDate: Sendable {
    private let clock: NodeClock
    private let date = Mutex(NodeDate())

    init(_ clock: NodeClock) { self.clock = clock }

    /// Since 1970.
    package var microseconds: Int64 {
        let reading = clock.reading()
        let correction = date.withLock { $0.correction(of: reading.wall / 1_000_000, at: reading.now) }
        return Int64(reading.wall / 1_000) &+ correction &* 1_000
    }

    package var isAgreed: Bool { date.withLock { $0.isAgreed } }

    func note(agreed: UInt64, at now: Instant) { date.withLock { $0.note(agreed: agreed, at: now) } }
}
