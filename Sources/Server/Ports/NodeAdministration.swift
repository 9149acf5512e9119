// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineReplica

/// The front ends may ask this of the node itself, from any thread.
package protocol NodeAdministration: ClusterAdministration {
    func backup(_ id: String, _ step: BackupStep) async throws(BackupRefusal) -> BackupProgress
    func status() async -> NodeStatus
    /// Makes real requests to every shard, which change no data.
    func probe() async -> [ShardProbe]
    /// How long an event loop or the disk has been paused. This does not wait for either.
    var stall: Interval { get }
    /// Hands the leadership of one shard (or of all that this node leads) to `target`, or to the best other node.
    /// Returns the shards for which a hand-over was begun.
    func transferLeadership(shard: ShardID?, to target: String?) async throws(AdministrationError) -> [ShardID]
}

/// The outcome of a node's trial of one shard.
package struct ShardProbe: Sendable {
    package static let timeout = Interval.milliseconds(5_000)

    package let shard: ShardID
    package let milliseconds: UInt64
    /// The reason why a request failed.
    package let error: String?

    package init(shard: ShardID, milliseconds: UInt64, error: String?) {
        self.shard = shard
        self.milliseconds = milliseconds
        self.error = error
    }
}

package enum AdministrationError: Error, Equatable, Sendable {
    case unknownNode(String)
    case unknownShard(ShardID)
    case notLeader(ShardID, leader: String?)
    /// The target keeps no replica of the shard, or of any that this node leads (nil), so it cannot lead it.
    case notReplica(ShardID?, target: String)
    /// The target is this node, which leads already.
    case leadsAlready(target: String)
    case drained(String)
    /// The node could not be asked, so nothing was done.
    case unreachable(String)
    /// The node was asked for a change and did not confirm it in time.
    case unconfirmed(String)
    /// The system shard gave this answer instead of changing the map.
    case notChanged(Response)
}
