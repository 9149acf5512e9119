// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineStorage

/// Notices that the machine paused and the node's clock with it: a host that pauses a virtual machine, or restores it
/// from its memory, stops the clock that leases are counted by, and sets the wall clock right afterwards. A wall clock
/// that is set forward by hand looks the same.
package struct PauseWatch: Sendable {
    /// A wall clock that is being adjusted gains less than this between two looks, and so does a thread that is
    /// interrupted between reading the one clock and the other.
    package static let bound: Int64 = 100_000_000

    /// How far the wall clock was ahead of the node's at the last look.
    private var lead: Int64

    package init(_ clocks: () -> NodeClock.Reading) { lead = clocks().lead }

    /// - Returns: the node's time, and whether the machine has paused since the last look.
    package mutating func look(_ clocks: () -> NodeClock.Reading) -> (now: Instant, paused: Bool) {
        var reading = clocks()
        // The thread may have been held up between the two clocks: once more, to be sure.
        if reading.lead &- lead >= Self.bound { reading = clocks() }
        defer { lead = reading.lead }
        return (reading.now, reading.lead &- lead >= Self.bound)
    }
}
