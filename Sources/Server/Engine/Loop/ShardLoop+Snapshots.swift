// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
package import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// Snapshot files. Writing, installing and loading take long, so they run on the helper thread; reading a chunk and
/// storing one are a single call on a file in the page cache and stay on the loop.
extension ShardLoop {
    /// The length of the log that even the smallest state is allowed.
    private static let leastSegments = 8

    /// With more segments, the shards that hold the oldest one are snapshotted. The log may be as large as the state,
    /// or the disk's writes for a stored byte would grow with the store. But it takes only half of the room that it
    /// has, since it grows on while the snapshots are written. On a full disk everything goes that can.
    var maxSegments: Int {
        guard shortage == nil else { return shortage == .space ? 1 : Self.leastSegments }
        #if PLANTED_BUGS
            if context.configuration.plantedBug == .logBoundInBytes {
                return max(Self.leastSegments, context.snapshotBytes.load(ordering: .relaxed))
            }
        #endif
        let state = context.snapshotBytes.load(ordering: .relaxed) / context.configuration.log.segmentBytes
        return min(max(Self.leastSegments, state), max(1, (disk.segments + spareSegments) / 2))
    }

    func noteSnapshotBytes() {
        let bytes = hosted.reduce(0) { $0 + ($1?.replica.raft.snapshotStateBytes ?? 0) }
        context.snapshotBytes.add(bytes - exchange(&snapshotBytes, with: bytes), ordering: .relaxed)
    }

    func takeSnapshot(_ job: SnapshotJob, _ shard: ShardID) {
        guard let hosted = hosted[Int(shard.rawValue)] else { return }
        // A job that waited would keep all that its shard replaces meanwhile.
        guard mayBeginSnapshot else { return waitingForSnapshot.append(hosted) }
        isWritingSnapshot = true
        let previous = hosted.bodies.manifest
        let context = context
        context.background { [self] in
            defer { post(.perform { $0.snapshotHasEnded() }) }
            do throws(StorageError) {
                let written = try context.snapshots.write(
                    shard,
                    index: job.index,
                    term: job.term,
                    membership: job.membership,
                    previous: previous,
                    SnapshotContents(job)
                )
                context.metrics.raft.snapshotsTaken.increment()
                #if PLANTED_BUGS
                    if context.configuration.plantedBug == .snapshotRemovedEarly {
                        try context.snapshots.removeOlder(shard, than: written.metadata)
                    }
                #endif
                post(.perform { $0.snapshotIsWritten(written.metadata, written.bodies, shard) })
            } catch {
                log.error("a snapshot could not be written", metadata: .failure(error, in: shard))
                switch error {
                case .missingBody where !previous.isDamaged:
                    // Trying again would not help, and meanwhile nothing of the log could go.
                    post(.perform { $0.step(shard, .bodiesDamaged("a snapshot cannot be written: \(error)")) })
                default:
                    // The log still has everything; the next threshold tries again.
                    post(.perform { $0.step(shard, .snapshotFailed) })
                }
            }
        }
    }

    private func snapshotHasEnded() {
        isWritingSnapshot = false
        beginNextSnapshot()
    }

    func beginNextSnapshot() {
        while mayBeginSnapshot, !waitingForSnapshot.isEmpty {
            let next = waitingForSnapshot.removeFirst()
            guard hosted[Int(next.shard.rawValue)] === next else { continue }
            step(next.shard, .snapshotTurn)
            if next.gathered.snapshotJob != nil { return }
        }
    }

    private func snapshotIsWritten(_ metadata: SnapshotMetadata, _ bodies: BodyManifest, _ shard: ShardID) {
        hosted[Int(shard.rawValue)]?.adopt(bodies, at: metadata.index)
        step(shard, .snapshotTaken(metadata))
    }

