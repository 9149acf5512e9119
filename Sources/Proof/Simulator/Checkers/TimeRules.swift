// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica

/// What the observer remembers in order to judge how time passes in one shard.
struct TimeRules {
    /// By how many milliseconds cluster time was ahead of the world's at the last commit.
    var lead: Int64?
    /// The most milliseconds by which its calendar has been ahead of the world's. Slow links make a date uncertain.
    var dateLead: Int64 = 0
    /// A wrong wall clock may make an outage count too short.
    var mayLag = false
    /// Deliveries to processes that were dead, with the leader and the moment of their entries.
    var unheard: [(receipts: [Receipt], leader: SimNode, time: WorldTime)] = []
}

extension Simulation {
    /// Cluster time keeps step with the world's: it never gains, and no change of leader costs it a second.
    func checkClusterTime(of host: SimReplica, _ node: SimNode) {
        guard host.replica.isReadyLeader else { return }
        let lead = Int64(host.replica.cacheStamp(node.clock.local(now))) - Int64(now.nanoseconds / 1_000_000)
        if let date = host.replica.state.calendar.date(of: host.replica.cacheStamp(node.clock.local(now))) {
            let ahead = Int64(date) - RedisCall.epoch - Int64(now.since(.zero).milliseconds)
            checkers.times[host.shard].dateLead = max(checkers.times[host.shard].dateLead, ahead)
        }
        // Clocks that drift, and changes of leader under them, account for some seconds.
        violations.expect(lead < 600_000, .clusterTime, "shard \(host.shard) has aged by \(lead) ms that never passed")
        guard swarm.checksTime else { return }
        let mayLag = exchange(&checkers.times[host.shard].mayLag, with: nodes.contains { $0.wallError != 0 })
        guard let before = exchange(&checkers.times[host.shard].lead, with: lead) else { return }
        violations.expect(
            lead - before <= 100 && (mayLag || checkers.times[host.shard].mayLag || before - lead <= 1_000),
            .clusterTime,
            "the time of shard \(host.shard) has moved by \(lead - before) ms against the world's at node \(node.index)"
        )
    }

    /// A session that nobody renews ends on time, however often its shard is handed over.
    func checkLateness(of session: ClientSession, _ local: Instant, _ outcome: Witness.Outcome) {
        guard swarm.checksHandOvers, session.grantedUntil > .zero else { return }
        violations.expect(
            local.since(session.grantedUntil) <= .milliseconds(500),
            .clusterTime,
            "session \(session.id) expired \(local.since(session.grantedUntil)) late, at entry \(outcome.index)"
        )
    }

    /// What a leader has delivered to a dead process comes back within five seconds, unless that leader dies too. Half
    /// of the time it is asked to hand the shard over at once.
    func checkUnheardDeliveries(_ outcome: Witness.Outcome, _ shard: Int) {
        guard swarm.checksDeadWaits else { return }
        for case (let id, .received(let deliveries)) in outcome.queueEffects.responses {
            guard let origin = origins[id.origin] else { continue }
            let node = nodes[origin.node]
            // The leader has heard of the death, and the wait is older than this entry.
            guard node.incarnation != origin.incarnation,
                now.since(node.diedAt) > .milliseconds(100),
                let leader = nodes.first(where: {
                    $0.leads(shard) && $0.replicas[shard]?.replica.raft.term == outcome.term
                }), !deliveries.isEmpty
            else { continue }
            probes.hit(.deliveredToDead)
            checkers.times[shard].unheard.append((deliveries.map(\.receipt), leader, now))
            if outcome.index.rawValue.isMultiple(of: 2) { handOver(shard, from: leader) }
        }
        checkers.times[shard].unheard.removeAll { $0.leader.diedAt >= $0.time }
        for (receipts, _, time) in checkers.times[shard].unheard where now.since(time) > .milliseconds(5_000) {
            violations.expect(
                !receipts.contains(where: checkers.witnesses[shard].state.queues.isOutstanding),
                .halfAlive,
                "shard \(shard) still hides the messages that it delivered to a dead process at \(time)"
            )
        }
    }
}
