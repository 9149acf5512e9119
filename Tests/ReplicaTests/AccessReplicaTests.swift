// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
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

    @Test("nothing is logged or stored before the first principal")
    func unused() throws {
        var solo = try SoloReplica { $0.newestRules = .second }
        solo.pass(milliseconds: 50)
        let before = solo.replica.state.encoded()
        #expect(try solo.answer(revoke) == .access(.refused(.noPrincipal)))
        #expect(try solo.answer(.access(.revoke(name: "admin", id: nil))) == .access(.refused(.badName)))
        #expect(try solo.answer(.accessTable(known: nil)) == .access(.table(AccessTable())))
        #expect(try solo.answer(.accessTable(known: 0)) == .access(.table(nil)))
        #expect(solo.replica.state.encoded() == before && before.first == 3)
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

    @Test("only the first command waits until every replica knows tokens")
    func mixedVersions() throws {
        var pair = try ReplicaPair()
        pair.connect(version: PeerFeature.principals.version - 1)
        let elected = pair.elect()
        let leader = try #require(elected)
        #expect(try pair.answer(leader, create) == .access(.refused(.olderNode)))
        pair.connect(version: PeerFeature.principals.version)
        #expect(try pair.answer(leader, create) == .access(.changed(version: 1)))
        pair.connect(version: PeerFeature.principals.version - 1)
        #expect(try pair.answer(leader, revoke) == .access(.changed(version: 2)))
    }

    @Test("no request is sent to a peer that is not connected, so the router looks for another leader")
    func absentPeer() {
        let request = Request.renewConsumer(Name("c"))
        #expect(request.replyInPlaceOfPeer(version: nil, isLeader: true) == .notLeader(hint: nil))
        #expect(request.replyInPlaceOfPeer(version: 1, isLeader: true) == nil)
    }

    @Test("a peer is sent these requests only if it is known to read them")
    func olderPeer() {
        let cases: [(Request, AccessResponse)] = [
            (create, .refused(.olderNode)), (.accessTable(known: nil), .table(AccessTable())),
            (.accessTable(known: 4), .table(nil)),
        ]
        for (request, answer) in cases {
            let peers: [(UInt16?, Bool)] = [(3, true), (2, true), (2, false), (nil, true)]
            let replies = peers.map { peer in request.replyInPlaceOfPeer(version: peer.0, isLeader: peer.1) }
            #expect(replies == [nil, .answer(.access(answer)), .notLeader(hint: nil), .notLeader(hint: nil)])
        }
    }
}
