// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineRaftCore

/// Leadership transfer (dissertation §3.10).
struct TransferTests {
    @Test("The prior leader stops accepting requests, brings the target up to date, then sends TimeoutNow")
    func waitsForCatchUp() {
        var solo = Solo()
        solo.lead()
        _ = solo.propose()
        let begun = solo.step(.transferLeadership(to: NodeID(2)))
        #expect(begun.sendNow.isEmpty && solo.raft.isTransferring)
        #expect(solo.propose().proposal == .notLeader(hint: nil))
        #expect(solo.acknowledge(3, 2).messages(to: 2).isEmpty)
        #expect(solo.acknowledge(2, 2).messages(to: 2) == [.timeoutNow(term: Term(1))])
    }

    @Test("A transfer that does not complete within an election timeout is given up and requests are accepted again")
    func givesUp() {
        var solo = Solo()
        solo.lead()
        _ = solo.propose()
        _ = solo.step(.transferLeadership(to: NodeID(2)))
        solo.advance(300)
        _ = solo.step(.tick)
        #expect(!solo.raft.isTransferring)
        #expect(solo.propose().proposal == .appended(LogIndex(3), Term(1)))
    }

    @Test("A transfer outlasts its deadline only while the target commits a backlog", arguments: [UInt64(2), 3])
    func backlog(quickFollower: UInt64) {
        var solo = Solo()
        solo.lead()
        for peer in [NodeID(2), NodeID(3)] { _ = solo.step(.peerConnected(peer)) }
        for _ in 0..<5 { _ = solo.propose() }
        _ = solo.persist()
        _ = solo.step(.transferLeadership(to: NodeID(2)))
        _ = solo.acknowledge(quickFollower, 3)
        solo.advance(300)
        _ = solo.step(.tick)
        #expect(solo.raft.isTransferring == (quickFollower == 2))
        solo.advance(300)
        _ = solo.step(.tick)
        #expect(solo.raft.role == .leader && !solo.raft.isTransferring)
    }

    /// Commits a long backlog slowly. Returns the milliseconds after which node 2 is asked to take over, if it is.
    private func handOverBacklog(_ solo: inout Solo, cause: Reluctance) -> UInt64? {
        solo.lead()
        for peer in [NodeID(2), NodeID(3)] { _ = solo.step(.peerConnected(peer)) }
        for index in UInt64(2)...200 {
            _ = solo.propose()
            if index == 2 { for peer in UInt64(2)...3 { _ = solo.acknowledge(peer, index) } }
        }
        _ = solo.persist()
        _ = solo.step(.reluctance(cause))
        _ = solo.step(.transferLeadership(to: NodeID(2)))
        let began = solo.now
        let isAsked = (UInt64(3)..<190).contains { index in
            solo.advance(100)
            for peer in UInt64(2)...3 { _ = solo.acknowledge(peer, index) }
            return solo.step(.tick).messages(to: 2).contains(.timeoutNow(term: Term(1)))
        }
        return isAsked ? solo.now.since(began).milliseconds : nil
    }

    @Test("A leader that has to leave waits 5 s for a backlog that it has sent, and a drained one as long as it takes")
    func sentBacklog() throws {
        var slow = Solo()
        var drained = Solo()
        let waited = handOverBacklog(&slow, cause: .slow)
        #expect(try (5_000..<10_000).contains(#require(waited)))
        #expect(handOverBacklog(&drained, cause: .asked) == nil)
    }

    @Test("A leader that has left its backlog stands only after 5 s, or after its successor", arguments: [false, true])
    func standsBack(hasSuccessor: Bool) throws {
        var solo = Solo()
        let waited = handOverBacklog(&solo, cause: .slow)
        try #require(waited != nil)
        _ = solo.receive(
            2,
            .vote(VoteRequest(term: Term(2), lastIndex: LogIndex(60), lastTerm: Term(1), transfer: true))
        )
        _ = solo.persist()
        if hasSuccessor { _ = solo.receive(2, .append(AppendRequest(2, previous: (1, 1)))) }
        _ = solo.step(.peerDisconnected(NodeID(2)))
        let deposed = solo.now
        for _ in 0..<100 where solo.raft.role == .follower { _ = solo.timeout() }
        #expect(solo.raft.role == .preCandidate)
        #expect((solo.now.since(deposed) < .milliseconds(5_000)) == hasSuccessor)
    }

    @Test("The target starts an election at once, without PreVote, and its votes say that the leader wants it")
    func timeoutNow() {
        var solo = Solo()
        _ = solo.receive(2, .append(AppendRequest(1, previous: (0, 0))))
        #expect(solo.receive(3, .timeoutNow(term: Term(1))).messages(to: 3).isEmpty, "not from its leader")
        let effects = solo.receive(2, .timeoutNow(term: Term(1)))
        let request = VoteRequest(term: Term(2), lastIndex: .zero, lastTerm: .zero, transfer: true)
        #expect(effects.sendAfterPersist.map(\.message) == [.vote(request), .vote(request)])
        #expect(solo.receive(2, .timeoutNow(term: Term(1))).persist.isEmpty, "repeated: it has moved on")
    }

