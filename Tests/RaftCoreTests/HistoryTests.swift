// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineRaftCore

@Suite("Disks that have gone back")
struct HistoryTests {
    private static func snapshot(index: UInt64, term: UInt64) -> SnapshotMetadata {
        .init(index: LogIndex(index), term: Term(term), membership: Membership(1, 2, 3), size: 9, checksum: 0)
    }

    /// A follower with a snapshot at entry 5, which has committed entry 7. All its entries are of term 1.
    private func follower() -> Solo {
        let log = RecoveredLog(snapshot: Self.snapshot(index: 5, term: 1), entries: [Entry(1, 6), Entry(1, 7)])
        var solo = Solo(recovered: log)
        _ = solo.receive(3, .append(AppendRequest(1, previous: (7, 1), commit: 7)))
        return solo
    }

    @Test("Another entry at a committed position is reported and not confirmed", arguments: 2...UInt64(7))
    func contradiction(index: UInt64) {
        let offered = Self.snapshot(index: index, term: 2)
        let messages: [RaftMessage] = [
            .append(AppendRequest(2, previous: (index - 1, 1), [Entry(2, index)])),
            .append(AppendRequest(2, previous: (index, 2))),
            .snapshotChunk(SnapshotChunk(term: Term(2), snapshot: offered, offset: 0, bytes: [], checksum: 0)),
        ]
        for message in messages {
            var solo = follower()
            let effects = solo.receive(2, message)
            #expect(effects.contradiction == LogIndex(index) && effects.messages(to: 2).isEmpty)
        }
    }

    @Test("A follower confirms no committed entry that the leader has not shown it")
    func confirmsWhatWasCompared() {
        var solo = follower()
        let effects = solo.receive(2, .append(AppendRequest(2, previous: (2, 1), [Entry(1, 3)])))
        let reply = AppendReply(term: Term(2), accepted: true, index: LogIndex(3))
        #expect(effects.contradiction == nil && effects.messages(to: 2) == [.appendReply(reply)])
    }

    @Test("A lost history with later elections gives way to the new one", arguments: [2, 3, 40] as [UInt64])
    func laterTerms(lost: UInt64) throws {
        let cluster = TestCluster(start: false)
        for node in cluster.nodes.prefix(2) {
            node.disk.durable = RecoveredLog(term: 1, terms: [1, 1])
            cluster.restart(node)
        }
        #expect(cluster.run { cluster.readyLeader != nil })
        cluster.propose(try #require(cluster.leader))
        cluster.run(milliseconds: 100)
        cluster.node(3).disk.durable = RecoveredLog(term: lost, terms: [1, 1, lost, lost, lost])
        cluster.restart(cluster.node(3))
        cluster.crash(try #require(cluster.leader))
        #expect(cluster.run { cluster.readyLeader != nil })
        cluster.run(milliseconds: 200)
        #expect(cluster.leader !== cluster.node(3) && cluster.leader?.machine == cluster.node(3).machine)
        #expect(cluster.violations.isEmpty)
    }

    @Test("A follower that lacks what it has confirmed is told so, and does not vote for one that lags")
    func forgetful() throws {
        var leader = Solo()
        leader.lead()
        _ = leader.propose()
        _ = leader.persist()
        _ = leader.acknowledge(2, 2)
        _ = leader.step(.peerDisconnected(NodeID(2)))
        let probe = try #require(leader.step(.peerConnected(NodeID(2))).messages(to: 2).first)
        var follower = Solo(2, recovered: RecoveredLog(term: 1, terms: [1]))
        let refusal = try #require(follower.receive(1, probe).messages(to: 1).first)
        _ = follower.receive(1, try #require(leader.receive(2, refusal).messages(to: 2).first))
        follower.advance(1_000)
        let request = VoteRequest(term: Term(2), lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false)
        let answers = follower.receive(3, .vote(request)).messages(to: 3)
        #expect(answers == [.voteReply(VoteReply(term: Term(2), granted: false))])
    }
}
