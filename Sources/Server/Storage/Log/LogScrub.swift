// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineWire

/// One pass over what the log held when the pass began, in steps between which no file is held.
package struct LogScrub: Sendable {
    /// The first damage in each segment, oldest segment first.
    package private(set) var damage: [(segment: UInt64, error: StorageError)] = []

    private let directory: DataDirectory
    private let board: LogStatusBoard
    private var remaining: ArraySlice<WrittenSegment>
    private var offset = 0
    private var nextSequence: UInt64 = 0

    package init(_ directory: DataDirectory, board: LogStatusBoard) {
        self.directory = directory
        self.board = board
        remaining = board.current.written[...]
    }

    /// Whether a start would neither read nor miss the damaged segments.
    package var isMended: Bool {
        let first = directory.inventory.current.firstLogSegment ?? 0
        return damage.allSatisfy { $0.segment < first && !directory.files.exists(path(of: $0.segment)) }
    }

    /// Returns the bytes that it has checked, or nil at the end. It waits for the disk.
    package mutating func step() -> Int? {
        guard let segment = remaining.first else { return nil }
        do throws(StorageError) {
            let bytes = try check(segment)
            offset += bytes
            if bytes > 0 { return bytes }
        } catch {
            // The log may have released the segment meanwhile.
            let isNeeded = board.current.written.contains { $0.header == segment.header }
            if error.isDamage, isNeeded { damage.append((segment.header.number, error)) }
        }
        remaining.removeFirst()
        offset = 0
        return 0
    }

    private func path(of number: UInt64) -> String { SegmentKind.log.path(number, in: directory) }

    /// Returns the length of the valid part at `offset`, which is zero at the segment's end.
    private mutating func check(_ segment: WrittenSegment) throws(StorageError) -> Int {
        let path = path(of: segment.header.number)
        if offset == 0 {
            try? File(path, O_RDONLY, calls: directory.files.calls).uncache(segment.bytes)
            guard try read(SegmentHeader.byteCount, of: path) == segment.header.encoded() else {
                throw .damaged(path: path, offset: 0, reason: "its header is not valid")
            }
            nextSequence = segment.header.firstSequence
            return SegmentHeader.byteCount
        }
        if offset < segment.bytes { return try checkRecords(of: segment, path: path) }
        // The last segment is still being written. In any other, a start accepts only zeros behind the records.
        guard remaining.count > 1 else { return 0 }
        let rest = try read(Scrub.stepBytes, of: path)
        guard rest.allSatisfy({ $0 == 0 }) else {
            throw .damaged(path: path, offset: offset, reason: "there are stray bytes behind its last record")
        }
        return rest.count
    }

    private mutating func checkRecords(of segment: WrittenSegment, path: String) throws(StorageError) -> Int {
        let left = segment.bytes - offset
        var bytes = try read(min(left, Scrub.stepBytes), of: path)
        if let first = LogSegmentReader.lengthOfRecord(startingWith: bytes), first > bytes.count, first <= left {
            bytes = try read(first, of: path)
        }
        var reader = LogSegmentReader(part: bytes, of: segment.header, nextSequence: nextSequence)
        while reader.nextBody() != nil { nextSequence += 1 }
        guard reader.offset > 0 else {
            throw .damaged(path: path, offset: offset, reason: "record \(nextSequence) is not valid")
        }
        return reader.offset
    }

    private func read(_ count: Int, of path: String) throws(StorageError) -> [UInt8] {
        try io { () throws(FileFailure) in
            try File(path, O_RDONLY, calls: directory.files.calls).read(count, at: offset)
        }
    }
}
