// SPDX-License-Identifier: Apache-2.0
import Glibc
package import SynclinePrimitives
import SynclineWire

/// A crash left this behind the last complete record, and recovery removed it. Nobody was told that it was durable.
package struct TornTail: Equatable, Sendable {
    package var path: String
    package var offset: Int
    package var bytes: Int
}

package struct LogRecovery: Sendable {
    /// The shards are in the order of their ids. Those without any record are left out.
    package var shards: [RecoveredShard]
    package var tornTail: TornTail?
    package var segments: Int
    package var records: UInt64
}

extension WriteAheadLog {
    /// Opens the directory's log, or begins one, and reads all of it.
    ///
    /// - Throws: `.damaged` when bytes that were durable are not valid, `.lostData` when they are gone, `.logMissing`
    ///   when there must be a log and is none; the files are then untouched.
    package static func open(
        _ directory: DataDirectory,
        settings: LogSettings = LogSettings()
    ) throws(StorageError) -> (log: WriteAheadLog, recovery: LogRecovery) {
        let preparer = SegmentPreparer(directory, settings: settings)
        var scan = try LogScan.run(directory, LogReplay())
        let position: LogPosition
        if let last = scan.last {
            try directory.noteLog()
            position = try last.reopen(directory)
            preparer.start()
            scan.recovery.tornTail = last.tornTail
        } else {
            position = try create(directory, preparer)
            scan.tracker.beginSegment(1)
            scan.recovery = LogRecovery(shards: [], tornTail: nil, segments: 1, records: 1)
        }
        directory.inventory.note { $0.firstLogSegment = scan.tracker.segments.first?.number }
        preparer.board.update { $0.written = scan.written }
        let log = WriteAheadLog(directory, settings, preparer, position, scan.tracker)
        preparer.request()
        return (log, scan.recovery)
    }

    /// Reads the log once more and keeps the entries of one shard above `index`, which later snapshots cover.
    ///
    /// - Throws: `.damaged` when the log does not reach back that far.
    package func reread(_ shard: ShardID, keepingAbove index: LogIndex) throws(StorageError) -> RecoveredShard? {
        let scan = try LogScan.run(directory, LogReplay(shard: shard, keepingAbove: index))
        return scan.recovery.shards.first { $0.shard == shard }
    }

    private static func create(_ directory: DataDirectory, _ preparer: SegmentPreparer) throws(StorageError)
        -> LogPosition
    {
        guard !directory.identity.hasLog, directory.inventory.current.logEnd == nil else {
            throw .logMissing(path: directory.logPath)
        }
        preparer.start()
        var isBegun = false
        defer {
            if !isBegun { preparer.stop() }
        }
        let prepared = try preparer.take(minimum: 0)
        let position = try io { () throws(FileFailure) in
            try SegmentFile.activate(prepared, number: 1, firstSequence: 1, checkpoint: .checkpoint([]), in: directory)
        }
        try directory.noteLog()
        isBegun = true
        return position
    }
}

/// One pass over all segments.
struct LogScan {
    /// The end of the newest segment.
    struct End {
        var path: String
        var header: SegmentHeader
        var fileBytes: Int
        var offset: Int
        var nextSequence: UInt64
        var tail: UnsureTail

        var tornTail: TornTail? {
            tail.tornBytes > 0 ? TornTail(path: path, offset: offset, bytes: tail.tornBytes) : nil
        }
    }

    var recovery = LogRecovery(shards: [], tornTail: nil, segments: 0, records: 0)
    var tracker = LogTracker()
    var written: [WrittenSegment] = []
    var last: End?
    private var replay: LogReplay

    private init(_ replay: LogReplay) { self.replay = replay }

    static func run(_ directory: DataDirectory, _ replay: LogReplay) throws(StorageError) -> LogScan {
        var scan = LogScan(replay)
        let numbers = try segmentNumbers(directory)
        for number in numbers { try scan.read(number, isLast: number == numbers.last, directory) }
        scan.recovery.shards = try scan.replay.finish(path: directory.logPath)
        return scan
    }

    /// Returns the numbers in order, and checks that none is missing at either end or in between.
    private static func segmentNumbers(_ directory: DataDirectory) throws(StorageError) -> [UInt64] {
        let names = try io { () throws(FileFailure) in try directory.files.list(directory.logPath) }
        let numbers = SegmentKind.log.numbers(among: names)
        for (earlier, later) in zip(numbers, numbers.dropFirst()) where later != earlier + 1 {
            throw .damaged(
                path: SegmentKind.log.path(earlier + 1, in: directory),
                offset: 0,
                reason: "this segment is missing between \(earlier) and \(later)"
            )
        }
        guard let first = numbers.first, let last = numbers.last else { return [] }
        let inventory = directory.inventory.current
        if let expected = inventory.firstLogSegment, expected < first {
            throw .missingOrOlder(SegmentKind.log.path(expected, in: directory), in: directory.files)
        }
        if let expected = inventory.logEnd?.number, expected > last {
            throw .missingOrOlder(SegmentKind.log.path(expected, in: directory), in: directory.files)
        }
        return numbers
    }

    private mutating func read(_ number: UInt64, isLast: Bool, _ directory: DataDirectory) throws(StorageError) {
        let path = SegmentKind.log.path(number, in: directory)
        let bytes = try io { () throws(FileFailure) in try directory.files.readFile(path) } ?? []
        var reader = try LogSegmentReader(bytes, .log, of: path, number, directory)
        let first = reader.header.firstSequence
        if let last, first != last.nextSequence {
            let reason = "it ends before record \(last.nextSequence); the next segment begins at \(first)"
            throw .damaged(path: last.path, offset: last.offset, reason: reason)
        }
        tracker.beginSegment(number)
        recovery.segments += 1
        while let record = try next(&reader, path) {
            if let reason = replay.apply(record) { throw .damaged(path: path, offset: reader.offset, reason: reason) }
            tracker.note(record)
            recovery.records += 1
        }
        let tail = try reader.tail(of: path, isLast: isLast)
        guard reader.nextSequence > first else {
            throw .damaged(path: path, offset: reader.offset, reason: "the segment's first record is not valid")
        }
        let found = SegmentEnd(reader.header, nextSequence: reader.nextSequence)
        try directory.inventory.current.logEnd?.check(found, path: path, in: directory.files)
        written.append(WrittenSegment(header: reader.header, bytes: reader.offset))
        last = End(
            path: path,
            header: reader.header,
            fileBytes: bytes.count,
            offset: reader.offset,
            nextSequence: reader.nextSequence,
            tail: UnsureTail(bytes, reader, tail)
        )
    }

    private func next(_ reader: inout LogSegmentReader, _ path: String) throws(StorageError) -> LogRecord? {
        do throws(WireError) {
            return try reader.next()
        } catch {
            throw .newerFormat(
                path: path,
                detail: "record \(reader.nextSequence) at byte \(reader.offset) is unknown: \(error)"
            )
        }
    }
}

extension LogScan.End {
    /// Removes a torn tail and makes durable what was read: the shards are about to rely on it.
    fileprivate func reopen(_ directory: DataDirectory) throws(StorageError) -> LogPosition {
        try io { () throws(FileFailure) in
            let file = try File(path, O_RDWR, calls: directory.files.calls)
            try tail.makeDurable(in: file)
            try directory.files.syncDirectory(directory.logPath)
            return LogPosition(
                file: file,
                header: header,
                capacity: fileBytes,
                offset: offset,
                nextSequence: nextSequence
            )
        }
    }
}
