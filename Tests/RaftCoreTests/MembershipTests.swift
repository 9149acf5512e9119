// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineRaftCore

@Suite("Changes of membership")
struct MembershipTests {
    /// Node 1 leads the founders 1, 2 and 3, and has appended node 4 as a learner at index 2.
    private func withLearner(goal: [UInt64] = [1, 2, 4]) -> Solo {
        var solo = Solo()
        solo.lead()
        solo.aim(at: goal)
        solo.beat()
        return solo
    }

    /// The joint entry is at index 3, and nobody else has it yet.
    private func joint(goal: [UInt64] = [1, 2, 4]) -> Solo {
        var solo = withLearner(goal: goal)
        solo.catchUp(2, 3, 4)
        solo.beat()
        return solo
    }

    @Test("a change waits until an entry of the leader's own term is committed")
    func waitsForNoOp() {
        var solo = Solo()
        _ = solo.elect()
        solo.aim(at: [1, 2, 4])
        solo.beat()
        #expect(solo.raft.membership == Membership(1, 2, 3))
        solo.catchUp(2)
        solo.beat()
        let number = ReplicaNumber(term: Term(1), index: LogIndex(2), goal: 1)
        #expect(solo.raft.membership.learners == [ReplicaID(NodeID(4), number)])
    }

