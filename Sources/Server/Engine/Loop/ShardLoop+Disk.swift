// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

/// What a loop has last seen of the disk.
struct DiskStanding {
    /// The bytes that neither the log nor the next snapshots need, and the log's segments at that moment.
    var surplusBytes = Int.max / 2
    var segments = 0
    var isAdjusting = false
    /// The bytes of the snapshots whose records are on their way to the log. The older ones stay until then.
    var unrecordedBytes = 0
    /// The time until which the loop's last snapshot may still free a part of the log.
    var freesUntil = Instant.zero
}

/// Keeps room on the disk for the next snapshots, and the log within the rest.
extension ShardLoop {
    /// The further segments that the log could begin. A value that is longer than a segment gets one of its own.
    var spareSegments: Int {
        let segmentBytes = context.configuration.log.segmentBytes
        return max(0, disk.surplusBytes - max(0, CacheLimits.valueBytes - segmentBytes)) / segmentBytes
    }

    /// The reserve has room for one more snapshot at a time.
    var mayBeginSnapshot: Bool { !isWritingSnapshot && disk.unrecordedBytes <= max(0, disk.surplusBytes) / 2 }

    /// Due ten times a second.
    func measureDisk() {
        guard hasShards else { return }
        let reserve = context.snapshots.reserve
        for case let hosted? in hosted where hosted.measure() {
            // The bodies that are still in the log are copied out of it.
            let freshBytes = min(hosted.size.bodyBytes, hosted.replica.raft.bytesSinceSnapshot)
            let lastBytes = hosted.replica.raft.snapshotStateBytes
            reserve.expect(hosted.shard, nextBytes: hosted.size.stateBytes + freshBytes, lastBytes: lastBytes)
        }
        disk.surplusBytes = reserve.surplusBytes
        guard !disk.isAdjusting, reserve.isOffSize else { return }
        disk.isAdjusting = true
        context.workers.map.submit { [self] in
            reserve.adjust()
            post(.perform { $0.disk.isAdjusting = false })
        }
    }

    /// Due on each tick. Returns whether the disk is too full for the node to grow.
    func watchDisk(_ log: LogStatus, now: Instant) -> Bool {
        let hasChanged = exchange(&disk.segments, with: log.segments) != log.segments
        // On a tight disk, a fast writer could otherwise take the rest between two looks.
        if hasChanged || shortage == nil && spareSegments < 2 { measureDisk() }
        if isWritingSnapshot { disk.freesUntil = now + .milliseconds(1_000) }
        // Clients wait for the snapshot, instead of filling the last segment and being refused.
        if spareSegments == 0, log.segments > 1, now < disk.freesUntil, shortage == nil {
            context.budget.commits.pause()
        }
        return disk.surplusBytes < 0
    }
}
