// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("Principals in the system shard")
struct AccessReplicaTests {
    private let create = Request.access(
        .create(name: "a", TokenRecord(digest: Array(1...32)), grants: [.all], .init(), now: 0)
    )
    private let revoke = Request.access(.revoke(name: "a", id: nil))

    @Test("refusals leave the table empty")
    func unused() throws {
        var solo = try SoloReplica()
        #expect(try solo.answer(revoke) == .access(.refused(.noPrincipal)))
        #expect(try solo.answer(.access(.revoke(name: "admin", id: nil))) == .access(.refused(.badName)))
        #expect(try solo.answer(.accessTable(known: nil)) == .access(.table(AccessTable())))
        #expect(try solo.answer(.accessTable(known: 0)) == .access(.table(nil)))
    }

    @Test("a retry gets the first answer, and a snapshot holds both the answer and the table")
    func retried() throws {
        var solo = try SoloReplica()
        let id = RequestID(origin: 8, number: 1)
        let routed = RoutedRequest(shard: .system, id: id, acknowledgedBelow: 1, request: create)
        for _ in 0..<2 {
            let replies = solo.step(.request(from: SoloReplica.node, routed)).replies
            #expect(replies.map(\.reply) == [.answer(.access(.changed(version: 1)))])
        }
        let state = solo.replica.state
        let copy = try ShardState(decoding: state.encoded(), shard: .system, limits: ShardLimits())
        #expect(copy.access == state.access && copy.digest == state.digest)
        guard case .done(.access(.changed(version: 1))) = copy.requests.lookup(id) else {
            throw ReplicaPair.Unexpected()
        }
    }

    @Test("a full disk refuses new tokens and lets revocations through")
    func fullDisk() throws {
        var solo = try SoloReplica()
        solo.ask(create)
        solo.fillDisk()
        guard case .busy = try solo.answer(create) else { throw ReplicaPair.Unexpected() }
        #expect(try solo.answer(revoke) == .access(.changed(version: 2)))
    }

    @Test("no request is sent to a peer that is not connected, so the router looks for another leader")
    func absentPeer() {
        let request = Request.renewConsumer(Name("c"))
        var linked = PeerVersions()
        #expect(request.replyInPlaceOfPeer(NodeID(2), among: linked) == .notLeader(hint: nil))
        linked[NodeID(2)] = PeerVersion.previous
        #expect(request.replyInPlaceOfPeer(NodeID(2), among: linked) == nil)
        let finish = Request.cluster(.finishUpgrade(without: []))
        #expect("\(finish.replyInPlaceOfPeer(NodeID(2), among: linked) as Any)".contains("upgradeFirst"))
        linked[NodeID(2)] = PeerVersion.newest
        #expect(finish.replyInPlaceOfPeer(NodeID(2), among: linked) == nil)
    }
}
