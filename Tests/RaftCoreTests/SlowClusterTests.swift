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

    enum Absence: CaseIterable { case plain, withNewLeader, withSnapshot }

    @Test("A follower that catches up over a narrow link is sent each piece once", arguments: Absence.allCases)
    func catchUp(absence: Absence) throws {
        let cluster = TestCluster { $0.compactionTailEntries = 0 }
        func write(_ count: Int) throws {
            for _ in 0..<count { cluster.propose(try #require(cluster.leader)) }
            cluster.run(milliseconds: 200)
        }
        #expect(cluster.run { cluster.converged })
        try write(30)
        let away = try #require(cluster.nodes.first { $0 !== cluster.leader })
        cluster.crash(away)
        cluster.resetConnections(of: away)
        try write(10)
        if absence == .withNewLeader { cluster.step(cluster.leader!, .transferLeadership(to: nil)) }
        if absence == .withSnapshot { cluster.snapshot(cluster.leader!) }
        cluster.run(milliseconds: 200)
        cluster.narrow = (away.id, .milliseconds(1_000))
        cluster.restart(away)
        #expect(cluster.run(limit: 60_000) { cluster.converged })
        // A new leader's no-op goes with its first probe too, and the snapshot has seven chunks.
        #expect(cluster.narrowPieces == [.plain: 10, .withNewLeader: 12, .withSnapshot: 7][absence])
    }

    @Test("Committed entries are sent within the shard's part of the window")
    func window() {
        var solo = Solo()
        solo.lead()
        solo.raft.catchUpWindow = 200
        _ = solo.step(.peerDisconnected(NodeID(3)))
        for _ in 0..<10 { #expect(solo.propose([UInt8](repeating: 0, count: 68)).appends.count == 1) }
        _ = solo.persist()
        _ = solo.acknowledge(2, 11)
        #expect(solo.step(.peerConnected(NodeID(3))).appends.map(\.entries.count) == [2])
        #expect(solo.acknowledge(3, 3).appends.map(\.entries.count) == [2] && solo.raft.hasLaggingFollower)
    }
}
