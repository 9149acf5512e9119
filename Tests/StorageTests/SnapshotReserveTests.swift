// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives
import SynclineRaftCore
import SynclineSimFiles
import SynclineTestSupport
import SynclineWire
import Testing

@testable import SynclineStorage

@Suite("The reserve keeps the room for the next snapshots")
struct SnapshotReserveTests {
    private static let spare = 64 << 10
    private static let state = [UInt8](repeating: 7, count: 1 << 20)

    private let disk = SimFileSystem()
    private let shard = ShardID(1)
    private let now = Box(Mutex<UInt64>(0))
    private let log: WriteAheadLog
    private let snapshots: SnapshotDirectory

    init() throws {
        let directory = try DataDirectory.open(path: "/data", nodeName: "node-0", shardCount: 4, calls: disk.calls())
        var settings = SnapshotSettings()
        settings.reserveBytes = Self.spare
        settings.clock = { [now] in now.value.withLock { $0 } }
        let storage = try NodeStorage.open(directory, settings: .small(32 << 10), snapshots: settings)
        (log, snapshots) = (storage.log, storage.snapshots)
    }

    private func expect(_ shard: ShardID, next: Int, last: Int) {
        snapshots.reserve.expect(shard, nextBytes: next, lastBytes: last)
        snapshots.reserve.adjust()
    }

    @Test("it covers the growth of all shards and the largest old state, and shrinks with them")
    func size() throws {
        expect(ShardID(1), next: 3 << 20, last: 2 << 20)
        expect(ShardID(2), next: 2 << 20, last: 1 << 20)
        #expect(snapshots.reserve.heldBytes == 4 << 20 + Self.spare)
        try snapshots.removeAll(ShardID(1))
        #expect(snapshots.reserve.heldBytes == 2 << 20 + Self.spare)
        expect(ShardID(2), next: 0, last: 1 << 20)
        #expect(snapshots.reserve.heldBytes == Self.spare)
    }

    @Test("a state that does not grow is written again and again after somebody else has filled the disk")
    func fullDisk() throws {
        _ = try snapshots.take(shard, 1, Self.state)
        expect(shard, next: Self.state.count, last: Self.state.count)
        disk.fill(leaving: 0)
        for index in 2...6 as ClosedRange<UInt64> {
            let written = try snapshots.take(shard, index, Self.state)
            #expect(snapshots.reserve.surplusBytes >= 0)
            try snapshots.removeOlder(shard, than: written)
            #expect(try snapshots.load(shard, written).state.all == Self.state)
        }
        #expect(snapshots.reserve.surplusBytes >= 0 && snapshots.reserve.heldBytes > Self.state.count)
    }

    @Test("the node learns that it must not grow while the next snapshot still fits")
    func growth() throws {
        disk.fill(leaving: 512 << 10)
        var bytes = 0
        while snapshots.reserve.surplusBytes >= 0 {
            bytes += 8 << 10
            expect(shard, next: bytes, last: 0)
        }
        #expect(bytes > 500 << 10)
        _ = try snapshots.take(shard, 1, Array(Self.state.prefix(bytes)))
    }

    @Test("a snapshot that does not fit gives the reserve back")
    func failure() throws {
        disk.fill(leaving: 0)
        #expect(throws: StorageError.self) { try snapshots.take(shard, 1, Self.state) }
        #expect(snapshots.reserve.heldBytes >= Self.spare * 3 / 4)
    }

    @Test("a removed snapshot that a follower has read gives its room back soon on a tight disk")
    func openSnapshot() throws {
        let first = try snapshots.take(shard, 1, Self.state)
        _ = try snapshots.readChunk(shard, first, offset: 0, limit: 10)
        expect(shard, next: Self.state.count, last: Self.state.count)
        now.value.withLock { $0 += snapshots.settings.tightIdleNanoseconds + 1 }
        snapshots.releaseIdleReaders()
        #expect(snapshots.hasReaders)
        disk.fill(leaving: 0)
        try snapshots.removeOlder(shard, than: snapshots.take(shard, 2, Self.state))
        #expect(!snapshots.hasReaders && snapshots.reserve.surplusBytes >= 0)
    }

    @Test("a half-received snapshot gives way when it or the node's own finds no room", arguments: [true, false])
    func halfReceived(isOwn: Bool) throws {
        var newer = try snapshots.take(shard, 1, Self.state)
        expect(shard, next: Self.state.count, last: Self.state.count)
        disk.fill(leaving: 0)
        (newer.index, newer.size, newer.stateBytes) = (LogIndex(9), 4 << 20, 4 << 20)
        func store(_ count: Int, at offset: UInt64) throws -> UInt64? {
            let bytes = Array(Self.state.prefix(count))
            let checksum = Checksum.crc32c(bytes)
            return try snapshots.store(
                shard,
                SnapshotChunk(term: newer.term, snapshot: newer, offset: offset, bytes: bytes, checksum: checksum)
            )
        }
        #expect(try store(600 << 10, at: 0) == 600 << 10)
        #expect(throws: StorageError.self) {
            if isOwn { _ = try snapshots.take(shard, 2, Self.state) } else { _ = try store(1 << 20, at: 600 << 10) }
        }
        _ = try snapshots.take(shard, 2, Self.state)
        #expect(try store(0, at: 0) == 0)
    }

    @Test("a log without room for a whole segment goes on in a short one, and still refuses growth")
    func shortSegment() throws {
        disk.fill(leaving: 0)
        // These are more than the two segments that the log has.
        for index in 1...72 as ClosedRange<UInt64> {
            try log.append(shard: shard, [.entries(entries(index...index, bytes: 900))])
            try log.sync()
        }
        #expect(log.board.current.segments > 2 && log.board.current.shortage == .space)
    }

    @Test("a segment that a snapshot has covered while it was the last one goes when the next begins")
    func coveredSegment() throws {
        try log.append(shard: shard, [.entries(entries(1...1, bytes: 20 << 10))])
        try log.append(shard: shard, [.snapshot(snapshots.take(shard, 1, [7]))])
        try log.sync()
        try log.append(shard: shard, [.entries(entries(2...2, bytes: 20 << 10))])
        try log.sync()
        #expect(log.board.current.written.map(\.header.number) == [2])
    }

    @Test("a record that is longer than a segment does not stop the log while the reserve has room")
    func longRecord() throws {
        disk.fill(leaving: 0)
        try log.append(shard: shard, [.entries(entries(1...1, bytes: 40 << 10))])
        try log.sync()
        #expect(try #require(log.board.current.written.last).bytes > 40 << 10)
    }

    @Test("old bodies are copied only as far as there is room")
    func rewrites() {
        let segments = [40, 30, 10, 0].map { CompactionPlan.Segment(fileBytes: 100, messages: 100, live: $0) }
        let wanted = CompactionPlan.actions(segments, freshBytes: 0, mergeBytes: 0)
        #expect(wanted == [.rewrite, .rewrite, .rewrite, .drop])
        #expect(CompactionPlan.limit(wanted, of: segments, toBytes: 55) == [.rewrite, .keep, .rewrite, .drop])
    }
}
