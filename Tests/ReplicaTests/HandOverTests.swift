// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

struct HandOverTests {
    private var trio: Trio
    private let leader: Int
    private var successor: Int { (leader + 1) % 3 }
    private var hasSession: Bool { get throws { try trio.replicas[trio.leader].state.locks.sessionCount == 1 } }

    /// The session has 1,900 ms left afterwards.
    init() throws {
        trio = try Trio()
        leader = try trio.leader
        for (one, other) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
            trio.step(one, .peerConnected(NodeID(UInt64(other + 1)), version: PeerVersion.newest))
        }
        try trio.ask(.lock(.openSession(OpenSession(id: SessionID("s"), ttlMilliseconds: 2_000))))
    }

    @Test("the successor gets what is left of a session, whichever message ends the term", arguments: [false, true])
    mutating func rest(missesVoteRequest: Bool) throws {
        trio.isLost = { [leader] message, place in
            if case .vote = message { missesVoteRequest && place == leader } else { false }
        }
        trio.pass(1_000)
        trio.step(leader, .transferLeadership(to: NodeID(UInt64(successor + 1))))
        trio.pass(800)
        #expect(try trio.leader == successor && hasSession)
        trio.pass(250)
        #expect(try !hasSession)
    }

    @Test("a leader whose machine was paused tells its time until a possible successor has heard it")
    mutating func timeAfterPause() {
        trio.deaf = successor
        trio.step(leader, .paused)
        trio.pass(500)
        trio.deaf = nil
        let before = trio.readings[successor]
        trio.pass(300)
        let told = trio.readings[successor]
        trio.pass(3_000)
        #expect(told > before && trio.readings[successor] == told)
    }

    @Test("a reading that was held up on its way leaves no follower's time behind")
    mutating func lateReading() throws {
        trio.deaf = successor
        for _ in 0..<600 where trio.unheard.isEmpty { trio.pass(10) }
        trio.pass(2_000)
        trio.deaf = nil
        trio.step(successor, try #require(trio.unheard.first))
        trio.pass(50)
        let stamps = [leader, successor].map { trio.replicas[$0].cacheStamp(trio.now) }
        #expect(stamps[0] <= stamps[1] + 50)
    }

    @Test("a session that runs out during a transfer which fails ends as soon as that is given up")
    mutating func failedTransfer() throws {
        trio.isLost = { message, _ in if case .timeoutNow = message { true } else { false } }
        trio.pass(1_800)
        trio.step(leader, .transferLeadership(to: NodeID(UInt64(successor + 1))))
        trio.pass(200)
        #expect(try hasSession)
        trio.pass(200)
        #expect(try trio.leader == leader && !hasSession)
    }

    @Test("a successor finishes no transaction before it can give the events of its keys")
    mutating func earlyFinish() {
        trio.isLost = { [successor] message, place in
            if case .appendReply = message { place == successor } else { false }
        }
        trio.step(leader, .transferLeadership(to: NodeID(UInt64(successor + 1))))
        trio.pass(80)
        let before = trio.replicas[successor].raft.lastIndex
        let finish = Request.commit(.finish(TransactionID(origin: 5, number: 1), isCommitted: true))
        let routed = RoutedRequest(
            shard: .system,
            id: RequestID(origin: 5, number: 1),
            acknowledgedBelow: 1,
            request: finish
        )
        trio.step(successor, .request(from: NodeID(1), routed))
        #expect(trio.replicas[successor].raft.role == .leader && trio.replicas[successor].raft.lastIndex == before)
    }

    @Test("a session that runs out while the log takes nothing ends as soon as there is room")
    mutating func fullWindow() throws {
        trio = try Trio(window: 1)
        try trio.ask(.lock(.openSession(OpenSession(id: SessionID("s"), ttlMilliseconds: 2_000))))
        trio.pass(1_850)
        trio.isLost = { message, _ in if case .appendReply = message { true } else { false } }
        try trio.ask()
        #expect(try hasSession)
        trio.isLost = { _, _ in false }
        trio.pass(400)
        #expect(try !hasSession)
    }

    @Test("a leader without the cache's lease yields to a drained replica, but not for a moment's gap")
    func withoutLease() throws {
        var trio = try Trio(shard: ShardID(1))
        let old = try trio.leader
        for place in 0..<3 where place != old { trio.step(place, .declineLeadership(true)) }
        trio.step(old, .cache(.membership(CacheView(), own: nil, leaseEnd: .zero)))
        trio.pass(500)
        #expect(try trio.leader == old)
        trio.pass(1_000)
        #expect(try trio.leader != old)
    }

    @Test("a leader that is too distant to grant leases yields to a replica without one")
    func distantGrantor() throws {
        var trio = try Trio()
        let old = try trio.leader
        for place in 0..<3 where place != old {
            trio.step(place, .peerConnected(NodeID(UInt64(old + 1)), version: PeerVersion.newest))
            trio.step(place, .cache(.membership(CacheView(), own: nil, leaseEnd: .zero)))
        }
        trio.pass(200)
        trio.step(old, .hindered(.slow))
        trio.pass(500)
        #expect(try trio.leader != old)
    }

    @Test("a leader of 0.14.0 is told only that a follower is full", arguments: [18, 19] as [UInt16])
    func olderLeader(version: UInt16) throws {
        var trio = try Trio()
        let leader = NodeID(UInt64(try trio.leader + 1))
        let place = (try trio.leader + 1) % 3
        let term = trio.replicas[place].raft.term
        trio.step(place, .peerConnected(leader, version: version))
        trio.step(place, .storageShort(.space))
        trio.step(place, .message(from: leader, .heartbeat(Heartbeat(term: term, commit: .zero, round: 1))))
        let reply = HeartbeatReply(term: term, round: 1, reluctance: version == 18 ? .full : .diskFull)
        #expect(trio.effects[place].sendNow.last?.message == .heartbeatReply(reply))
    }
}
