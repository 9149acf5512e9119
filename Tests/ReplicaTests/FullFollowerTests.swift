// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("Followers whose disks are full")
struct FullFollowerTests {
    private var trio: Trio
    private let leader: Int

    init() throws {
        trio = try Trio()
        for place in 0..<3 {
            for other in 0..<3 where other != place {
                trio.step(place, .peerConnected(NodeID(UInt64(other + 1)), version: PeerVersion.newest))
            }
        }
        trio.pass(500)
        try trio.ask()
        leader = try trio.leader
    }

    private var messages: [Int] { (0..<3).map { trio.replicas[(leader + $0) % 3].state.queues.messageCount } }

    private mutating func tell(_ shortage: Shortage?, to followers: Int...) {
        for follower in followers { trio.step((leader + follower) % 3, .storageShort(shortage)) }
        trio.pass(2_000)
    }

    @Test("one is sent no entries, and catches up when it has room")
    mutating func minority() throws {
        tell(.space, to: 1)
        try trio.ask()
        trio.pass(500)
        #expect(messages == [2, 1, 2])
        tell(nil, to: 1)
        #expect(messages == [2, 2, 2])
    }

    @Test("a leader whose own disk fills has publishes asked again and leads on, but only for a moment")
    mutating func leaderWaits() throws {
        trio.step(leader, .storageShort(.space))
        try trio.ask()
        trio.pass(1_000)
        #expect(try trio.leader == leader && messages == [1, 1, 1])
        trio.pass(3_000)
        #expect(try trio.leader != leader)
    }

    @Test("if nothing can be committed without them, the leader refuses growth and sends them removals")
    mutating func majority() throws {
        tell(.space, to: 1, 2)
        try trio.ask()
        #expect(
            messages == [1, 1, 1] && trio.replicas[leader].raft.commitIndex == trio.replicas[leader].raft.lastIndex
        )
        try trio.ask(.queue(.purge("q")))
        tell(nil, to: 1)
        #expect(messages == [0, 0, 0])
        try trio.ask()
        trio.pass(500)
        #expect(messages == [1, 1, 0])
    }
}
