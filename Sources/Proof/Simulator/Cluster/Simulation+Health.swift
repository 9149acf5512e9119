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
        for shard in 0..<swarm.shards { expectLeader(of: shard, beside: hindered, after: limit, isLast: false) }
    }

    private func expectLeader(of shard: Int, beside hindered: [Int], after limit: Interval, isLast: Bool) {
        let check = { [unowned self] in
            guard phase == .chaos else { return }
            let leaders = nodes.filter { !hindered.contains($0.index) }.compactMap { $0.replicas[shard]?.replica }
                .filter(\.isReadyLeader)
            guard !leaders.contains(where: { $0.leadership.home.phase == .active }) else { return }
            guard isLast || leaders.isEmpty else {
                // A healthy node that has just taken over may have to wait for the end of a hindered one's lease.
                return expectLeader(of: shard, beside: hindered, after: .milliseconds(3_000), isLast: true)
            }
            violations.report(
                .halfAlive,
                "long after the nodes \(hindered) were hindered, no other serves shard \(shard)"
            )
        }
        queue.schedule(.deferred(check), at: now + limit)
    }
}
