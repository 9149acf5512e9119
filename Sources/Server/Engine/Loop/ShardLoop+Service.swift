// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineReplica

/// What each loop reports to the node's `Vitals`.
extension ShardLoop {
    /// A transfer stops its shard for about four syncs. Above this time for each, an even spread is not worth that.
    private static let slowSync = Interval.milliseconds(400)

    func watchService(of leaders: [HostedReplica], _ now: Instant) {
        if let oldest = inFlight.first?.value.began, now.since(oldest) > Self.slowSync {
            for leader in leaders { leader.replica.postponeHandover() }
        }
        context.vitals.note(
            loop: index,
            serves: leaders.filter { $0.replica.checkService(now: now) }.map(\.shard),
            now: now
        )
    }

    func reportProgress(_ now: Instant) {
        // A write that waits for room is no sign of a broken disk, and a restart would not help it.
        let oldest = shortage == .space ? nil : inFlight.first?.value.began
        context.vitals.note(loop: index, doneUpTo: min(now, oldest ?? now), now: now)
    }
}
