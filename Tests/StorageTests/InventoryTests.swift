// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineWire
import Testing

@testable import SynclineStorage

@Suite struct InventoryTests {
    enum Loss: CaseIterable { case missing, empty, shorter, zeroedTail, older }

    /// A node's open files.
    private struct Running {
        let data: DataDirectory
        let log: WriteAheadLog
        let snapshots: SnapshotDirectory
        let journal: Journal

        init(_ directory: TestDirectory, acceptsLoss: Bool = false, calls: FileSystemCalls = .unsynced) throws {
            data = try directory.open(acceptsLoss: acceptsLoss, calls: calls)
            let storage = try NodeStorage.open(data, settings: .small(4 << 10), snapshots: .small)
            log = storage.log
            snapshots = storage.snapshots
            journal = try Journal.open(data, settings: JournalTests.settings(150)).journal
        }

        /// Two rounds fill a segment. Each has its own shard, so that no gap between entries gives a loss away.
        func write(round: UInt16) throws {
            try log.append(shard: ShardID(round), [.entries(entries(1...1, bytes: 1_500))])
            try log.sync()
            _ = try journal.append([[1]])
            var map = ClusterMap(nodes: [ClusterNode(name: "node-0")], placement: [[data.node]], replicas: 1).begun()
            map.version = UInt64(round)
            try data.store(map)
            try data.store(encryptedPrefixes: ["\(round)"])
            try data.peers.store(
                PeerMemory(met: [PeerIncarnation(node: NodeID(1), incarnation: map.version, nonce: 1)])
            )
        }

        func releaseFirstSegments() throws {
            for shard in [ShardID(1), ShardID(2)] {
                try log.append(shard: shard, [.snapshot(snapshots.take(shard, 1, [1]))])
            }
            try log.sync()
            _ = try journal.remove(1, records: 2)
        }
    }

    private static let files =
        ["identity", "map", "peers", "lineage", "sealed", "inventory"]
        + (1...3).flatMap { ["wal/" + SegmentKind.log.fileName($0), "journal/" + SegmentKind.journal.fileName($0)] }

    private let directory = TestDirectory()

    /// Leaves three segments of each kind, as a killed node does. Returns the first content of each file.
    @discardableResult
    private func fill() throws -> [String: [UInt8]] {
        var older: [String: [UInt8]] = [:]
        func remember() throws {
            for name in Self.files where older[name] == nil {
                older[name] = try FileSystem(.tested).readFile("\(directory.data)/\(name)")
            }
        }
        _ = try Running(directory)
        try remember()
        let node = try Running(directory)
        for round in 1...6 as ClosedRange<UInt16> {
            try node.write(round: round)
            try remember()
        }
        #expect(node.log.board.current.segments == 3 && node.journal.sizes.count == 3)
        return older
    }

