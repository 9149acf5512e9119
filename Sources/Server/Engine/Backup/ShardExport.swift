// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

/// Turns a replica of a shard into the records of a backup, one at a time. It writes nothing, so it works on a full
/// disk.
struct ShardExport: Sendable {
    let shard: ShardID
    let copy: SnapshotJob
    private(set) var nextPart: UInt64 = 0
    /// The segments, kept readable even if later snapshots remove their files.
    private let segments: BodyStore
    /// The rest of the state, while it is being encoded.
    private var pieces: StatePieces?
    private var unsentState: ArraySlice<UInt8> = []
    private var unsentEntries: ArraySlice<Entry>
    private var nextID: UInt64 = 0

    init(_ copy: SnapshotJob, of hosted: HostedReplica) {
        (shard, self.copy) = (hosted.shard, copy)
        segments = BodyStore(hosted.bodies.manifest)
        unsentEntries = copy.entries[...]
    }

    /// Encodes and reads from the disk, so it must not run on a loop.
    mutating func next() throws(StorageError) -> BackupRecord {
        if nextPart == 0 { pieces = StatePieces(of: copy) }
        nextPart += 1
        while unsentState.count < BackupRecord.usualBytes, pieces != nil {
            if let piece = pieces?.next() { unsentState += piece } else { pieces = nil }
        }
        guard unsentState.isEmpty else {
            defer { unsentState = unsentState.dropFirst(BackupRecord.usualBytes) }
            return .state(Array(unsentState.prefix(BackupRecord.usualBytes)))
        }
        var (bodies, size) = ([BackupRecord.Body](), 0)
        while size < BackupRecord.usualBytes, let more = try bodiesOfNextBlock() ?? bodiesOfNextEntry() {
            bodies += more
            size += more.reduce(0) { $0 + $1.bytes.count + MemoryLayout<BackupRecord.Body>.stride }
        }
        guard bodies.isEmpty else { return .bodies(bodies) }
        return .end(keys: UInt64(copy.state.cache.store.count), messages: UInt64(copy.state.queues.messageCount))
    }

    /// Returns nil when the remaining messages are in the log.
    private mutating func bodiesOfNextBlock() throws(StorageError) -> [BackupRecord.Body]? {
        let firstInLog = copy.entries.first.map { MessageID(entry: $0.index, ordinal: 0).rawValue } ?? .max
        var (ids, place) = ([UInt64](), BodyBlockRef?.none)
        copy.forEachLiveBody(from: nextID) { [segments] id in
            guard id < firstInLog, id <= place?.lastID ?? .max else { return false }
            ids.append(id)
            place = place ?? segments.block(containing: id)
            return place != nil
        }
        guard let last = ids.last else { return nil }
        guard let place else { throw .missingBody(shard: shard, id: last) }
        nextID = last + 1
        let block = try segments.read(place)
        return try ids.map { [shard] id throws(StorageError) in
            guard let bytes = block.body(of: id) else { throw .missingBody(shard: shard, id: id) }
            return BackupRecord.Body(id: id, bytes: bytes)
        }
    }

    private mutating func bodiesOfNextEntry() -> [BackupRecord.Body]? {
        unsentEntries.popFirst().map(copy.liveBodies)?.map { BackupRecord.Body(id: $0, bytes: $1) }
    }
}