    /// A voter that is behind is served at once. What fills a learner is held to the cluster's `move-bytes`.
    func readSnapshot(_ read: SnapshotRead, _ shard: ShardID) {
        guard let replica = hosted[Int(shard.rawValue)] else { return }
        guard let learner = replica.replica.raft.membership.learners.first(where: { $0.node == read.to }) else {
            return readChunk(read, shard)
        }
        // A leader that hears nothing for a while asks for the same pieces again.
        guard !replica.pacedReads.contains(read) else { return }
        context.metrics.cluster.moveBytes.increment(by: read.limit)
        if replica.firstFill?.learner != learner { replica.firstFill = (learner, read.snapshot.index) }
        let priority: MovePacer.Priority =
            map.missingCopies(of: shard) > 0
            ? .repair : replica.firstFill?.snapshot == read.snapshot.index ? .background : .catchingUp
        let delay = context.movePacer.withLock {
            $0.delay(for: read.limit, perSecond: map[.moveBytes], priority, now: clock.now())
        }
        replica.pacedReads.append(read)
        loop.assumeIsolated().scheduleTask(in: .nanoseconds(Int64(delay.nanoseconds))) {
            replica.pacedReads.removeAll { $0 == read }
            if self.hosted[Int(shard.rawValue)] === replica { self.readChunk(read, shard) }
        }
    }

    private func readChunk(_ read: SnapshotRead, _ shard: ShardID) {
        var bytes: [UInt8] = []
        var checksum: UInt32 = 0
        do {
            (bytes, checksum) = try context.snapshots.readChunk(
                shard,
                read.snapshot,
                offset: read.offset,
                limit: read.limit
            )
            context.metrics.raft.snapshotBytesSent.increment(by: bytes.count)
        } catch {
            // Compacted away meanwhile, or damaged: empty bytes make the leader start over with the newest.
            log.warning("a snapshot could not be read", metadata: .failure(error, in: shard))
        }
        let input = ReplicaInput.snapshotChunkRead(
            to: read.to,
            read.snapshot,
            offset: read.offset,
            bytes: bytes,
            checksum: checksum
        )
        post(.perform { $0.step(shard, input) })
    }

    func storeSnapshot(_ store: SnapshotStore, _ shard: ShardID) {
        guard let replica = hosted[Int(shard.rawValue)], !replica.isInstalling else { return }
        let metadata = store.chunk.snapshot
        let next: UInt64
        do {
            // The leader repeats a chunk that gets no answer.
            guard let wanted = try context.snapshots.store(shard, store.chunk) else { return }
            next = wanted
        } catch {
            // Damaged on the way, or no room: forget it and ask again from the start.
            log.warning("a snapshot chunk was refused", metadata: .failure(error, in: shard))
            next = 0
        }
        guard next == metadata.size, next > 0 else {
            post(.perform { $0.step(shard, .snapshotChunkStored(from: store.from, metadata, nextOffset: next)) })
            return
        }
        replica.isInstalling = true
        let context = context
        context.background { [self] in
            defer { post(.perform { $0.hosted[Int(shard.rawValue)]?.isInstalling = false }) }
            do {
                let installed = try context.snapshots.install(shard, metadata)
                context.metrics.raft.snapshotsInstalled.increment()
                post(
                    .perform {
                        $0.hosted[Int(shard.rawValue)]?.adopt(installed.bodies, at: metadata.index)
                        $0.step(shard, .snapshotInstalled(from: store.from, metadata, installed.state))
                    }
                )
            } catch {
                // Damaged on the way: forget it and ask for it from the start.
                log.warning("a received snapshot was refused", metadata: .failure(error, in: shard))
                post(.perform { $0.step(shard, .snapshotChunkStored(from: store.from, metadata, nextOffset: 0)) })
            }
        }
    }

    func loadSnapshot(_ load: SnapshotLoad, into replica: HostedReplica) {
        let memoryGuard = context.memoryGuard
        inBackground {
            // The allocator would keep the old state's memory for the thread that had taken it.
            memoryGuard.trim()
            return load.decode()
        } then: { [self] state in
            if hosted[Int(replica.shard.rawValue)] === replica { step(replica.shard, .snapshotLoaded(state)) }
        }
    }
}

extension SnapshotContents {
    package init(_ job: SnapshotJob) {
        self.init(
            state: { job.state.encode(into: &$0) },
            forEachFresh: { (take) throws(StorageError) in
                try job.forEachFreshBody { (id, bytes) throws(StorageError) in
                    var failure: StorageError?
                    bytes.withUnsafeBytes { buffer in
                        do throws(StorageError) { try take(id, buffer) } catch { failure = error }
                    }
                    if let failure { throw failure }
                }
            },
            forEachLive: { job.forEachLiveBody(from: $0, $1) }
        )
    }
}
