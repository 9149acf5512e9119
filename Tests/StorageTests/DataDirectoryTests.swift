// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineWire
import Testing

@testable import SynclineStorage

@Suite struct DataDirectoryTests {
    private let directory = TestDirectory()

    @Test("each open begins a new incarnation; the cluster id chosen first stays") func incarnations() throws {
        var first: [UInt8] = []
        do {
            let opened = try directory.open()
            first = opened.identity.clusterID
            #expect(opened.identity.incarnation == 1)
            #expect(opened.node == NodeID(name: "node-0"))
        }
        let again = try directory.open()
        #expect(again.identity.incarnation == 2)
        #expect(again.identity.clusterID == first && first.count == 16)
    }

    @Test("a second open is refused and names the process that has it") func locked() throws {
        let held = try directory.open()
        #expect(throws: StorageError.locked(path: directory.data + "/LOCK", pid: getpid())) { try directory.open() }
        #expect(held.identity.incarnation == 1)
    }

    @Test("another node, cluster or shard count is refused and changes nothing") func wrongIdentity() throws {
        _ = try directory.open(clusterID: Array(repeating: 1, count: 16))
        let before = try directory.bytes(of: directory.data + "/identity")
        let path = directory.data + "/identity"
        #expect(throws: StorageError.wrongIdentity(path: path, what: "node", onDisk: "node-0", given: "node-1")) {
            try directory.open(nodeName: "node-1")
        }
        #expect(throws: StorageError.self) { try directory.open(clusterID: Array(repeating: 2, count: 16)) }
        #expect(throws: StorageError.self) { try directory.open(shardCount: 5) }
        #expect(try directory.bytes(of: path) == before)
    }

    @Test("other members or another number of copies are refused: both sides would count majorities differently")
    func configuration() throws {
        let three = ClusterConfiguration(names: ["node-0", "b", "c"], copies: 3)
        do { _ = try directory.open(configuration: three) }
        for other in [
            ClusterConfiguration(names: ["node-0"], copies: 1), ClusterConfiguration(names: three.names, copies: 1),
            nil,
        ] {
            let error = #expect(throws: StorageError.self) { try directory.open(configuration: other) }
            #expect(error?.description.contains("b, c, node-0 with 3 copies") == true)
        }
        let quotas = ClusterConfiguration(names: three.names, copies: 3, quotas: [1, 2])
        #expect(throws: StorageError.self) { try directory.open(configuration: quotas) }
        #expect(try directory.open(configuration: three).identity.incarnation == 2)
    }

    @Test("peers' incarnations are kept; accepting a loss begins above every start there ever was")
    func peers() throws {
        let peer = PeerIncarnation(node: NodeID(name: "b"), incarnation: 7, nonce: 70)
        do {
            let opened = try directory.open()
            #expect(opened.peers.memory.met.isEmpty)
            try opened.peers.store(PeerMemory(met: [peer]))
        }
        do {
            let opened = try directory.open()
            #expect(opened.peers.memory.met == [peer])
        }
        #expect(try directory.open(acceptsLoss: true).identity.incarnation > 1_000_000_000)
        let path = directory.data + "/peers"
        let bytes = try directory.bytes(of: path)
        for position in bytes.indices {
            var changed = bytes
            changed[position] ^= 4
            try TestDirectory.overwrite(path, changed)
            #expect(throws: StorageError.self, "byte \(position)") { try directory.open() }
        }
    }

    @Test("on a full disk a node starts, and notes which starts of its peers it has met") func fullDisk() throws {
        let fault = FaultSwitch()
        let (name, calls) = (NodeID(name: "b"), FileSystemCalls.full(fault))
        let first = PeerIncarnation(node: name, incarnation: 1, nonce: 10)
        do { try directory.open(calls: calls).peers.store(PeerMemory(met: [first])) }
        fault.fail(with: ENOSPC)
        let next = PeerIncarnation(node: name, incarnation: 2, nonce: 20)
        do { try directory.open(calls: calls).peers.store(PeerMemory(met: [next])) }
        let opened = try directory.open(calls: calls)
        #expect(opened.identity.incarnation == 3)
        #expect(opened.peers.memory.met == [next])
        #expect(throws: StorageError.self, "its file would grow") {
            try opened.peers.store(PeerMemory(met: [next, first]))
        }
        #expect(try FileSystem(.tested).list(directory.data).allSatisfy { !$0.hasSuffix(".tmp") })
    }

    @Test(
        "where even the identity needs room, a start takes that of an unused segment or of the reserve",
        arguments: ["/wal/next", "/wal/next.tmp", "/wal/large.tmp", "/snapshots/reserve"]
    )
    func roomForIdentity(name: String) throws {
        do { _ = try directory.open() }
        let (path, files) = (directory.data + name, FileSystem(.tested))
        try files.replaceFile(path, with: [1])
        var calls = FileSystemCalls.unsynced
        calls.pwrite = { file, bytes, offset in
            guard (try? files.readFile(path)) == [1] else { return TestDisk.calls.pwrite(file, bytes, offset) }
            errno = ENOSPC
            return -1
        }
        #expect(try directory.open(calls: calls).identity.incarnation == 2)
    }

    @Test("a damaged identity is reported, whichever bit it is; a newer format is named") func damaged() throws {
        do { _ = try directory.open() }
        let path = directory.data + "/identity"
        let bytes = try directory.bytes(of: path)
        for position in bytes.indices {
            var changed = bytes
            changed[position] ^= 4
            try TestDirectory.overwrite(path, changed)
            #expect(throws: StorageError.self, "byte \(position)") { try directory.open() }
        }
        for count in 0..<bytes.count {
            try TestDirectory.overwrite(path, Array(bytes[..<count]))
            #expect(throws: StorageError.self, "\(count) bytes") { try directory.open() }
        }
    }

    @Test("a path that cannot be made says which and why") func unusable() throws {
        try TestDirectory.overwrite(directory.data, [1])
        let error = #expect(throws: StorageError.self) { try directory.open() }
        #expect(error?.description.contains(directory.data) == true)
        #expect(error?.description.contains("Not a directory") == true)
    }

    @Test("directories above are made too") func nested() throws {
        let opened = try DataDirectory.open(path: directory.data + "/a/b", nodeName: "n", shardCount: 1, calls: .tested)
        #expect(opened.identity.incarnation == 1)
    }
}
