// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineRaftCore

@Suite("A group that is slow")
struct SlowClusterTests {
    /// Returns a group with a leader, whose connections stand and whose syncs now take these milliseconds.
    private func cluster(syncs: [UInt64], seed: UInt64) -> TestCluster {
        let cluster = TestCluster(size: UInt64(syncs.count), seed: seed)
        for node in cluster.nodes {
            for peer in cluster.nodes where peer !== node { cluster.step(node, .peerConnected(peer.id)) }
        }
        #expect(cluster.run { cluster.converged })
        for (node, time) in zip(cluster.nodes, syncs) { node.syncTime = .milliseconds(time) }
        return cluster
    }

    private func failOver(_ cluster: TestCluster, within limit: UInt64) throws {
        let old = try #require(cluster.leader)
        cluster.crash(old)
        cluster.resetConnections(of: old)
        #expect(cluster.run(limit: limit) { cluster.readyLeader != nil })
        #expect(cluster.violations.isEmpty)
    }

    @Test(
        "It elects a leader within a few syncs",
        arguments: [
            [1, 1, 1], [150, 150, 150], [1_000, 1_000, 1_000], [1, 1_000, 1_000], [1, 1, 1_000, 1_000, 1_000],
        ]
            as [[UInt64]]
    )
    func disks(syncs: [UInt64]) throws {
        for seed in 1...UInt64(20) { try failOver(cluster(syncs: syncs, seed: seed), within: 140 + 12 * syncs[2]) }
    }

    @Test("It elects a leader when messages take longer than any election timeout", arguments: 1...UInt64(10))
    func links(seed: UInt64) throws {
        let cluster = cluster(syncs: [1, 1, 1], seed: seed)
        cluster.faults.fastest = .milliseconds(400)
        cluster.faults.slowest = .milliseconds(400)
        try failOver(cluster, within: 30_000)
    }

    @Test("A transfer under load takes one election", arguments: [150, 1_000] as [UInt64])
    func transfer(sync: UInt64) throws {
        let cluster = cluster(syncs: [sync, sync, sync], seed: 1)
        let old = try #require(cluster.leader)
        let target = try #require(cluster.nodes.first { $0 !== old })
        let term = old.raft!.term
        for step in 0..<200 {
            if step == 60 { cluster.step(old, .transferLeadership(to: target.id)) }
            cluster.propose(old)
            cluster.run(milliseconds: 50)
        }
        #expect(cluster.readyLeader === target && target.raft!.term == term.next)
    }
}
