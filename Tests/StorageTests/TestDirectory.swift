// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
import SynclinePrimitives
import SynclineRaftCore
import SynclineWire
import Testing

@testable import SynclineStorage

/// A folder of its own for one test, removed afterwards.
final class TestDirectory: Sendable {
    let path: String

    init(in parent: String = "/tmp") {
        var template = Array("\(parent)/syncline-storage-XXXXXX".utf8CString)
        path = template.withUnsafeMutableBufferPointer { buffer in
            guard let base = buffer.baseAddress, mkdtemp(base) != nil else { return "" }
            return String(cString: base)
        }
        invariant(!path.isEmpty, "a test folder can be made in \(parent)")
        // The real folder makes the name unique on the simulated disk too.
        try? FileSystem(.tested).makeDirectories(path)
    }

    deinit {
        Self.remove(path)
        try? DataDirectory.removeTree(path, FileSystem(.system))
    }

    var data: String { path + "/data" }

    func open(
        nodeName: String = "node-0",
        clusterID: [UInt8]? = nil,
        shardCount: UInt32 = 4,
        configuration: ClusterConfiguration? = nil,
        acceptsLoss: Bool = false,
        calls: FileSystemCalls = .tested
    ) throws(StorageError) -> DataDirectory {
        try DataDirectory.open(
            path: data,
            nodeName: nodeName,
            clusterID: clusterID,
            shardCount: shardCount,
            configuration: configuration,
            acceptsLoss: acceptsLoss,
            calls: calls
        )
    }

    /// What a power cut would leave if all writes had reached the disk: the process's locks are not copied.
    func copy() throws -> TestDirectory {
        let copy = TestDirectory()
        try Self.copy(data, to: copy.data)
        return copy
    }

    static func remove(_ path: String) { try? DataDirectory.removeTree(path, FileSystem(.tested)) }

    private static func copy(_ from: String, to: String) throws {
        TestDisk.mkdir(to)
        for name in try FileSystem(.tested).list(from) {
            let source = from + "/" + name
            if TestDisk.calls.list(source) != nil {
                try copy(source, to: to + "/" + name)
            } else if let bytes = try FileSystem(.tested).readFile(source) {
                try overwrite(to + "/" + name, bytes)
            }
        }
    }

    static func overwrite(_ path: String, _ bytes: [UInt8]) throws {
        let file = try File(path, O_WRONLY | O_CREAT | O_TRUNC, calls: .tested)
        try file.write(bytes, at: 0)
    }

    func folder(_ shard: ShardID) -> ShardFolder {
        ShardFolder(shard: shard, path: data + "/snapshots/\(shard.rawValue)", files: FileSystem(.tested))
    }

    func segment(_ number: UInt64) -> String { data + "/wal/" + SegmentKind.log.fileName(number) }

    var inventory: String { data + "/" + InventoryFile.name }

    /// Takes back the inventory's notes of records, as a crash before the end of their sync would have.
    func forgetSyncs() throws {
        var noted = try #require(try InventoryFile.read(in: data, FileSystem(.tested)))
        noted.logEnd = nil
        _ = try InventoryFile(noted, in: data, FileSystem(.unsynced))
    }

    func bytes(of path: String) throws -> [UInt8] { try #require(try FileSystem(.tested).readFile(path)) }
}

extension FileSystemCalls {
    /// For tests in which nothing crashes for real: thousands of logs in seconds.
    static var unsynced: FileSystemCalls {
        var calls = FileSystemCalls.tested
        calls.fsync = { _ in 0 }
        calls.fdatasync = { _ in 0 }
        return calls
    }

    /// While the switch is on, the disk is full: files keep the blocks that they have, and get no others.
    static func full(_ fault: FaultSwitch) -> FileSystemCalls {
        let hasBlocks: @Sendable (Int32, Int) -> Bool = { file, end in
            end <= (TestDisk.calls.size(file) + 4_095) / 4_096 * 4_096
        }
        var calls = FileSystemCalls.unsynced
        calls.pwrite = { file, bytes, offset in
            if !hasBlocks(file, offset + bytes.count), fault.trips { return -1 }
            return TestDisk.calls.pwrite(file, bytes, offset)
        }
        calls.fallocate = { file, offset, bytes in
            if !hasBlocks(file, offset + bytes), fault.trips { return fault.error }
            return TestDisk.calls.fallocate(file, offset, bytes)
        }
        return calls
    }
}

extension LogSettings {
    /// Small segments, everything within the calls.
    static func small(_ bytes: Int = 8 << 10) -> LogSettings {
        var settings = LogSettings()
        settings.segmentBytes = bytes
        settings.preparesInBackground = false
        return settings
    }
}

/// Builds the log's content of one shard.
func entries(_ range: ClosedRange<UInt64>, term: UInt64 = 1, bytes: Int = 40) -> [Entry] {
    range.map { index in
        Entry(
            term: Term(term),
            index: LogIndex(index),
            kind: .command,
            payload: (0..<bytes).map { UInt8(truncatingIfNeeded: index &+ UInt64($0) &+ term) }
        )
    }
}

func metadata(_ index: UInt64, term: UInt64 = 1, bytes: [UInt8] = []) -> SnapshotMetadata {
    SnapshotMetadata(
        index: LogIndex(index),
        term: Term(term),
        membership: Membership(founders: [NodeID(1), NodeID(2), NodeID(3)]),
        size: UInt64(bytes.count),
        checksum: Checksum.crc32c(bytes)
    )
}

extension SnapshotDirectory {
    /// A snapshot without messages.
    func take(
        _ shard: ShardID,
        _ index: UInt64,
        term: UInt64 = 1,
        _ state: [UInt8]
    ) throws(StorageError) -> SnapshotMetadata {
        try write(
            shard,
            index: LogIndex(index),
            term: Term(term),
            membership: metadata(index).membership,
            previous: .empty,
            SnapshotContents(state: { $0.raw(state) })
        ).metadata
    }
}

func state(_ term: UInt64, vote: UInt64? = nil) -> HardState {
    HardState(term: Term(term), vote: vote.map { NodeID($0) })
}

extension LogRecovery {
    func log(_ shard: UInt16) -> RecoveredLog? { shards.first { $0.shard == ShardID(shard) }?.log }
}

extension RecoveredLog {
    var indexes: [UInt64] { entries.map(\.index.rawValue) }
}

/// A switch that makes a system call fail from some moment on.
final class FaultSwitch: Sendable {
    private let code = Mutex<Int32?>(nil)

    func fail(with error: Int32?) { code.withLock { $0 = error } }

    /// Sets `errno` when the call is to fail.
    var trips: Bool {
        guard let error = code.withLock({ $0 }) else { return false }
        errno = error
        return true
    }

    var error: Int32 { code.withLock { $0 } ?? 0 }
}

extension WriteAheadLog {
    /// Bytes of the current segment that are in use.
    var writtenBytes: Int { offset }
}

extension LogWriterThread {
    /// Whether the thread has taken everything that was submitted.
    var takenAll: Bool { mailbox.read { $0.batches.isEmpty } }
}
