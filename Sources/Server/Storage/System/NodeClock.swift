// SPDX-License-Identifier: Apache-2.0
import Glibc
package import SynclinePrimitives

/// The one clock of the data path: monotonic, and going on while the machine sleeps (CLOCK_BOOTTIME), so that a lease
/// cannot outlive a suspend. Wall-clock changes do not touch it. `PauseWatch` sees where it paused.
package struct NodeClock: Sendable {
    package static let system = NodeClock(simulated: nil)

    private let simulated: (@Sendable () -> Reading)?

    package init(simulated: (@Sendable () -> Reading)?) { self.simulated = simulated }

    package func now() -> Instant { simulated?().now ?? Instant(nanoseconds: Self.read(CLOCK_BOOTTIME)) }

    package var unixMilliseconds: UInt64 { (simulated?().wall ?? Self.read(CLOCK_REALTIME)) / 1_000_000 }

    /// Both clocks, the wall clock last.
    package struct Reading: Sendable {
        package var now: Instant
        package var wall: UInt64

        package init(now: Instant, wall: UInt64) {
            self.now = now
            self.wall = wall
        }

        package var lead: Int64 { Int64(bitPattern: wall &- now.nanoseconds) }
    }

    package func reading() -> Reading {
        simulated?() ?? Reading(now: Instant(nanoseconds: Self.read(CLOCK_BOOTTIME)), wall: Self.read(CLOCK_REALTIME))
    }

    private static func read(_ clock: clockid_t) -> UInt64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return UInt64(max(0, time.tv_sec)) * 1_000_000_000 + UInt64(time.tv_nsec)
    }
}
