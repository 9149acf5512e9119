// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// How snapshots and message bodies are laid out on disk. Sizes are in bytes.
package struct SnapshotSettings: Sendable {
    /// The size past which a body segment does not grow: it is ended before.
    package var segmentBytes = 64 << 20
    /// Bodies are checked, read and cached in blocks up to this; a longer body has a block to itself.
    package var blockBytes = 64 << 10
    /// Adjacent segments that are smaller than this together may be made one.
    package var mergeBytes = 8 << 20
    /// The most that one system call writes.
    package var pieceBytes = 1 << 20
    /// The bytes written to a file between two syncs, so that the log's syncs on the same disk do not wait behind a
    /// whole snapshot.
    package var syncBytes = 4 << 20
    /// What the reserve keeps beyond the room for the next snapshots, or 0 to keep no reserve.
    package var reserveBytes = 4 << 20
    /// The most that one snapshot copies out of old body segments.
    var rewriteBytes = Int.max
    /// Segment files kept open for reading. Those of removed segments still in use come on top.
    package var openFiles = 128
    /// The time without a read after which a transfer's files are released.
    package var readerIdleNanoseconds: UInt64 = 60_000_000_000
    /// The same once a newer snapshot of the shard is being read.
    package var supersededIdleNanoseconds: UInt64 = 5_000_000_000
    /// The same on a disk that has no room to spare for it.
    package var tightIdleNanoseconds: UInt64 = 250_000_000
    /// What any thread calls that finds damage in a snapshot's files.
    package var onDamage: @Sendable (ShardID, StorageError) -> Void = { _, _ in }
    /// Monotonic, in nanoseconds.
    package var clock: @Sendable () -> UInt64 = { MonotonicClock.nanoseconds() }

    package init() {}
}
