// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclinePrimitives
import SynclineWire

package struct LogSettings: Sendable {
    /// Bytes of one segment. Two exist at least: the one in use and the next, prepared ahead.
    package var segmentBytes = 32 << 20
    /// Prepare the next segment, and remove dead ones, on a thread of the log's own. Off: within the calls.
    package var preparesInBackground = true
    /// Told of every sync that had something to write: its time in nanoseconds (write included) and its size.
    package var onSync: (@Sendable (_ nanoseconds: UInt64, _ bytes: Int, _ records: UInt64) -> Void)?
    /// Where the log finds room for a short segment when the disk has none for a whole one.
    var reserve: SnapshotReserve?

    package init() {}
}

/// A shard that keeps the oldest segment alive.
package struct SegmentPin: Equatable, Sendable {
    package var shard: ShardID
    /// The index from which on a snapshot releases the segment.
    package var upTo: LogIndex
}

/// The durable part of a segment.
struct WrittenSegment: Equatable, Sendable {
    let header: SegmentHeader
    var bytes: Int
}

package struct LogStatus: Equatable, Sendable {
    /// The segments with a place in the log, from the oldest to the current one.
    var written: [WrittenSegment] = []
    package var segments: Int { written.count }
    /// Why the next segment cannot be prepared; nil when it can. It is tried again twice a second.
    var unprepared: FileFailure?
    /// Why the last batch cannot be written for the moment, although it has its place; nil when it was.
    var unwritten: FileFailure?
    /// Who holds the oldest segment; empty while there is only one.
    package var pins: [SegmentPin] = []
    /// Sequence of the last record known to be durable.
    package var durableSequence: UInt64 = 0
    /// What the last sync took, its write included; 0 before the first.
    package var lastSyncNanoseconds: UInt64 = 0
    package var failed = false

    /// Set when the log cannot go on for long. What the current segment still holds is the reserve: refuse new work,
    /// and let what ends work (releases, expiries) through.
    package var refusal: FileFailure? { unwritten ?? unprepared }

    /// What new work is refused for.
    package var shortage: Shortage? { refusal.map { $0.shortage ?? .files } }
}

/// The log's state for other threads to read.
package final class LogStatusBoard: Sendable {
    private let status = Mutex(LogStatus())

    package var current: LogStatus { status.withLock { $0 } }

    package var lastSyncNanoseconds: UInt64 { status.withLock { $0.lastSyncNanoseconds } }

    func update(_ body: (inout LogStatus) -> Void) {
        status.withLock { value in body(&value) }
    }
}
