// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica
import Testing

@Suite("Leases of the cache at the system shard")
struct CacheLeaseTests {
    private let member = CacheMember(node: SoloReplica.node, incarnation: 5)
    private var shard: SoloReplica

    init() throws {
        shard = try SoloReplica()
        shard.ask(.cache(.lease(member)))
        try #require(members == [member])
    }

    private var members: [CacheMember] { shard.replica.state.cache.view.members }

    @Test("a member that leaves is gone at once, and not only when its lease has run out")
    mutating func leaves() {
        shard.ask(.cache(.leave(member)))
        #expect(members.isEmpty)
    }

    @Test("leadership goes back to the preferred node only after a silent member is removed", arguments: [true, false])
    func handover(isSilent: Bool) throws {
        var trio = try Trio(preferring: NodeID(1))
        trio.cutOff = 0
        trio.pass(2_000)
        let leader = try trio.leader
        try trio.ask(.cache(.lease(member)))
        trio.cutOff = nil
        for _ in 0..<5 {
            trio.pass(300)
            if !isSilent { try trio.ask(.cache(.lease(member))) } else { trio.pass(100) }
        }
        #expect(try trio.leader == (isSilent ? leader : 0))
        trio.pass(500)
        #expect(trio.replicas[0].state.cache.view.members.isEmpty == isSilent)
        trio.pass(1_500)
        #expect(try trio.leader == 0)
    }

    private mutating func verdict(_ member: CacheMember, _ choice: LeaseChoice) throws -> LeaseVerdict? {
        guard case .cache(.lease(let verdict, _)) = try shard.answer(.cache(.lease(member, choice))) else { return nil }
        return verdict
    }

    @Test(
        "only a member with a short lease and a closed connection is removed early",
        arguments: [LeaseChoice.first, .first.next, .first.next.next],
        [true, false]
    )
    mutating func removal(choice: LeaseChoice, isConnected: Bool) throws {
        let other = CacheMember(node: NodeID(2), incarnation: 1)
        shard.pass(milliseconds: 10)
        for _ in 0..<3 { shard.ask(.cache(.lease(other, choice))) }
        if isConnected { shard.step(.peerConnected(other.node, version: PeerVersion.newest)) }
        shard.pass(milliseconds: choice.isShort && !isConnected ? 749 : 2_499)
        #expect(members.contains(other))
        shard.pass(milliseconds: 1)
        #expect(!members.contains(other))
    }

    @Test("a long lease is granted only once the log has it, and a late request does not shorten it")
    mutating func choices() throws {
        let (short, long) = (LeaseChoice.first.next, LeaseChoice.first.next.next)
        shard.pass(milliseconds: 10)
        #expect(try verdict(member, .first) == .long && verdict(member, short) == .short)
        #expect(try verdict(member, .first) == .short)
        #expect(try verdict(member, long) == .short && verdict(member, long) == .long)
        #expect(try verdict(member, short) == .short && verdict(member, long) == .long)
    }

    @Test("a member that was removed with a short lease is not taken in again, also after a snapshot")
    mutating func noReturn() throws {
        shard.pass(milliseconds: 10)
        shard.ask(.cache(.lease(member, .first.next)))
        shard.ask(.cache(.leave(member)))
        #expect(try verdict(member, .first) == .ended && members.isEmpty)
        var loaded = try ShardState(decoding: shard.replica.state.encoded(), shard: .system, limits: ShardLimits())
            .cache
        var effects = CacheEffects()
        let next = CacheMember(node: member.node, incarnation: member.incarnation + 1)
        for each in [member, next] {
            _ = loaded.apply(.join(each), index: LogIndex(99), stamp: 0, into: &effects)
            #expect(loaded.view.members == (each == next ? [next] : []))
        }
    }

    @Test("a late request does not bring back a member that was removed as a suspect", arguments: [true, false])
    mutating func lateRequest(isSuspected: Bool) throws {
        if isSuspected { shard.ask(.cache(.suspect(member))) }
        shard.pass(milliseconds: 3_000)
        try #require(members.isEmpty)
        #expect(try verdict(member, .first) == (isSuspected ? .ended : .refused))
        #expect(members == (isSuspected ? [] : [member]))
        let next = CacheMember(node: member.node, incarnation: member.incarnation + 1)
        shard.ask(.cache(.lease(next)))
        #expect(members == [next])
    }

    @Test("a new leader waits for a dead member as long as the log says", arguments: [true, false])
    func successor(isShort: Bool) throws {
        var trio = try Trio()
        for place in 0..<3 {
            for peer in 0..<3 where peer != place {
                trio.step(place, .peerConnected(NodeID(UInt64(peer + 1)), version: PeerVersion.newest))
            }
        }
        trio.pass(1_000)
        let first = try trio.leader
        let dead = CacheMember(node: NodeID(UInt64(first + 1)), incarnation: 1)
        for _ in 0..<2 { try trio.ask(.cache(.lease(dead, isShort ? .first.next : .first))) }
        trio.cutOff = first
        for place in 0..<3 where place != first { trio.step(place, .peerDisconnected(dead.node)) }
        for _ in 0..<200 where !(0..<3).contains(where: { $0 != first && trio.replicas[$0].isReadyLeader }) {
            trio.pass(10)
        }
        trio.pass(isShort ? 730 : 2_480)
        #expect(trio.replicas[try trio.leader].state.cache.view.members == [dead])
        trio.pass(100)
        #expect(trio.replicas[try trio.leader].state.cache.view.members.isEmpty)
    }

    @Test("nobody gives another node's lease back, nor that of the same node's next life")
    mutating func others() {
        shard.ask(.cache(.leave(member)), from: NodeID(2))
        shard.ask(.cache(.leave(CacheMember(node: member.node, incarnation: 4))))
        #expect(members == [member])
        shard.pass(milliseconds: 2_000)
        #expect(members == [member])
    }
}