    @Test("a broken voter goes and comes back as a new copy, but not while the others are no majority")
    func brokenVoter() throws {
        let goal = MembershipGoal(holders: [NodeID(1), NodeID(2), NodeID(3)], version: 0)
        let number = ReplicaNumber(term: Term(1), index: LogIndex(9), goal: 0)
        var known = Membership.Circumstances(leader: NodeID(1), nextNumber: number)
        (known.broken, known.dead) = (ReplicaID(NodeID(3), .zero), [NodeID(2), NodeID(3)])
        var membership = Membership(1, 2, 3)
        #expect(membership.next(towards: goal, known) == nil)
        known.dead = [NodeID(3)]
        for _ in 0..<3 { membership = try #require(membership.next(towards: goal, known)) }
        #expect(membership.voters == Membership(1, 2).voters && membership.learners == [ReplicaID(NodeID(3), number)])
    }

    @Test("a learner is fed and never counted, and the next change waits for the last")
    func learnerDoesNotCount() {
        var solo = withLearner()
        solo.catchUp(4)
        solo.beat()
        #expect(solo.raft.commitIndex == LogIndex(1) && solo.raft.lastIndex == LogIndex(2))
        #expect(solo.raft.progress.map(\.id.rawValue) == [2, 3, 4])
    }

    @Test("only a learner that has caught up becomes a voter")
    func promotion() {
        var solo = withLearner()
        solo.catchUp(2, 3)
        solo.beat()
        #expect(!solo.raft.membership.isJoint)
        solo.catchUp(4)
        solo.beat()
        #expect(solo.voters == [1, 2, 4] && solo.raft.membership.outgoing == Membership(1, 2, 3).voters)
    }

    @Test("while joint, an entry needs a majority of both sets", arguments: [(3, 4), (4, 3)] as [(UInt64, UInt64)])
    func bothMajorities(first: UInt64, second: UInt64) {
        var solo = joint()
        solo.catchUp(first)
        #expect(solo.raft.commitIndex == LogIndex(2))
        solo.catchUp(second)
        #expect(solo.raft.commitIndex == LogIndex(3))
        solo.beat()
        #expect(!solo.raft.membership.isJoint && solo.raft.progress.map(\.id.rawValue) == [2, 4])
    }

    @Test("an acknowledgement counts only for the copy that gave it")
    func numbers() {
        var solo = joint()
        solo.catchUp(3)
        _ = solo.acknowledge(4, 3)
        #expect(solo.raft.commitIndex == LogIndex(2))
    }

    @Test("a vote for one copy is not given again to a later copy on its node")
    func ballots() {
        var solo = Solo()
        let request = RaftMessage.vote(VoteRequest(term: Term(1), lastIndex: .zero, lastTerm: .zero, transfer: false))
        let later = ReplicaNumber(term: Term(1), index: LogIndex(9))
        let answers = [ReplicaNumber.zero, later, .zero].flatMap {
            solo.step(.message(from: NodeID(2), request, number: $0)).messages(to: 2)
        }
        #expect(answers == [true, false, true].map { .voteReply(VoteReply(term: Term(1), granted: $0)) })
    }

    @Test("a leader that is to go hands over, even to a voter that declines, before the final entry")
    func handsOver() {
        var solo = joint(goal: [4, 2, 3])
        solo.catchUp(2, 3, 4)
        _ = solo.hear(4, .heartbeatReply(HeartbeatReply(term: Term(1), round: 1, reluctance: .asked)))
        #expect(solo.beat().messages(to: 4).contains(.timeoutNow(term: Term(1))))
        #expect(solo.raft.membership.isJoint)
    }

    @Test("if nobody takes over, it ends the change without counting itself, and steps down")
    func resigns() {
        var solo = joint(goal: [4, 2, 3])
        for _ in 0..<60 where solo.raft.membership.isJoint {
            solo.catchUp(2, 3, 4)
            solo.beat()
        }
        #expect(solo.voters == [2, 3, 4] && !solo.raft.membership.isJoint)
        solo.catchUp(2)
        #expect(!solo.raft.isMembershipCommitted)
        solo.catchUp(4)
        let effects = solo.beat()
        #expect(solo.raft.role == .follower && effects.sendNow.contains { $0.message == .timeoutNow(term: Term(1)) })
    }

    @Test("a learner without progress is dropped, and comes back later under another number")
    func stalls() {
        var solo = withLearner()
        let first = solo.raft.membership.learners
        func pass(until condition: (Solo) -> Bool) {
            for _ in 0..<1_300 where !condition(solo) {
                solo.catchUp(2, 3)
                solo.beat()
            }
        }
        pass { $0.raft.membership.learners.isEmpty }
        #expect(solo.raft.stalledLearner == NodeID(4) && solo.now >= .zero + .milliseconds(60_000))
        pass { !$0.raft.membership.learners.isEmpty }
        #expect(solo.now >= .zero + .milliseconds(120_000))
        #expect(solo.raft.membership.learners.map { $0.number > first[0].number } == [true])
    }

    @Test("a dead learner does not hold up the reads of a lone voter")
    func loneVoterReads() {
        var solo = Solo(voters: [1])
        _ = solo.timeout()
        _ = solo.persist()
        solo.aim(at: [1, 4])
        solo.beat()
        #expect(solo.raft.membership.learners.count == 1)
        #expect(solo.step(.read(id: 1, .readIndex)).reads == [.ready(id: 1, index: solo.raft.commitIndex)])
    }

    @Test("leadership is not transferred to a learner")
    func transferTarget() {
        var solo = withLearner()
        solo.catchUp(4)
        _ = solo.step(.transferLeadership(to: NodeID(4)))
        #expect(!solo.raft.isTransferring)
    }

    @Test("the latest membership in the log counts, also after a restart, and truncation brings back the one before")
    func truncation() {
        let entry = Entry(term: Term(1), index: LogIndex(1), kind: .configuration, payload: Membership(1, 5).payload)
        var solo = Solo(recovered: RecoveredLog(hardState: HardState(term: Term(1)), entries: [entry]))
        #expect(solo.voters == [1, 5] && solo.raft.membership(at: .zero) == Membership(1, 2, 3))
        _ = solo.receive(2, .append(AppendRequest(2, previous: (0, 0), [Entry(2, 1)])))
        #expect(solo.voters == [1, 2, 3])
        #expect(solo.timeout().sendNow.map(\.to.rawValue) == [2, 3])
    }

    @Test("a lone voter sends its learner no entry before its own term is on disk")
    func loneVoter() {
        var membership = Membership(1)
        membership.learners = [ReplicaID(NodeID(2), ReplicaNumber(term: Term(1), index: LogIndex(1)))]
        let entry = Entry(term: Term(1), index: LogIndex(1), kind: .configuration, payload: membership.payload)
        var solo = Solo(voters: [1], recovered: RecoveredLog(hardState: HardState(term: Term(1)), entries: [entry]))
        let elected = solo.timeout()
        #expect(solo.raft.role == .leader && elected.sendNow.isEmpty)
        #expect(solo.persist().sendNow.map(\.to.rawValue) == [2])
    }

    @Test("a configuration that cannot be read is taken neither from a leader nor from a disk")
    func malformed() {
        var twice = Membership(1, 2)
        twice.learners = [ReplicaID(NodeID(2), ReplicaNumber(term: Term(1), index: LogIndex(1)))]
        for payload in [[], [1, 2, 3], Membership().payload, twice.payload] {
            let entry = Entry(term: Term(1), index: LogIndex(1), kind: .configuration, payload: payload)
            var solo = Solo()
            _ = solo.receive(2, .append(AppendRequest(1, previous: (0, 0), [entry])))
            #expect(solo.raft.lastIndex == .zero)
            #expect(throws: RaftConfiguration.Problem.self) { try RecoveredLog(entries: [entry]).validate() }
        }
    }

    @Test("a replica that is no voter stands late, and without its own vote")
    func outsider() {
        var solo = Solo(9)
        #expect(solo.raft.electionDeadline >= .zero + .milliseconds(600))
        #expect(solo.timeout().sendNow.map(\.to.rawValue) == [1, 2, 3])
        let grant = RaftMessage.preVoteReply(VoteReply(term: Term(1), granted: true))
        _ = solo.receive(1, grant)
        #expect(solo.raft.role == .preCandidate)
        _ = solo.receive(2, grant)
        #expect(solo.raft.role == .candidate)
    }

    @Test("no leader works towards an older goal than the membership's")
    func olderGoal() {
        var membership = Membership(1, 2, 3)
        membership.version = 5
        let known = Membership.Circumstances(leader: NodeID(1), nextNumber: .zero)
        let holders = [1, 2, 4].map { NodeID($0) }
        #expect(membership.next(towards: MembershipGoal(holders: holders, version: 4), known) == nil)
        #expect(membership.next(towards: MembershipGoal(holders: holders, version: 6), known)?.version == 6)
    }

    @Test("from every membership of five nodes the steps end at every goal, whichever learner fails")
    func smallWorld() {
        func nodes(_ bits: Int) -> [NodeID] { (0..<5).filter { bits >> $0 & 1 == 1 }.map { NodeID(UInt64($0 + 1)) } }
        for (from, to) in (1..<32).flatMap({ from in (1..<32).map { (nodes(from), nodes($0)) } }) {
            for (learner, failing) in (0...5).flatMap({ one in (0...5).map { (NodeID(UInt64(one)), NodeID(UInt64($0))) }
            }) {
                var membership = Membership(founders: from)
                if learner.rawValue > 0, !from.contains(learner) { membership.learners = [ReplicaID(learner)] }
                var known = Membership.Circumstances(leader: from[0], nextNumber: .zero)
                (known.isLearnerReady, known.stalled) = (true, failing)
                let goal = MembershipGoal(holders: to, version: 1)
                var steps = 0
                while steps < 30, let next = membership.next(towards: goal, known) {
                    if !next.isValid || next.voters.count < min(from.count, to.count) { steps = 30 }
                    (membership, steps) = (next, steps + 1)
                }
                let isBlocked = to.contains(failing) && !from.contains(failing)
                if steps >= 30 || membership.meets(goal) == isBlocked {
                    Issue.record("\(from) to \(to): \(membership)")
                }
            }
        }
    }
}

extension Solo {
    fileprivate var voters: [UInt64] { raft.membership.voters.map(\.node.rawValue).sorted() }

    fileprivate mutating func aim(at holders: [UInt64]) {
        _ = step(.goal(MembershipGoal(holders: holders.map { NodeID($0) }, version: 1)))
    }

    @discardableResult
    fileprivate mutating func beat() -> RaftEffects {
        advance(50)
        return step(.tick)
    }

    /// The message comes from the copy that the membership has on that node.
    fileprivate mutating func hear(_ node: UInt64, _ message: RaftMessage) -> RaftEffects {
        let number = raft.membership.members.first { $0.node == NodeID(node) }?.number ?? .zero
        return step(.message(from: NodeID(node), message, number: number))
    }

    /// The leader's disk and these nodes have the whole log.
    fileprivate mutating func catchUp(_ nodes: UInt64...) {
        _ = persist()
        for node in nodes {
            _ = hear(node, .appendReply(AppendReply(term: raft.term, accepted: true, index: raft.lastIndex)))
        }
    }
}
