// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// Nodes that are half alive leave leadership to the others.
extension Simulation {
    func tickHealth(_ node: SimNode, _ local: Instant) {
        let before = node.health.hindrance?.reluctance
        let delay = node.log.inFlight != nil && swarm.comparesDelays ? now.since(node.syncBegan) : .zero
        for peer in node.health.tick(delay: delay, now: local) {
            send(.health(node.health.report), to: peer, from: node)
        }
        if node.hasForgotten { node.hasForgotten = node.hosted.contains { $0.replica.raft.hasForgotten } }
        #if PLANTED_BUGS
            if options.plantedClusterBug == .leadsWhileHindered { return }
        #endif
        let reluctance = node.health.hindrance?.reluctance
        guard reluctance != before else { return }
        if before == nil { probes.hit(.nodeHindered) }
        for host in node.hosted { step(.hindered(reluctance ?? .willing), host, node, local) }
    }

    /// Checks after the time allowed that none of these nodes leads, and that every shard serves its lines.
    func expectHandOver(from hindered: [Int], within limit: Interval) {
        let check = { [unowned self] in
            guard phase == .chaos else { return }
            for shard in 0..<swarm.shards {
                let isServed = nodes.contains { node in
                    guard !hindered.contains(node.index), let replica = node.replicas[shard]?.replica else {
                        return false
                    }
                    return replica.isReadyLeader && (node.cache == nil || replica.leadership.home.phase == .active)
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
