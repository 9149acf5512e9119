// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
package import SynclinePrimitives
package import SynclineRaftCore

/// One pass over a shard's snapshot, in steps between which no file is held. Damage goes to `onDamage`.
package struct Scrub: Sendable {
    static let stepBytes = 256 << 10

    private let shard: ShardID
    /// What was written after the pass began is left to the next one.
    private let first: SnapshotMetadata
    private let lastID: UInt64?
    private var stateOffset = 0
    private var nextID: UInt64 = 0

    package init(_ shard: ShardID, _ snapshot: SnapshotMetadata, _ bodies: BodyManifest) {
        (self.shard, first, lastID) = (shard, snapshot, bodies.segments.last?.info.lastID)
    }

    /// Returns the bytes that it has read, or nil at the end. It waits for the disk.
    package mutating func step(in directory: SnapshotDirectory, _ bodies: BodyManifest) -> Int? {
        if stateOffset < first.stateBytes { return checkState(directory) }
        guard let lastID, nextID <= lastID, let segment = bodies.segments.first(where: { $0.info.lastID >= nextID }),
            let start = segment.index.blocks.firstIndex(bisecting: { $0.lastID >= nextID })
        else { return nil }
        if start == 0 { checkFrame(of: segment) }
        var bytes = 0
        for position in start..<segment.index.blocks.count where bytes < Self.stepBytes {
            let block = segment.index.blocks[position]
            try? segment.openFile().file.uncache(block.length, at: block.offset)
            _ = try? segment.readRaw(position)
            (bytes, nextID) = (bytes + block.length, block.lastID + 1)
        }
        return bytes
    }

    private mutating func checkState(_ directory: SnapshotDirectory) -> Int {
        let range = stateOffset..<min(Int(first.stateBytes), stateOffset + Self.stepBytes)
        let path = directory.folder(shard).snapshot(first)
        stateOffset = range.upperBound
        do throws(StorageError) {
            if range.lowerBound == 0 { try? File(path, O_RDONLY, calls: directory.bodies.files.calls).uncache() }
            _ = try SnapshotReader(directory, shard, first).read(range)
        } catch {
            stateOffset = Int(first.stateBytes)
            if error.isDamage, directory.isNewest(first, of: shard) { directory.settings.onDamage(shard, error) }
        }
        return range.count
    }

    private func checkFrame(of segment: BodySegment) {
        do throws(StorageError) {
            _ = try BodySegment.open(shard, segment.info, at: segment.path, path: segment.path, files: segment.files)
        } catch {
            if error.isDamage, !segment.isRemoved { segment.note(error, block: nil) }
        }
    }
}

extension SnapshotDirectory {
    /// A snapshot's files go when there is a newer one, or when the replica is deleted.
    fileprivate func isNewest(_ snapshot: SnapshotMetadata, of shard: ShardID) -> Bool {
        guard !activity(shard).state.withLock({ $0.isEmptied }), let all = try? list(shard) else { return false }
        return all.allSatisfy { $0.index <= snapshot.index }
    }
}

extension StorageError {
    var isDamage: Bool {
        if case .io(let failure) = self { failure.code == EIO || failure.code == ENOENT } else { true }
    }
}
