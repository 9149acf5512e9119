// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
package import SynclinePrimitives

/// Tells a node the date: that of its own wall clock, unless the cluster has agreed on quite another one.
///
/// A transaction away from the leader judges the dates that clients name. A wrong clock would remove their keys.
package struct NodeDate: Sendable {
    /// A follower knows the cluster's date only roughly, so a wall clock within so many milliseconds is preferred.
    private static let tolerance: UInt64 = 1_000
    /// The shards' calendars differ by less, and the date should not jump between them.
    private static let smallestChange: UInt64 = 250

    /// The cluster's date at which the node's monotonic clock stood at zero.
    private var origin: Int64?

    package init() {}

    package var isAgreed: Bool { origin != nil }

    package mutating func note(agreed date: UInt64, at now: Instant) {
        let new = Int64(bitPattern: date &- now.milliseconds)
        if let origin, (new &- origin).magnitude < Self.smallestChange { return }
        origin = new
    }

    /// Returns the milliseconds that must be added to a wall clock which shows this date.
    package func correction(of date: UInt64, at now: Instant) -> Int64 {
        guard let origin else { return 0 }
        let error = origin &- Int64(bitPattern: date &- now.milliseconds)
        return error.magnitude > Self.tolerance ? error : 0
    }
}
