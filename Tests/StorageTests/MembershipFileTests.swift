// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePlacementCore
import SynclinePrimitives
import SynclineWire
import Testing

@testable import SynclineStorage

@Suite struct MembershipFileTests {
    private let directory = TestDirectory()
    private let prepare = BootstrapRequest.prepare(BootstrapBallot(round: 7, ticket: [1]))

    private func map(_ names: [String] = ["node-0"], version: UInt64 = 1) -> ClusterMap {
        var nodes = names.map { ClusterNode(name: $0) }
        for place in nodes.indices { nodes[place].registration.peerAddress = "\(names[place]):7702" }
        var map = ClusterMap(nodes: nodes, placement: [[nodes[0].id]], replicas: 1).begun()
        map.version = version
        return map
    }

    private func join(_ name: String, _ map: ClusterMap, as id: NodeID? = nil, at path: String) throws -> DataDirectory
    {
        try DataDirectory.open(
            path: path,
            nodeName: name,
            shardCount: 1,
            member: (id ?? NodeID(name: name), map),
            calls: .tested
        )
    }

    private func failingRename(to name: String) -> FileSystemCalls {
        var calls = FileSystemCalls.tested
        calls.rename = { from, to in
            guard to.hasSuffix("/" + name) else { return TestDisk.calls.rename(from, to) }
            errno = EIO
            return -1
        }
        return calls
    }

    @Test("the first map ends a cluster's newness, and an older map never replaces a newer one") func raise() throws {
        do {
            let opened = try directory.open()
            #expect(opened.isNewCluster && opened.storedMap == nil)
            try opened.store(map(version: 5))
            try opened.store(map(version: 4))
            #expect(!opened.isNewCluster)
        }
        let again = try directory.open(shardCount: 9, configuration: ClusterConfiguration(names: ["x"], copies: 1))
        #expect(again.storedMap == map(version: 5) && again.identity.shardCount == 4 && again.identity.restoreID == nil)
    }

    @Test("a program cannot open a directory of a later feature level") func laterLevel() throws {
        do {
            let opened = try directory.open()
            var later = map(version: 1)
            later.level = ClusterMap.newestLevel + 1
            try opened.store(later)
        }
        let error = #expect(throws: StorageError.self) { try directory.open() }
        #expect("\(try #require(error))".contains("feature level"))
    }

    @Test("the next start repairs a crash between the first map and the identity") func mapFirst() throws {
        do {
            let opened = try directory.open()
            let old = try directory.bytes(of: directory.data + "/identity")
            try opened.store(map())
            try FileSystem(.tested).replaceFile(directory.data + "/identity", with: old)
        }
        let opened = try directory.open()
        #expect(opened.storedMap == map() && opened.identity.member != nil)
    }

    @Test("a join that crashed before its identity keeps its ticket, and leaves no map to a cluster of its own")
    func joinCrashed() throws {
        try EmptyDirectory.open(path: directory.data, calls: .tested)?.keepTicket()
        let ticket = try EmptyDirectory.open(path: directory.data, calls: .tested)?.acceptor.ticket
        #expect(throws: StorageError.self) {
            let (member, calls) = ((NodeID(5), map()), failingRename(to: "identity"))
            _ = try DataDirectory.open(path: directory.data, nodeName: "n", shardCount: 1, member: member, calls: calls)
        }
        #expect(try EmptyDirectory.open(path: directory.data, calls: .tested)?.acceptor.ticket == ticket)
        _ = try directory.open()
        #expect(try directory.open().storedMap == nil && !TestDisk.calls.exists(directory.data + "/founding"))
    }

    @Test("a node keeps the id that it joined with, and does not start without its map") func joined() throws {
        _ = try join("node-0", map(), as: NodeID(5), at: directory.data)
        #expect(try directory.open().node == NodeID(5))
        let path = directory.data + "/map"
        TestDisk.unlink(path)
        #expect(throws: StorageError.damagedIdentity(path: path, reason: "it is missing")) { try directory.open() }
    }

    @Test("a promise outlives the process, and one that cannot be written is not given") func promises() throws {
        do {
            let failing = try #require(
                try EmptyDirectory.open(path: directory.data, calls: failingRename(to: "founding"))
            )
            #expect(throws: StorageError.self) { try failing.receive(prepare) }
            #expect(failing.acceptor.promised == .vacant)
        }
        let reply = try EmptyDirectory.open(path: directory.data, calls: .tested)?.receive(prepare)
        #expect(
            try EmptyDirectory.open(path: directory.data, calls: .tested)?.acceptor == reply
                && reply?.promised.round == 7
        )
    }

    @Test("only a removed node's directory is emptied, and it remembers its cluster") func rejoin() throws {
        let id = try join("node-0", map(["node-0", "node-1"]), at: directory.data).identity.clusterID
        #expect(try EmptyDirectory.open(path: directory.data, recycles: true, calls: .tested) == nil)
        try directory.open().markRemoved()
        #expect(try EmptyDirectory.open(path: directory.data, calls: .tested) == nil)
        #expect(throws: StorageError.removed(path: directory.data)) { try directory.open() }
        _ = try EmptyDirectory.open(path: directory.data, recycles: true, calls: .tested)
        #expect(!TestDisk.calls.exists(directory.data + "/identity") && !TestDisk.calls.exists(directory.data + "/wal"))
        let former = try EmptyDirectory.open(path: directory.data, calls: .tested)?.former
        #expect(former == EmptyDirectory.Former(clusterID: id, addresses: ["node-1:7702"]))
    }

    @Test(
        "a pool hands out the members of its newest map first, then the other directories, then new ones",
        .tags(.realDisk)
    )
    func pool() throws {
        let all = (1...4).map { "node-\($0)" }
        var newest = map(["node-4", "node-3"], version: 9)
        newest.nodes[0].state = .down
        for name in all { _ = try join(name, name == "node-4" ? newest : map(all), at: "\(directory.data)/\(name)") }
        var claims = try (1...5).map { _ in try PoolClaim(pool: directory.data) }
        #expect(claims.map(\.name) == ["node-4", "node-3", "node-1", "node-2", "node-5"])
        claims.remove(at: 2)
        #expect(try PoolClaim(pool: directory.data).name == "node-1")
        withExtendedLifetime(claims) {}
    }
}
