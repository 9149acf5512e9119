// SPDX-License-Identifier: Apache-2.0
import SynclineRaftCore
import SynclineReplica

extension ShardLoop {
    /// The bytes that a node has on their way to a peer that catches up. They are far below what a link holds, because
    /// what it drops is sent again.
    private static let catchUpBytes = 8 << 20
    private static let leastCatchUpBytes = 16 << 10

    /// The window of a shard that has just begun to feed a follower, as all others may do at the same moment.
    var firstCatchUpWindow: Int { max(Self.leastCatchUpBytes, Self.catchUpBytes / hosted.count) }

    /// Divides this loop's part of the window among the shards that need it.
    func shareCatchUpWindow(among leaders: [HostedReplica]) {
        let feeding = leaders.filter { $0.replica.raft.hasLaggingFollower }
        for leader in leaders { leader.replica.limitCatchUp(toBytes: firstCatchUpWindow) }
        for leader in feeding {
            let share = Self.catchUpBytes / context.shardLoopCount / feeding.count
            leader.replica.limitCatchUp(toBytes: max(firstCatchUpWindow, share))
        }
    }
}
