// SPDX-License-Identifier: Apache-2.0
import Primitives

/// Spreads the bytes that a node sends to learners over time. A repair waits only for other repairs.
struct MovePacer: Sendable {
    private var repairsEnd = Instant.zero
    private var allEnd = Instant.zero

    /// Books the bytes, and returns how long they have to wait.
    mutating func delay(for bytes: Int, perSecond rate: UInt64, isRepair: Bool, now: Instant) -> Interval {
        let length = Interval(nanoseconds: UInt64(bytes) * 1_000_000_000 / rate)
        let start = max(now, isRepair ? repairsEnd : allEnd)
        if isRepair { repairsEnd = start + length }
        allEnd = max(now, allEnd) + length
        return start.since(now)
    }
}
