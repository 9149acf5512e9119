// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
import SynclinePrimitives
import SynclineRaftCore
import Testing

@testable import SynclineStorage

/// The disk refuses a write for a moment, the process ends and is started again, and later the power goes.
@Suite struct FailedSyncTests {
    private struct Bench {
        let directory = TestDirectory()
        let disk = FaultyDisk()

        /// What a power cut leaves.
        func powerCut(_ folder: String) throws -> TestDirectory {
            let copy = try directory.copy()
            try disk.leave(directory.data + folder, in: copy.data + folder)
            return copy
        }

        func openLog() throws -> (log: WriteAheadLog, recovery: LogRecovery) {
            try WriteAheadLog.open(try directory.open(calls: disk.calls), settings: .small(64 << 10))
        }

        /// Fails when the log does not open.
        func entriesAfterPowerCut() throws -> [Entry] {
            let copy = try powerCut("/wal")
            defer { withExtendedLifetime(copy) {} }
            let data = try copy.open(calls: .unsynced)
            return try WriteAheadLog.open(data, settings: .small(64 << 10)).recovery.log(0)?.entries ?? []
        }

        func write(_ log: WriteAheadLog, _ added: [Entry]...) throws {
            for entries in added { try log.append(shard: ShardID(0), [.entries(entries)]) }
            try log.sync()
        }

        /// One start at which this call fails. False when it has fewer calls.
        func start(failingAt call: Int) -> Bool {
            disk.set(.fail(at: call, code: EIO))
            defer { disk.set(nil) }
            _ = try? openLog()
            return disk.hasTripped
        }
    }

    // MARK: The log

    private static let durable = entries(1...3)
    private static let unwritten = entries(4...6, bytes: 3000)

    /// A log whose last batch is readable and not on the disk.
    private func failedSync() throws -> Bench {
        let bench = Bench()
        let log = try bench.openLog().log
        try bench.write(log, Self.durable)
        bench.disk.set(.fail(at: 1, code: EIO))
        #expect(throws: StorageError.self) { try bench.write(log, Self.unwritten) }
        bench.disk.set(nil)
        #expect(try bench.entriesAfterPowerCut() == Self.durable)
        return bench
    }

    @Test("what a start finds at the log's end is on the disk before anything counts on it") func log() throws {
        let bench = try failedSync()
        do {
            let (log, recovery) = try bench.openLog()
            #expect(recovery.log(0)?.entries == Self.durable + Self.unwritten)
            try bench.write(log, entries(7...7))
        }
        #expect(try bench.entriesAfterPowerCut() == Self.durable + Self.unwritten + entries(7...7))
    }

    @Test("a start that fails itself, at whatever call, changes nothing of that") func failedStart() throws {
        var call = 0
        while true {
            let bench = try failedSync()
            guard bench.start(failingAt: call) else { break }
            try bench.write(try bench.openLog().log, entries(7...7))
            let found = try bench.entriesAfterPowerCut()
            #expect(found == Self.durable + Self.unwritten + entries(7...7), "call \(call)")
            call += 1
        }
        #expect(call > 5)
    }

    @Test("what a crash left behind the log's end never comes back, though its removal fails at first")
    func tornTail() throws {
        var call = 0
        while true {
            let bench = Bench()
            do {
                let log = try bench.openLog().log
                try bench.write(log, entries(1...1))
                let end = log.writtenBytes
                // Of two records the power cut left the second, and what comes next is as long as the first.
                try bench.write(log, entries(2...2, bytes: 8000), entries(3...3, bytes: 8000))
                let file = try File(bench.directory.segment(1), O_RDWR, calls: bench.disk.calls)
                try file.write([UInt8](repeating: 0, count: 7000), at: end)
                try file.sync()
                try bench.directory.forgetSyncs()
            }
            guard bench.start(failingAt: call) else { break }
            let next = entries(2...2, term: 2, bytes: 8000)
            do {
                let (log, recovery) = try bench.openLog()
                #expect(recovery.log(0)?.entries == entries(1...1))
                try bench.write(log, next)
            }
            #expect(try bench.entriesAfterPowerCut() == entries(1...1) + next, "call \(call)")
            call += 1
        }
        #expect(call > 5)
    }

    @Test("a disk that has no room for a moment, from whatever call on, ends no log and loses nothing")
    func noRoom() throws {
        var call = 0
        while true {
            let bench = Bench()
            let log = try bench.openLog().log
            bench.disk.set(.full(from: call))
            for index in 1...12 as ClosedRange<UInt64> {
                let added = entries(index...index, bytes: 10_000)
                do { try bench.write(log, added) } catch StorageError.short {
                    bench.disk.set(nil)
                    try bench.write(log, added)
                }
            }
            guard bench.disk.hasTripped else { break }
            bench.disk.set(nil)
            try log.sync()
            #expect(log.board.current.segments > 1)
            #expect(log.board.current.shortage == nil)
            #expect(try bench.entriesAfterPowerCut() == entries(1...12, bytes: 10_000), "call \(call)")
            call += 1
        }
        #expect(call > 12)
    }

    // MARK: The journal

    @Test("what a start finds at the journal's end is on the disk before anything counts on it") func journal() throws {
        let bench = Bench()
        let settings = JournalTests.settings()
        do {
            let journal = try Journal.open(try bench.directory.open(calls: bench.disk.calls), settings: settings)
                .journal
            _ = try journal.append([[1], [2]])
            bench.disk.set(.fail(at: 1, code: EIO))
            #expect(throws: StorageError.self) { try journal.append([[3]]) }
            bench.disk.set(nil)
        }
        do {
            let (journal, recovery) = try Journal.open(
                try bench.directory.open(calls: bench.disk.calls),
                settings: settings
            )
            #expect(recovery.segments.map(\.count) == [3])
            _ = try journal.append([[4]])
        }
        let copy = try bench.powerCut("/journal")
        let found = try Journal.open(try copy.open(calls: .unsynced), settings: settings).recovery.segments
        withExtendedLifetime(copy) {}
        #expect(found.map { $0.bodies.dropFirst() } == [[[1], [2], [3]], [[4]]])
    }

    @Test("a folder whose name could not be synced is synced by the next attempt")
    func folder() throws {
        let directory = TestDirectory()
        let syncs = Atomic(0)
        var calls = FileSystemCalls.tested
        calls.fsync = { _ in
            errno = EIO
            return syncs.add(1, ordering: .relaxed).oldValue == 0 ? -1 : 0
        }
        #expect(throws: FileFailure.self) { try FileSystem(calls).makeDirectories(directory.data) }
        try FileSystem(calls).makeDirectories(directory.data)
        let count = syncs.load(ordering: .relaxed)
        #expect(count == 2)
    }
}
