// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineRaftCore

/// While the connection to a node stands, its silence is most likely load: an election would only add to it.
struct PatienceTests {
    private let heartbeat = RaftMessage.heartbeat(Heartbeat(term: Term(1), commit: .zero, round: 1))
    private let preVote = RaftMessage.preVote(
        VoteRequest(term: Term(2), lastIndex: .zero, lastTerm: .zero, transfer: false)
    )

    /// Follows node 2, to which the connection stands, at 1,000 ms.
    private func follower(leaseReads: Bool = false) -> Solo {
        var solo = Solo { $0.leaseReads = leaseReads }
        solo.advance(1_000)
        _ = solo.step(.peerConnected(NodeID(2)))
        _ = solo.receive(2, heartbeat)
        return solo
    }

    private func isGranted(_ effects: RaftEffects) -> Bool {
        effects.messages(to: 3) == [.preVoteReply(VoteReply(term: Term(2), granted: true))]
    }

    @Test("A follower waits eight election timeouts for a connected leader, and refuses votes as long")
    func waitsForConnectedLeader() {
        var solo = follower()
        #expect(solo.raft.nextDeadline >= solo.now + .milliseconds(1_200))
        #expect(solo.raft.nextDeadline < solo.now + .milliseconds(2_400))
        solo.advance(1_199)
        #expect(!isGranted(solo.receive(3, preVote)))
        solo.advance(1)
        #expect(isGranted(solo.receive(3, preVote)))
    }

    @Test("A closed connection ends the patience at once")
    func closedConnection() {
        var solo = follower()
        _ = solo.step(.peerDisconnected(NodeID(2)))
        #expect(solo.raft.nextDeadline <= solo.now + .milliseconds(15))
        #expect(isGranted(solo.receive(3, preVote)))
    }

    @Test("With lease reads a closed connection leaves the promise of one election timeout, which the lease counts on")
    func closedConnectionWithLeases() {
        var solo = follower(leaseReads: true)
        solo.advance(100)
        _ = solo.step(.peerDisconnected(NodeID(2)))
        #expect(solo.raft.nextDeadline >= solo.now + .milliseconds(150))
        #expect(solo.raft.nextDeadline < solo.now + .milliseconds(300))
        solo.advance(49)
        #expect(!isGranted(solo.receive(3, preVote)))
        solo.advance(1)
        #expect(isGranted(solo.receive(3, preVote)))
    }

    @Test("Nobody waits for a leader that asks for votes itself")
    func leaderStandsAgain() {
        var solo = follower()
        solo.advance(150)
        _ = solo.receive(2, preVote)
        #expect(solo.raft.nextDeadline < solo.now + .milliseconds(300))
        #expect(isGranted(solo.receive(3, preVote)))
    }

    @Test("A leader waits as long for connected followers before it steps down (CheckQuorum)")
    func checkQuorum() {
        var solo = Solo()
        solo.lead()
        _ = solo.step(.peerConnected(NodeID(2)))
        solo.advance(2_400)
        _ = solo.step(.tick)
        #expect(solo.raft.role == .leader)
        _ = solo.step(.peerDisconnected(NodeID(2)))
        _ = solo.step(.tick)
        #expect(solo.raft.role == .follower)
    }

    @Test("A leader that was held up itself asks its followers before it steps down", arguments: [true, false])
    func heldLeader(isAnswered: Bool) {
        var solo = Solo()
        solo.lead()
        _ = solo.step(.peerConnected(NodeID(2)))
        solo.advance(3_000)
        _ = solo.step(.tick)
        #expect(solo.raft.role == .leader)
        let reply = HeartbeatReply(term: solo.raft.term, round: solo.raft.reads.round)
        if isAnswered { _ = solo.receive(2, .heartbeatReply(reply)) }
        // Being held up again does not prolong the same silence.
        solo.advance(1_000)
        _ = solo.step(.tick)
        #expect(solo.raft.role == (isAnswered ? .leader : .follower))
    }

