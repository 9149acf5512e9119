// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Decides for how long a full store counts on the keys' move to other nodes. One that is stuck makes no room.
struct SpreadWatch: Sendable {
    private static let patience = Interval.milliseconds(10_000)
    /// The slowest move that counts as progress.
    private static let bytesPerMillisecond = 2 << 10

    private(set) var isWorthWaitingFor = false
    /// The number of slots that were left when the store began to need the move or a slot last arrived, and that time.
    private var progress: (slotsLeft: Int, at: Instant)?

    /// - Parameter slotsLeft: It is nil unless a move would make room.
    mutating func note(slotsLeft: Int?, isNeeded: Bool, slotBytes: Int, now: Instant) {
        if let slotsLeft, isNeeded {
            if progress?.slotsLeft != slotsLeft { progress = (slotsLeft, now) }
        } else {
            progress = nil
        }
        let patience = Self.patience + .milliseconds(UInt64(slotBytes / Self.bytesPerMillisecond))
        isWorthWaitingFor = slotsLeft != nil && now.since(progress?.at ?? now) < patience
    }
}
