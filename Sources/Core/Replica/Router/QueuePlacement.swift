// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
import SynclineQueueCore

/// Where queues live, and what follows from it.
package enum QueuePlacement {
    /// The shard of a lane: `Router.shard(for:count:)` of its placement key.
    package static func shard(ofLane lane: Name, count: Int) -> ShardID {
        Router.shard(for: LaneMap.placementKey(of: lane), count: count)
    }
}