    @Test("Leadership moves within milliseconds and loses nothing", arguments: [false, true])
    func movesQuickly(leaseReads: Bool) {
        let cluster = TestCluster { $0.leaseReads = leaseReads }
        #expect(cluster.run { cluster.converged })
        let old = cluster.leader!
        let target = cluster.nodes.first { $0 !== old }!
        for _ in 0..<10 { cluster.propose(old) }
        let start = cluster.now
        cluster.step(old, .transferLeadership(to: target.id))
        #expect(cluster.run { target.raft!.isReadyLeader })
        #expect(cluster.now.since(start) < .milliseconds(20))
        #expect(cluster.run { cluster.converged })
        #expect(target.machine.index == LogIndex(12) && cluster.violations.isEmpty)
    }

    @Test("Without a target the most caught-up voter takes over; a dead target is given up")
    func chooses() {
        let cluster = TestCluster()
        #expect(cluster.run { cluster.converged })
        let old = cluster.leader!
        let dead = cluster.nodes.first { $0 !== old }!
        let alive = cluster.nodes.first { $0 !== old && $0 !== dead }!
        cluster.crash(dead)
        cluster.propose(old)
        cluster.step(old, .transferLeadership(to: dead.id))
        cluster.run(milliseconds: 400)
        #expect(cluster.leader === old && !old.raft!.isTransferring)
        cluster.step(old, .transferLeadership(to: nil))
        #expect(cluster.run(limit: 100) { alive.raft!.isReadyLeader })
    }

    @Test("A leader that declines hands over to a follower that does not, and nobody hands back to it")
    func declines() {
        let cluster = TestCluster()
        #expect(cluster.run { cluster.converged })
        let full = cluster.leader!
        let others = cluster.nodes.filter { $0 !== full }
        cluster.step(others[0], .reluctance(.full))
        cluster.run(milliseconds: 200)
        cluster.step(full, .reluctance(.full))
        #expect(cluster.run { others[1].raft!.isReadyLeader }, "the one that does not decline")
        cluster.step(others[1], .transferLeadership(to: full.id))
        cluster.run(milliseconds: 400)
        #expect(cluster.leader === others[1] && !others[1].raft!.isTransferring)
        cluster.step(full, .reluctance(.willing))
        cluster.run(milliseconds: 200)
        cluster.step(others[1], .transferLeadership(to: full.id))
        #expect(cluster.run { full.raft!.isReadyLeader }, "it has room again")
        #expect(cluster.violations.isEmpty)
    }

    @Test("When all decline the leader stays: a full cluster does not pass leadership round")
    func allDecline() {
        let cluster = TestCluster()
        #expect(cluster.run { cluster.converged })
        let old = cluster.leader!
        for node in cluster.nodes where node !== old { cluster.step(node, .reluctance(.full)) }
        cluster.run(milliseconds: 200)
        cluster.step(old, .reluctance(.full))
        cluster.run(milliseconds: 2_000)
        #expect(cluster.leader === old && old.raft!.term == Term(1))
    }

    @Test(
        "A leader that cannot serve yields to a drained follower, although that one lags under load",
        arguments: [Reluctance.slow, .cutOff, .full, .unable]
    )
    func yieldsToDrained(cause: Reluctance) {
        let cluster = TestCluster()
        #expect(cluster.run { cluster.converged })
        let old = cluster.leader!
        let others = cluster.nodes.filter { $0 !== old }
        cluster.step(others[0], .reluctance(cause))
        cluster.step(others[1], .reluctance(.asked))
        others[1].syncTime = .milliseconds(100)
        for step in 0..<400 {
            if step == 50 { cluster.step(old, .reluctance(cause)) }
            cluster.propose(old)
            cluster.run(milliseconds: 10)
        }
        #expect(cluster.readyLeader === others[1] && others[1].raft!.term == Term(2))
    }

    @Test(
        "A leader behind a slow link leaves its backlog, unless it is only drained or its vote is needed",
        arguments: [(Reluctance.unable, 3, true), (.slow, 3, true), (.asked, 3, false), (.unable, 2, false)]
    )
    func backlog(cause: Reluctance, living: Int, leaves: Bool) {
        let cluster = TestCluster {
            $0.maxInflightAppends = 1
            $0.maxBatchBytes = 1
        }
        #expect(cluster.run { cluster.converged })
        let old = cluster.leader!
        if living == 2 { cluster.crash(cluster.nodes.first { $0 !== old }!) }
        cluster.faults.fastest = .milliseconds(20)
        cluster.faults.slowest = .milliseconds(20)
        for _ in 0..<1_000 { cluster.propose(old) }
        cluster.step(old, .reluctance(cause))
        cluster.run(milliseconds: 10_000)
        #expect(cluster.readyLeader.map { $0 !== old } == leaves && (old.raft!.term > Term(1)) == leaves)
        #expect(cluster.committed < LogIndex(1_000) && cluster.violations.isEmpty)
    }

    @Test(
        "A leader whose entries reach nobody leaves all the same, unless it is only drained or its vote is needed",
        arguments: [(Reluctance.slow, 3, true), (.asked, 3, false), (.slow, 2, false)]
    )
    func clogged(cause: Reluctance, living: Int, leaves: Bool) {
        let cluster = TestCluster()
        #expect(cluster.run { cluster.converged })
        let old = cluster.leader!
        if living == 2 { cluster.crash(cluster.nodes.first { $0 !== old }!) }
        cluster.clogged = old.id
        cluster.propose(old)
        cluster.step(old, .reluctance(cause))
        cluster.run(milliseconds: 10_000)
        #expect(cluster.readyLeader.map { $0 !== old } == leaves && (old.raft!.term > Term(1)) == leaves)
        #expect(cluster.violations.isEmpty)
    }
}
