// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineWire

/// A file of the journal as an earlier incarnation left it.
package struct JournalSegment: Sendable, Equatable {
    package var number: UInt64
    /// In the order of their writing; the first is what `JournalSettings.opening` gave.
    package var bodies: [[UInt8]]
    package var bytes: Int

    /// What `Journal.remove` wants to be told.
    package var count: Int { max(0, bodies.count - 1) }
}

package struct JournalRecovery: Sendable {
    /// Oldest first.
    package var segments: [JournalSegment] = []
    /// What was cut off: nobody had been told that it was durable.
    package var tornTail: TornTail?
    var ends: [SegmentEnd] = []
}

extension Journal {
    /// Opens the directory's journal and reads all of it. What is written from now on goes into new files.
    ///
    /// - Throws: `.damaged` when bytes that were durable are not valid, `.lostData` when they are gone; the files are
    ///   then untouched.
    package static func open(
        _ directory: DataDirectory,
        settings: JournalSettings
    ) throws(StorageError) -> (journal: Journal, recovery: JournalRecovery) {
        let files = directory.files
        let names = try io { () throws(FileFailure) in try files.list(directory.journalPath) }
        let numbers = SegmentKind.journal.numbers(among: names)
        for end in directory.inventory.current.journal where !numbers.contains(end.number) {
            throw .missingOrOlder(SegmentKind.journal.path(end.number, in: directory), in: directory.files)
        }
        var recovery = JournalRecovery()
        for number in numbers {
            let tail = try read(number, isLast: number == numbers.last, directory, &recovery)
            guard number == numbers.last, let segment = recovery.segments.last else { continue }
            try io { () throws(FileFailure) in
                let file = try File(SegmentKind.journal.path(number, in: directory), O_RDWR, calls: files.calls)
                try tail.makeDurable(in: file)
                try file.truncate(to: segment.bytes)
                try file.sync()
            }
        }
        // Half made as a process ended; they hold nothing.
        for name in names where name.hasSuffix(temporary) {
            try io { () throws(FileFailure) in try files.removeDurably(directory.journalPath + "/" + name) }
        }
        directory.inventory.note { $0.journal = recovery.ends.suffix(Inventory.maxJournalSegments) }
        let journal = Journal(directory, settings, recovery.segments, lastNumber: numbers.last ?? 0)
        return (journal, recovery)
    }

    private static func read(
        _ number: UInt64,
        isLast: Bool,
        _ directory: DataDirectory,
        _ recovery: inout JournalRecovery
    ) throws(StorageError) -> UnsureTail {
        let path = SegmentKind.journal.path(number, in: directory)
        let bytes = try io { () throws(FileFailure) in try directory.files.readFile(path) } ?? []
        var reader = try LogSegmentReader(bytes, .journal, of: path, number, directory)
        var segment = JournalSegment(number: number, bodies: [], bytes: 0)
        while let body = reader.nextBody() { segment.bodies.append(body) }
        segment.bytes = reader.offset
        recovery.segments.append(segment)
        let tail = try reader.tail(of: path, isLast: isLast)
        let found = SegmentEnd(reader.header, nextSequence: reader.nextSequence)
        for end in directory.inventory.current.journal { try end.check(found, path: path, in: directory.files) }
        // The name of a file without records may not be durable yet.
        if !segment.bodies.isEmpty { recovery.ends.append(found) }
        if case .torn(let count) = tail {
            recovery.tornTail = TornTail(path: path, offset: reader.offset, bytes: count)
        }
        return UnsureTail(bytes, reader, tail)
    }
}
