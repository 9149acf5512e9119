// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclinePrimitives
import SynclineRaftCore
import Testing

@testable import SynclineStorage

@Suite struct ScrubTests {
    enum Damage: CaseIterable { case header, record, zeroedTail, shorter, missing }

    private let directory = TestDirectory()
    private let shard = ShardID(0)

    /// Returns a log of three segments with two entries each.
    private func openLog(entryBytes: Int = 1_000) throws -> WriteAheadLog {
        let log = try WriteAheadLog.open(directory.open(calls: .unsynced), settings: .small(3 * entryBytes)).log
        for entry in entries(1...6, bytes: entryBytes) { try write(.entries([entry]), to: log) }
        return log
    }

    private func write(_ operation: PersistOperation, to log: WriteAheadLog) throws {
        try log.append(shard: shard, [operation])
        try log.sync()
    }

    private func scrub(_ log: WriteAheadLog, meanwhile: () throws -> Void = {}) throws -> LogScrub {
        var scrub = LogScrub(log.directory, board: log.board)
        try meanwhile()
        while scrub.step() != nil {}
        return scrub
    }

    @Test("damage in any segment of the log is found, and a snapshot mends it", arguments: [1, 2, 3], Damage.allCases)
    func mends(segment: UInt64, damage: Damage) throws {
        do {
            let log = try openLog()
            let file = try File(directory.segment(segment), O_WRONLY, calls: .tested)
            switch damage {
            case .header: try file.write([0], at: 0)
            case .record: try file.write([0, 0], at: 500)
            case .zeroedTail: try file.write([UInt8](repeating: 0, count: 1_000), at: 2_000)
            case .shorter: try file.truncate(to: 2_000)
            case .missing: TestDisk.unlink(file.path)
            }
            let found = try scrub(log)
            #expect(found.damage.map(\.segment) == [segment])
            try log.abandon(segment: segment)
            #expect(!found.isMended)
            try write(.snapshot(metadata(6)), to: log)
            #expect(found.isMended)
            #expect(try scrub(log).damage.isEmpty)
        }
        let recovery = try WriteAheadLog.open(directory.open(calls: .unsynced), settings: .small()).recovery
        #expect(recovery.log(0)?.snapshot == metadata(6))
    }

    @Test(
        "records may cross a step or exceed it, and stray bytes behind them are found",
        arguments: [150_000, 270_000]
    )
    func longRecords(bytes: Int) throws {
        let log = try openLog(entryBytes: bytes)
        try File(directory.segment(2), O_WRONLY, calls: .tested).write([1], at: 3 * bytes - 1)
        #expect(try scrub(log).damage.map(\.segment) == [2])
    }

    @Test("what the log writes or releases during a pass is no damage") func meanwhile() throws {
        let log = try openLog()
        #expect(try scrub(log) { try write(.snapshot(metadata(6)), to: log) }.damage.isEmpty)
    }

    @Test("a shard's only snapshot file is missed, unless its replica was deleted", arguments: [false, true])
    func onlyFile(isDeleted: Bool) throws {
        let reports = Monitor(0)
        var settings = SnapshotSettings.small
        settings.onDamage = { _, _ in reports.update { $0 += 1 } }
        let snapshots = SnapshotDirectory(try directory.open(calls: .unsynced), settings: settings)
        let taken = try snapshots.take(shard, 1, [1])
        TestDisk.unlink(snapshots.folder(shard).snapshot(taken))
        if isDeleted { try snapshots.removeAll(shard) }
        var scrub = Scrub(shard, taken, .empty)
        while scrub.step(in: snapshots, .empty) != nil {}
        #expect(reports.read { $0 } == (isDeleted ? 0 : 1))
    }
}
