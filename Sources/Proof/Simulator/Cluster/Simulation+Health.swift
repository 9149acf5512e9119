// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// Nodes that are half alive leave leadership to the others.
extension Simulation {

    /// Checks after the time allowed that none of these nodes leads, and that every shard serves its lines.
    func expectHandOver(from hindered: [Int], within limit: Interval) {
        let check = { [unowned self] in
            guard phase == .chaos else { return }
            for shard in 0..<swarm.shards {
                let isServed = nodes.contains { node in
                    guard !hindered.contains(node.index), let replica = node.replicas[shard]?.replica else {
                        return false
                    }
                    return replica.isReadyLeader && replica.leadership.home.phase == .active
                }
                violations.expect(
                    isServed,
                    .halfAlive,
                    "\(limit) after the nodes \(hindered) were hindered, no other serves shard \(shard)"
                )
            }
        }
        queue.schedule(.deferred(check), at: now + limit)
    }
}
