// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Remembers when a node's clients could last be served, so that it can tell whether it is ready.
package struct ServiceWatch: Sendable {
    /// The time for which a request waits. A shorter gap fails none, and must not empty a load balancer's pool.
    private let patience: Interval
    private var servedUntil: [Instant]
    private var leasedUntil = Instant.zero

    package init(shards: Int, patience: Interval) {
        // Signs come only a few times a second.
        self.patience = max(patience, .milliseconds(1_000))
        servedUntil = Array(repeating: .zero, count: shards)
    }

    package mutating func note(served: [ShardID], hasLease: Bool, now: Instant) {
        for shard in served where Int(shard.rawValue) < servedUntil.count {
            servedUntil[Int(shard.rawValue)] = now + patience
        }
        if hasLease { leasedUntil = now + patience }
    }

    package func isServed(_ shard: ShardID, now: Instant) -> Bool { now < servedUntil[Int(shard.rawValue)] }

    package func hasLease(now: Instant) -> Bool { now < leasedUntil }
}
