// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica

/// Nodes tell each other which shards they serve, and time their links by those messages.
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
        guard index == 0 else { return }
        var state = PulseState()
        state.served = context.vitals.served(now: now)
        state.redis = backingStore?.access(needsProof: links.hasPeer(whoseRedisIs: .unreachable), now: now) ?? .untried
        for (peer, pulse) in links.tick(state, now: now) { enqueue(.pulse(pulse), to: peer) }
        service.note(served: links.served + shardsOfOlderPeers, hasLease: cache?.keeper?.own(now: now) != nil, now: now)
    }

    /// An older program does not tell what it serves, so it is trusted with all that it might lead.
    private var shardsOfOlderPeers: [ShardID] {
        peerVersions.keys.filter { !peerVersions.supports(.pulses, at: $0) }.flatMap { peer in
            map.shardIDs.filter { map[$0].lists(peer) }
        }
    }

    func receive(_ pulse: Pulse, from node: NodeID) {
        guard let answer = links.heard(pulse, from: node, now: NodeClock.now()) else { return }
        enqueue(.pulse(answer), to: node)
        scheduleTurn()
    }
}
