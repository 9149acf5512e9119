// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("Reaching levels 2 to 6")
struct LevelTests {
    private let peer = NodeID(name: "b")

    /// The replica is the only voter, and the cluster has one more member.
    private func leader(isRestored: Bool = false) throws -> SoloReplica {
        var own = ClusterNode(name: "a")
        own.id = SoloReplica.node
        let map = ClusterMap(nodes: [own, ClusterNode(name: "b")], placement: [[own.id]], replicas: 1)
        return try SoloReplica {
            ($0.firstMap, $0.newestRules) = (map, .second)
            $0.isRestored = isRestored
        }
    }

    private func refusal(_ solo: inout SoloReplica, _ command: ClusterCommand) throws -> ClusterRefusal? {
        guard case .cluster(.refused(let refusal, _)) = try solo.answer(.cluster(command)) else { return nil }
        return refusal
    }

    @Test("it begins when every member has been upgraded for ten minutes without a break")
    func afterDelay() throws {
        var solo = try leader()
        solo.step(.peerConnected(peer, version: 4))
        solo.pass(milliseconds: 700_000)
        solo.step(.peerConnected(peer, version: 5))
        solo.pass(milliseconds: 599_000)
        solo.step(.peerDisconnected(peer))
        solo.step(.peerConnected(peer, version: 5))
        solo.pass(milliseconds: 599_000)
        #expect(solo.replica.state.cluster.map == nil && solo.replica.state.encoded()[0] <= 4)
        solo.pass(milliseconds: 1_000)
        let state = solo.replica.state
        #expect(state.cluster.map?.level == 2)
        #expect(try ShardState(decoding: state.encoded(), shard: .system, limits: ShardLimits()).digest == state.digest)
    }

    @Test("only a restored cluster begins without an absent member", arguments: [true, false])
    func restored(isRestored: Bool) throws {
        var solo = try leader(isRestored: isRestored)
        solo.pass(milliseconds: 200)
        #expect(solo.replica.state.cluster.map?.level == (isRestored ? ClusterMap.newestLevel : nil))
    }

    @Test("a level begins with the map if all know it, and otherwise when the last node has registered anew")
    func laterLevels() throws {
        for (version, level) in [
            (UInt16(18), UInt64(7)), (17, 6), (16, 5), (10, 5), (9, 4), (8, 4), (7, 3), (6, 3), (5, 2),
        ] {
            var solo = try leader()
            solo.step(.peerConnected(peer, version: version))
            _ = try solo.answer(.cluster(.finishUpgrade(without: [])))
            for _ in 0..<5 { solo.pass(milliseconds: 100) }
            #expect(solo.replica.state.cluster.map?.level == level)
            var report = MemberReport()
            report.registration.incarnation = 2
            solo.step(.cluster(.report(from: peer, report)))
            for _ in 0..<6 { solo.pass(milliseconds: 100) }
            #expect(solo.replica.state.cluster.map?.level == 7)
        }
    }

    @Test("a grant that names a database or a channel waits for its level", arguments: [9, 10, 17] as [UInt16])
    func databaseGrants(version: UInt16) throws {
        var solo = try leader()
        solo.step(.peerConnected(peer, version: version))
        _ = try solo.answer(.cluster(.finishUpgrade(without: [])))
        for (number, text) in ["read cache/0:*", "read cache/1:*", "read cache/*:*", "read channel:*"].enumerated() {
            let token = TokenRecord(digest: Array(repeating: UInt8(number), count: 32))
            let create = Request.access(.create(name: "p\(number)", token, grants: [try Grant(text)], .init(), now: 0))
            let passes = number == 0 || version >= (number == 3 ? 17 : 10)
            let expected: AccessResponse = passes ? .changed(version: UInt64(number + 1)) : .refused(.olderNode)
            #expect(try solo.answer(create) == .access(expected))
            #expect(
                create.replyInPlaceOfPeer(version: version, isLeader: true)
                    == (passes ? nil : .answer(.access(expected)))
            )
        }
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

    @Test("a leader without the newest level is not asked to finish the upgrade")
    func olderLeader() {
        let reply = Request.cluster(.finishUpgrade(without: [])).replyInPlaceOfPeer(version: 16, isLeader: true)
        guard case .answer(.cluster(.refused(let refusal, let reason))) = reply else {
            Issue.record("The request is not refused.")
            return
        }
        #expect(refusal == .upgradeFirst && reason.contains("older program"))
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