    private func inflict(_ loss: Loss, on path: String, older: [UInt8]? = nil) throws {
        let bytes = try directory.bytes(of: path)
        // The loss of the inventory's second copy alone is a torn write.
        let end = path == directory.inventory ? 20 : try #require(bytes.lastIndex { $0 != 0 })
        switch loss {
        case .missing: TestDisk.unlink(path)
        case .empty: try TestDirectory.overwrite(path, [])
        case .shorter: try TestDirectory.overwrite(path, Array(bytes[..<end]))
        case .zeroedTail: try TestDirectory.overwrite(path, bytes[..<end] + bytes[end...].map { _ in 0 })
        case .older: try TestDirectory.overwrite(path, #require(older))
        }
    }

    private func expectRefusal(naming path: String) throws {
        let before = try FileSystem(.tested).readFile(path)
        for _ in 1...2 {
            let text = #expect(throws: StorageError.self) { try Running(directory) }?.description ?? ""
            #expect(text.hasPrefix(path) && text.contains("move the directory aside"))
        }
        #expect(try FileSystem(.tested).readFile(path) == before)
    }

    @Test("a file that has gone back stops every start, which names it", arguments: files, Loss.allCases)
    func goneBack(name: String, loss: Loss) throws {
        let path = "\(directory.data)/\(name)"
        try inflict(loss, on: path, older: fill()[name])
        guard name == "sealed", loss == .missing else { return try expectRefusal(naming: path) }
        // This is how an operator makes a node forget a prefix.
        for _ in 1...2 { #expect(try Running(directory).data.encryptedPrefixes() == []) }
    }

    @Test("so does a snapshot that no other replica has", arguments: [".snap", ".bodies"], Loss.allCases)
    func snapshot(suffix: String, loss: Loss) throws {
        let folder = directory.folder(ShardID(0))
        var model = QueueModel(seed: 1)
        var paths: [String] = []
        for _ in 1...2 {
            let node = try Running(directory)
            try node.write(round: 1)
            model.publish(3, bytes: 20...40)
            let taken = try node.snapshots.take(folder.shard, model, previous: .empty)
            try node.log.append(shard: folder.shard, [.reset(taken.metadata)])
            try node.log.sync()
            paths.append(suffix == ".snap" ? folder.snapshot(taken.metadata) : taken.bodies.segments[0].path)
        }
        try inflict(loss, on: paths[1], older: directory.bytes(of: paths[0]))
        try expectRefusal(naming: paths[1])
    }

    @Test("a folder that has lost all its segments stops the start", arguments: ["/wal", "/journal"])
    func emptyFolder(name: String) throws {
        try fill()
        TestDirectory.remove(directory.data + name)
        let error = #expect(throws: StorageError.self) { try Running(directory) }
        #expect(error?.description.hasPrefix(directory.data + name) == true)
    }

    @Test("a directory that has lost its identity does not join as an empty one") func noIdentity() throws {
        try fill()
        TestDisk.unlink(directory.data + "/identity")
        #expect(throws: StorageError.self) { try EmptyDirectory.open(path: directory.data, calls: .tested) }
    }

    @Test("a longer journal file of an earlier start does not pass for one of the same name") func reusedName() throws {
        let path = directory.data + "/journal/" + SegmentKind.journal.fileName(1)
        _ = try Running(directory).journal.append([[1], [2]])
        let older = try directory.bytes(of: path)
        #expect(try Running(directory).journal.remove(1, records: 2))
        #expect(try Running(directory).journal.append([[3]]) == 1)
        try inflict(.older, on: path, older: older)
        try expectRefusal(naming: path)
    }

    @Test("a node that accepts the loss counts as having forgotten until it is filled, even without its marker")
    func acceptedLoss() throws {
        try fill()
        try inflict(.shorter, on: directory.segment(3))
        #expect(try Running(directory, acceptsLoss: true).data.hasForgotten)
        TestDisk.unlink(directory.data + "/forgot")
        #expect(try Running(directory).data.hasForgotten)
        try Running(directory).data.noteFilled()
        #expect(try !Running(directory).data.hasForgotten)
    }

    @Test("a kill or a power cut at any system call leaves a directory that starts") func powerCut() throws {
        for call in 0... {
            let original = TestDirectory()
            let disk = FaultyDisk()
            try Running(original, calls: disk.calls).write(round: 1)
            disk.set(.stop(at: call))
            do {
                let node = try Running(original, calls: disk.calls)
                try node.write(round: 2)
                try node.write(round: 3)
                try node.data.inventory.sync()
                try node.releaseFirstSegments()
                #expect(try node.journal.remove(2, records: 2))
            } catch { #expect(disk.hasTripped) }
            let synced = original.path + "/synced"
            try disk.leave(original.data, in: synced)
            // The kernel may have written all notes or none.
            for inventory in [original.inventory, synced + "/inventory"] {
                let cut = try original.copy()
                for name in ["/wal", "/journal"] { try disk.leave(original.data + name, in: cut.data + name) }
                try TestDirectory.overwrite(cut.inventory, original.bytes(of: inventory))
                #expect(throws: Never.self, "call \(call)") { try Running(cut) }
            }
            #expect(throws: Never.self, "call \(call)") { try Running(original) }
            guard disk.hasTripped else { return #expect(!TestDisk.calls.exists(original.segment(1))) }
        }
    }

    @Test("a batch costs one sync, and a torn note leaves what was synced before it") func tornNote() throws {
        let syncs = Monitor(0)
        var calls = FileSystemCalls.unsynced
        calls.fsync = { _ in
            syncs.update { $0 += 1 }
            return 0
        }
        calls.fdatasync = calls.fsync
        let node = try Running(directory, calls: calls)
        try node.data.inventory.sync()
        let synced = node.data.inventory.current
        syncs.update { $0 = 0 }
        try node.log.append(shard: ShardID(0), [.hardState(state(1))])
        try node.log.sync()
        #expect(syncs.read { $0 } == 1)
        #expect(try InventoryFile.read(in: directory.data, node.data.files)?.logEnd?.nextSequence == 3)
        try File(directory.inventory, O_WRONLY, calls: .tested).write([1], at: InventoryFile.pageBytes + 500)
        #expect(try InventoryFile.read(in: directory.data, node.data.files) == synced)
    }

    @Test("what a start without an inventory has removed is not missed, but the log's end still is") func unkept()
        throws
    {
        try fill()
        let stale = try directory.bytes(of: directory.inventory)
        TestDisk.unlink(directory.inventory)
        TestDisk.unlink(directory.data + "/lineage")
        do {
            let fault = FaultSwitch()
            fault.fail(with: ENOSPC)
            let node = try Running(directory, calls: .full(fault))
            #expect(!node.data.inventory.isKept)
            fault.fail(with: nil)
            try node.releaseFirstSegments()
        }
        try TestDirectory.overwrite(directory.inventory, stale)
        let copy = try directory.copy()
        #expect(throws: Never.self) { try Running(copy) }
        try inflict(.missing, on: directory.segment(3))
        try expectRefusal(naming: directory.segment(3))
    }

    @Test("the inventory keeps the journal's newest segments, and fits its sector with them") func limit() throws {
        let file = try directory.open(calls: .unsynced).inventory
        let ends = (0...Inventory.maxJournalSegments).map {
            SegmentEnd(number: 1 << 60 + UInt64($0), salt: .max, nextSequence: 1 << 32)
        }
        file.note { inventory in
            for end in ends { inventory.noteJournal(end) }
            for small in Inventory.SmallFile.allCases { inventory[small] = .max }
            inventory.logEnd = ends[0]
        }
        #expect(try InventoryFile.read(in: directory.data, FileSystem(.tested))?.journal == Array(ends.dropFirst()))
    }
}
