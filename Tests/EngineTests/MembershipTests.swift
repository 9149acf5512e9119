// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineWire
import Testing

@testable import SynclineEngine

@Suite struct MembershipTests {
    private let id = NodeID(name: "a")

    private func map(hasMoved: Bool = false) -> ClusterMap {
        var node = ClusterNode(name: "a")
        (node.registration.peerAddress, node.registration.incarnation, node.hasMoved) = ("logged:1", 3, hasMoved)
        return ClusterMap(nodes: [node], placement: [[id]], replicas: 1).begun()
    }

    private func hosts(_ book: inout AddressBook, after address: String, _ incarnation: UInt64) -> [String] {
        _ = book.note(.init(name: "a", incarnation: incarnation, address: address, mapVersion: 1), of: id)
        return book.peers(in: map()).map(\.host)
    }

    @Test("the address of the newest incarnation is dialled, with or without a quorum")
    func newestWins() {
        var book = AddressBook(configured: [])
        #expect(hosts(&book, after: "older:1", 2) == ["logged"])
        #expect(hosts(&book, after: "newer:1", 5) == ["newer"])
        #expect(hosts(&book, after: "late:1", 4) == ["newer"])
        #expect(hosts(&book, after: "no address", 6) == ["newer"])
    }

    @Test("an entry of peers is the only address until the node has moved")
    func configured() {
        var book = AddressBook(configured: [PeerAddress(name: "a", host: "given", port: 1)])
        #expect(hosts(&book, after: "logged:1", 4) == ["given"])
        #expect(book.peers(in: map(hasMoved: true)).map(\.host) == ["logged", "given"])
        #expect(hosts(&book, after: "newer:1", 5) == ["newer", "given"])
    }

    @Test("a node that takes the name of a removed founder is found at its own address")
    func nameUsedAgain() {
        var node = ClusterNode(name: "a", generation: 2)
        node.registration.peerAddress = "logged:1"
        let map = ClusterMap(nodes: [node], placement: [[node.id]], replicas: 1).begun()
        var book = AddressBook(configured: [PeerAddress(name: "a", host: "given", port: 1)])
        #expect(book.peers(in: map).map(\.host) == ["given", "logged"])
    }

    @Test("a node that has moved before it could register is found, also once it has registered")
    func movedEarly() throws {
        var map = ClusterMap(nodes: [ClusterNode(name: "a")], placement: [[id]], replicas: 1).begun()
        map.level = ClusterMap.newestLevel
        let configured = [PeerAddress(name: "a", host: "given", port: 1)]
        for (incarnation, expected) in [(1, ["given"]), (2, ["told", "given"])] as [(UInt64, [String])] {
            var book = AddressBook(configured: configured)
            _ = book.note(.init(name: "a", incarnation: incarnation, address: "told:1", mapVersion: 1), of: id)
            #expect(book.peers(in: map).map(\.host) == expected)
            var registration = Registration()
            registration.peerAddress = "told:1"
            registration.incarnation = incarnation
            var state = ClusterState(map: map)
            _ = state.apply(.register(id, registration), stamp: 0) { _ in false }
            #expect(book.peers(in: try #require(state.map)).map(\.host) == expected)
        }
    }

    @Test("a stranger is dialled only while its map is newer")
    func strangers() {
        var (book, map) = (AddressBook(configured: []), map())
        _ = book.note(.init(name: "b", incarnation: 1, address: "b:1", mapVersion: 2), of: NodeID(2))
        #expect(book.peers(in: map).map(\.name) == ["a", "b"])
        map.version = 2
        #expect(book.peers(in: map).map(\.name) == ["a"])
    }

    @Test("bytes for learners are spread over time, and a repair does not wait for other moves")
    func pacing() {
        var pacer = MovePacer()
        let delays = [false, false, true, true, false].map {
            pacer.delay(for: 1 << 20, perSecond: 4 << 20, $0 ? .repair : .background, now: .zero).milliseconds
        }
        #expect(delays == [0, 250, 0, 250, 1_000])
    }

    @Test("a move that can wait slows down while clients write, but not below the lowest rate that can be set")
    func pacingUnderLoad() {
        func wait(applied: Int, _ priority: MovePacer.Priority, mebibytes: UInt64 = 32) -> UInt64 {
            var pacer = MovePacer()
            let now = Instant.zero + .milliseconds(1_000)
            pacer.observe(applied: applied, now: now)
            _ = pacer.delay(for: 8 << 20, perSecond: mebibytes << 20, priority, now: now)
            return pacer.delay(for: 1, perSecond: mebibytes << 20, priority, now: now).milliseconds
        }
        #expect(wait(applied: 100, .background) == 250)
        #expect(wait(applied: 101, .background) == 2_000)
        #expect(wait(applied: 101, .background, mebibytes: 2) == 8_000)
        #expect(wait(applied: 101, .catchingUp) == 250)
        #expect(wait(applied: 101, .repair) == 250)
    }
}
