// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Decides when a node whose links seem worse than a peer's gives up its shards.
///
/// A bad link stays bad when the shards have gone. If the difference vanishes with them, it came from their work and
/// has moved along. Such a handover did not help, so the next one has to wait.
struct HandoverPace: Sendable {
    /// The time for which the difference must be gone, since a peer's single slow round trip hides it for a moment.
    private static let calm = Interval.milliseconds(3_000)
    /// A handover has helped if the difference lasts this long.
    private static let proof = Interval.milliseconds(20_000)
    private static let shortestPause = Interval.milliseconds(10_000)
    private static let longestPause = Interval.milliseconds(300_000)

    private var handover: (began: Instant, lastWanted: Instant)?
    private var pause = Interval.zero
    private var pausedUntil = Instant.zero

    /// Returns whether the node leaves its shards to the others now.
    mutating func handsOver(isWanted: Bool, now: Instant) -> Bool {
        if isWanted, now >= pausedUntil {
            if handover == nil, now.since(pausedUntil) > pause { pause = .zero }
            handover = (handover?.began ?? now, now)
        }
        guard let (began, lastWanted) = handover else { return false }
        guard now.since(lastWanted) >= Self.calm else { return true }
        let hasHelped = lastWanted.since(began) >= Self.proof
        pause = hasHelped ? .zero : min(max(pause * 2, Self.shortestPause), Self.longestPause)
        pausedUntil = now + pause
        handover = nil
        return false
    }
}
