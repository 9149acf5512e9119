// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("Forming a cluster, and reaching the newest level")
struct LevelTests {
    private let peer = NodeID(name: "b")

    /// The replica is the only voter, and the cluster has one more member.
    private func leader(isRestored: Bool = false, peerLevel: UInt64 = ClusterMap.newestLevel) throws -> SoloReplica {
        var (own, other) = (ClusterNode(name: "a"), ClusterNode(name: "b"))
        own.id = SoloReplica.node
        other.registration.level = peerLevel
        let map = ClusterMap(nodes: [own, other], placement: [[own.id]], replicas: 1)
        return try SoloReplica {
            $0.firstMap = map
            $0.isRestored = isRestored
        }
    }

    private func refusal(_ solo: inout SoloReplica, _ command: ClusterCommand) throws -> ClusterRefusal? {
        guard case .cluster(.refused(let refusal, _)) = try solo.answer(.cluster(command)) else { return nil }
        return refusal
    }

    @Test("it forms at the newest level as soon as the leader has links to all founders")
    func forming() throws {
        var solo = try leader()
        solo.step(.peerConnected(peer, version: PeerVersion.newest))
        solo.step(.peerDisconnected(peer))
        solo.pass(milliseconds: 700_000)
        #expect(solo.replica.state.cluster.map == nil)
        solo.step(.peerConnected(peer, version: PeerVersion.newest))
        solo.pass(milliseconds: 100)
        #expect(solo.replica.state.cluster.map?.level == ClusterMap.newestLevel)
    }

    @Test("only a restored cluster begins without an absent member", arguments: [true, false])
    func restored(isRestored: Bool) throws {
        var solo = try leader(isRestored: isRestored)
        solo.pass(milliseconds: 200)
        #expect(solo.replica.state.cluster.map?.level == (isRestored ? ClusterMap.newestLevel : nil))
    }

    @Test("an older release's level rises when the last node has registered anew", arguments: [3, 5, 6, 7] as [UInt64])
    func laterLevels(level: UInt64) throws {
        var solo = try leader(isRestored: true, peerLevel: level)
        for _ in 0..<5 { solo.pass(milliseconds: 100) }
        #expect(solo.replica.state.cluster.map?.level == level)
        var report = MemberReport()
        report.registration.incarnation = 2
        solo.step(.cluster(.report(from: peer, report)))
        for _ in 0..<7 { solo.pass(milliseconds: 100) }
        #expect(solo.replica.state.cluster.map?.level == 8)
    }

    @Test("a forming cluster takes grants for databases and channels")
    func grants() throws {
        var solo = try leader()
        let grants = try ["read cache/1:*", "read channel:*"].map { try Grant($0) }
        let create = AccessCommand.create(
            name: "p",
            TokenRecord(digest: Array(1...32)),
            grants: grants,
            .init(),
            now: 0
        )
        #expect(try solo.answer(.access(create)) == .access(.changed(version: 1)))
    }

    @Test("an operator can finish the upgrade, but must name whom it gives up")
    func byHand() throws {
        var solo = try leader()
        let applied = solo.replica.state.applied
        #expect(try refusal(&solo, .leave(peer)) == .upgradeFirst)
        #expect(try refusal(&solo, .finishUpgrade(without: [])) == .upgradeFirst)
        #expect(solo.replica.state.applied == applied)
        #expect(try refusal(&solo, .finishUpgrade(without: [peer])) == nil)
        #expect(solo.replica.state.cluster.map?.node(peer)?.state == .down)
    }

    @Test("a node outside the map gets no lease, and a restored cluster has no map")
    func cacheView() throws {
        var solo = try leader()
        _ = try solo.answer(.cluster(.finishUpgrade(without: [peer])))
        for node in [NodeID(77), SoloReplica.node] {
            solo.ask(.cache(.lease(CacheMember(node: node, incarnation: 1))), from: node)
        }
        var state = solo.replica.state
        #expect(state.cache.view.members.map(\.node) == [SoloReplica.node])
        state.restore(at: try #require(RestorePoint(time: 1_800_000_000)))
        #expect(state.cluster.map == nil)
    }

    @Test("the driver plans nothing while an operator's change is on its way to the map")
    func pendingChange() throws {
        var solo = try leader()
        _ = try solo.answer(.cluster(.finishUpgrade(without: [peer])))
        solo.pass(milliseconds: 100)
        _ = try solo.answer(.cluster(.join(name: "c", ticket: Array(repeating: 1, count: 16), Registration())))
        var report = MemberReport()
        report.registration.incarnation = 1
        solo.step(.cluster(.report(from: NodeID(name: "c"), report)))
        _ = solo.askWithoutDisk(.cluster(.configure([ClusterSetting(.movesIn, 3)])))
        var (replica, effects) = (solo.replica, ReplicaEffects())
        let last = replica.raft.lastIndex
        replica.step(.tick, now: solo.now + .milliseconds(100), into: &effects)
        replica.flush(now: solo.now + .milliseconds(100), into: &effects)
        #expect(replica.raft.lastIndex == last)
        solo.step(.tick)
        solo.pass(milliseconds: 100)
        #expect(solo.replica.raft.lastIndex > last)
    }

    @Test("an idle leader wants no tick before its next heartbeat")
    func ticks() throws {
        var solo = try SoloReplica { $0.shard = ShardID(1) }
        solo.pass(milliseconds: 50)
        var replica = solo.replica
        let next = replica.raft.nextDeadline
        #expect(replica.nextTick(now: Instant(nanoseconds: next.nanoseconds - 1)) == next)
    }
}
