// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("A restarted replica reports only what has happened since its start")
struct ReplayTests {
    private var trio: Trio
    private let follower: Int

    /// Afterwards the follower is cut off. It has some old entries, and lacks another.
    init() throws {
        trio = try Trio()
        follower = try (trio.leader + 1) % 3
        try open("on disk")
        try trio.ask()
        try #require(!trio.events[follower].isEmpty && !trio.queueEvents[follower].isEmpty)
        trio.cutOff = follower
        try open("missed")
    }

    private mutating func open(_ session: String) throws {
        try trio.ask(.lock(.openSession(OpenSession(id: SessionID(session), ttlMilliseconds: 60_000))))
    }

    private mutating func restart(_ place: Int) throws {
        let raft = trio.replicas[place].raft
        trio.replicas[place] = try Replica(
            configuration: trio.replicas[place].configuration,
            recovered: RecoveredLog(entries: raft.entries(after: .zero, through: raft.lastIndex)),
            snapshot: nil,
            seed: UInt64(place),
            now: trio.now
        )
        trio.effects[place] = ReplicaEffects()
        trio.events[place] = []
        trio.queueEvents[place] = []
    }

    private func expect(opened sessions: [String], at place: Int) {
        #expect(trio.events[place] == sessions.map { .sessionOpened(SessionID($0)) })
        #expect(trio.queueEvents[place].isEmpty)
    }

    @Test("a follower also reports what happened before it reached its leader", arguments: [[], ["meanwhile"]])
    mutating func oneFollower(meanwhile: [String]) throws {
        try restart(follower)
        trio.pass(100)
        for session in meanwhile { try open(session) }
        trio.cutOff = nil
        trio.step(
            try trio.leader,
            .peerConnected(NodeID(UInt64(follower + 1)), version: PeerVersion.newest)
        )
        trio.pass(500)
        try open("new")
        expect(opened: meanwhile + ["new"], at: follower)
    }

    @Test("after a restart of all, neither the leader nor a follower reports or counts anything again")
    mutating func all() throws {
        for place in 0..<3 { try restart(place) }
        trio.cutOff = nil
        trio.pass(2_000)
        try open("new")
        try trio.ask()
        for place in 0..<3 {
            expect(opened: ["new"], at: place)
            let replayed = (0..<2).map { _ in trio.replicas[place].takeReplayedQueueTotals()?.published }
            #expect(replayed == [1, nil])
        }
    }

    @Test("a follower that was only cut off reports what it has missed")
    mutating func noRestart() {
        trio.cutOff = nil
        trio.pass(1_000)
        #expect(trio.events[follower].last == .sessionOpened(SessionID("missed")))
    }
}
