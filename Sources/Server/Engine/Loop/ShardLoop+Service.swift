// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineReplica

/// What each loop reports to the node's `Vitals`.
extension ShardLoop {
    /// A transfer stops its shard for about four syncs. Above this time for each, an even spread is not worth that.
    private static let slowSync = Interval.milliseconds(400)
    /// The time that a commit may take on healthy but distant machines.
    private static let slowCommit = Interval.milliseconds(1_000)

    func watchService(of leaders: [HostedReplica], _ now: Instant) {
        if let oldest = inFlight.first?.value.began, now.since(oldest) > Self.slowSync {
            for leader in leaders { leader.replica.postponeHandover() }
        }
        reportSlowCommits(of: leaders, now)
        context.vitals.note(
            loop: index,
            serves: leaders.filter { $0.replica.checkService(now: now) }.map(\.shard),
            now: now
        )
    }

    /// A leader whose links are too narrow for its entries shows in nothing else, since heartbeats overtake those.
    private func reportSlowCommits(of leaders: [HostedReplica], _ now: Instant) {
        #if PLANTED_BUGS
            if context.configuration.plantedBug == .slowCommitsIgnored { return }
        #endif
        if let oldest = leaders.compactMap({ $0.commits.oldest }).min(), !context.vitals.isLoaded {
            context.vitals.note(delay: now.since(oldest + Self.slowCommit))
        }
    }

    func reportProgress(_ now: Instant) {
        // A write that waits for room is no sign of a broken disk, and a restart would not help it.
        let oldest = shortage == .space ? nil : inFlight.first?.value.began
        context.vitals.note(loop: index, doneUpTo: min(now, oldest ?? now), now: now)
    }
}