    @Test("A new leader waits for its first answers twice as long as its votes took")
    func distantLeader() {
        var solo = Solo()
        _ = solo.timeout()
        _ = solo.receive(2, .preVoteReply(VoteReply(term: solo.raft.term.next, granted: true)))
        _ = solo.persist()
        solo.advance(1_700)
        _ = solo.receive(2, .voteReply(VoteReply(term: solo.raft.term, granted: true)))
        let ticksInOffice = (0..<100).count { _ in
            solo.advance(50)
            _ = solo.step(.tick)
            return solo.raft.role == .leader
        }
        #expect(ticksInOffice == 3_400 / 50)
    }

    @Test("After a split vote over a slow link, only the worse candidate lets a term pass", arguments: [0, 1])
    func splitVote(rivalsEntries: UInt64) {
        var solo = Solo()
        func stand() -> Bool {
            _ = solo.timeout()
            _ = solo.receive(2, .preVoteReply(VoteReply(term: solo.raft.term.next, granted: true)))
            _ = solo.persist()
            return solo.raft.role == .candidate
        }
        #expect(stand())
        solo.advance(900)
        let last = (index: LogIndex(rivalsEntries), term: Term(rivalsEntries))
        _ = solo.receive(
            2,
            .vote(VoteRequest(term: solo.raft.term, lastIndex: last.index, lastTerm: last.term, transfer: false))
        )
        #expect(stand() == (rivalsEntries == 0))
        solo.advance(3_600)
        #expect(stand())
    }

    /// Leads, has a goal and both connections, and has just sent a heartbeat at a multiple of 200 ms.
    private func idleLeader(hasGoal: Bool = true, leaseReads: Bool = false) -> Solo {
        var solo = Solo { ($0.leaseReads, $0.preferredLeader) = (leaseReads, NodeID(1)) }
        solo.lead()
        for peer in [NodeID(2), NodeID(3)] { _ = solo.step(.peerConnected(peer)) }
        if hasGoal { _ = solo.step(.goal(MembershipGoal(holders: [NodeID(1), NodeID(2), NodeID(3)], version: 0))) }
        for time: UInt64 in [950, 1_000] {
            solo.now = .zero + .milliseconds(time)
            _ = solo.step(.tick)
        }
        return solo
    }

    @Test("An idle leader sends every fourth heartbeat, unless a follower may be impatient or a lease needs them")
    func idleHeartbeats() {
        for (leader, expected) in [
            (idleLeader(), 5), (idleLeader(hasGoal: false), 20), (idleLeader(leaseReads: true), 20),
        ] {
            var solo = leader
            let beats = (0..<100).count { _ in
                solo.advance(10)
                return !solo.step(.tick).messages(to: 2).isEmpty
            }
            #expect(beats == expected)
        }
    }

    @Test("A proposal, a lost connection, another goal or the wish to hand over ends the idleness")
    func idlenessEnds() {
        let goal = MembershipGoal(holders: [NodeID(1), NodeID(2), NodeID(4)], version: 1)
        for input: RaftInput in [
            .propose(payload: [1]), .peerDisconnected(NodeID(3)), .goal(goal), .reluctance(.asked),
        ] {
            var solo = idleLeader()
            #expect(solo.raft.nextDeadline == solo.now + .milliseconds(200))
            _ = solo.step(input)
            #expect(solo.raft.nextDeadline == solo.now + .milliseconds(50), "\(input)")
        }
    }

    @Test("Messages that take up to a second change no leader while the connections stand")
    func slowNetwork() {
        for seed in 1...UInt64(10) {
            let cluster = TestCluster(seed: seed)
            for node in cluster.nodes {
                for other in cluster.nodes where other !== node { cluster.step(node, .peerConnected(other.id)) }
            }
            #expect(cluster.run { cluster.converged })
            let (leader, term) = (cluster.leader!, cluster.leader!.raft!.term)
            cluster.faults.slowest = .milliseconds(1_000)
            cluster.run(milliseconds: 20_000)
            #expect(leader.raft!.role == .leader && leader.raft!.term == term, "seed \(seed)")
            #expect(cluster.violations.isEmpty)
        }
    }
}
