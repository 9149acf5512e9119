// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// Looks at the memberships and maps that replicas write and commit.
extension Simulation {
    /// A leader hands its own entries to the disk. Its shadow does not have them yet.
    func observeProposals(_ entries: [Entry], _ node: SimNode, _ host: SimReplica) {
        for entry in entries where entry.term == host.shadow.term {
            guard let next = Membership(entry) else { continue }
            let shard = host.shard
            let (index, before) = checkers.memberships[shard].latest(in: host.shadow.log)
            note(node.index, "shard \(shard): proposes \(next) at \(entry.index)")
            violations.expect(
                host.shadow.log.term(at: host.shadow.commit) == entry.term && host.shadow.commit >= index,
                .members,
                "node \(node.index) changes the members of shard \(shard) in entry \(entry.index) before an entry of "
                    + "its term and the last membership are committed"
            )
            checkers.memberships[shard].proposes(next, after: before, &violations)
            // What a deposed leader knows of a learner may be long out of date.
            let witness = checkers.witnesses[shard]
            for voter in next.voters where !before.counts(voter) && witness.term(at: witness.last) == entry.term {
                violations.expect(
                    durableLog(of: voter, shard).map { $0.last >= index } ?? false,
                    .members,
                    "\(voter) becomes a voter of shard \(shard) although its disk lacks entry \(index)"
                )
            }
            springTrap(next, leader: node)
        }
    }

    /// Must be called after a start, and after any write that may have changed which membership is the latest.
    func checkMembership(_ node: SimNode, _ host: SimReplica) {
        guard host.shadow.log.last == host.replica.raft.lastIndex else { return }
        let expected = checkers.memberships[host.shard].latest(in: host.shadow.log).membership
        violations.expect(
            host.replica.raft.membership == expected,
            .members,
            "node \(node.index) counts by \(host.replica.raft.membership) in shard \(host.shard), and its log says "
                + "\(expected)"
        )
    }

    /// Returns what is on the disk of this very replica, or nil if its node has no such replica.
    func durableLog(of replica: ReplicaID, _ shard: Int) -> ShadowLog? {
        guard let log = positions[replica.node].map({ nodes[$0].disk.durable[shard] }) else { return nil }
        return log.isOf(replica.number) ? log : nil
    }

    /// A leader has the votes of a majority of each set of voters, and each was given by the replica that is named.
    func checkVotes(_ node: SimNode, _ host: SimReplica, _ term: Term) {
        let own = ReplicaID(node.id, host.number)
        let isElected = host.replica.raft.membership.hasQuorum { voter in
            voter == own || checkers.durableVote.vote(of: voter, shard: host.shard, term: term) == own.ballot
        }
        violations.expect(
            isElected,
            .electionSafety,
            "node \(node.index) leads shard \(host.shard) in term \(term) without a majority of each set of voters"
        )
        if !host.replica.raft.membership.counts(own) { probes.hit(.outsiderElected) }
    }

    func committed(_ membership: Membership, at index: LogIndex, _ shard: Int, by node: SimNode) {
        let before = checkers.memberships[shard].committed
        noteWorld("shard \(shard) entry \(index): \(membership)")
        checkers.memberships[shard].commits(membership, at: index, &violations)
        if membership.isJoint {
            probes.hit(.jointCommitted)
        } else if membership.learners.count != before.learners.count {
            probes.hit(membership.learners.isEmpty ? .learnerDropped : .learnerAdded)
        }
        springTrap(membership, leader: node)
    }

    /// The system shard has committed a command.
    func observeMap(after command: ShardCommand) {
        let witness = checkers.witnesses[0]
        switch command {
        case .cluster, .cache(.join): break
        default: return
        }
        guard let map = witness.state.cluster.map else { return }
        if map.version != committedMap?.version { mapChanged(map) }
        for member in witness.state.cache.view.members where map.node(member.node) == nil {
            violations.report(.cacheLines, "\(member) is in the cache's view, and its node is not in the map")
        }
    }

    private func mapChanged(_ map: ClusterMap) {
        if let before = committedMap {
            if map.removed.count > before.removed.count { probes.hit(.nodeRemoved) }
            let down = { (map: ClusterMap) in map.nodes.count { $0.state == .down && !$0.isLeaving } }
            if down(map) > down(before) { probes.hit(.nodeCalledDown) }
            if before.hasZones { observeZones(map, after: before) }
        } else {
            probes.hit(.levelRaised)
        }
        checkers.maps.commits(map, isCalm: phase == .healing, now: now, &violations)
        for (shard, placed) in map.shards.enumerated() {
            checkers.memberships[shard].follow(placed, replicas: map.replicas, &violations)
        }
    }

    /// Whether a member runs the old program, and so has a replica of any shard or may be given one.
    var hasOldMember: Bool {
        swarm.growth?.origin == .previousRelease
            && present.contains {
                nodes[$0].version == PeerVersion.previous && (committedMap ?? firstMap).node(nodes[$0].id) != nil
            }
    }
}
