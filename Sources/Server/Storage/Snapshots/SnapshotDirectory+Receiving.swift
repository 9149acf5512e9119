// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization
package import SynclinePrimitives
package import SynclineRaftCore
import SynclineWire

extension SnapshotDirectory {
    /// Adds a chunk of a leader's snapshot to the files it gathers in and returns the offset wanted next, which is the
    /// snapshot's size when all is here. A chunk that was had before changes nothing; one that leaves a gap is not
    /// taken. Segments that this node has already are passed over. An empty chunk only asks. The files outlive a broken
    /// connection and a restart; a chunk of another snapshot starts it over, without those segments that both name.
    ///
    /// A loop calls this, so it waits for no sync. It returns nil while another thread is busy with the shard's files.
    ///
    /// - Throws: `.badChunk`; `.io`, after which the same chunk may be given again. On a full disk the reception starts
    ///   over, because two snapshots that each keep half of the room would wait for each other for ever.
    package func store(_ shard: ShardID, _ chunk: SnapshotChunk) throws(StorageError) -> UInt64? {
        guard Checksum.crc32c(chunk.bytes) == chunk.checksum else {
            throw .badChunk(shard: shard, reason: "its checksum is wrong")
        }
        let metadata = chunk.snapshot
        guard chunk.offset <= metadata.size, UInt64(chunk.bytes.count) <= metadata.size - chunk.offset,
            SnapshotFile.fileBytes(metadata) != nil, metadata.size < 1 << 48
        else { throw .badChunk(shard: shard, reason: "it reaches past the snapshot's end") }
        // A new replica must not take the room that the others count on.
        let folder = folder(shard, usesReserve: reserve.hasClaim(shard))
        return try activity(shard).state.withLockIfAvailable { (state) throws(StorageError) -> UInt64 in
            do throws(StorageError) {
                var reception = try resumed(metadata, folder, state.reception)
                // After a failure the files know best what is there.
                state.reception = nil
                try reception.store(chunk.bytes, at: chunk.offset, folder, bodies)
                state.reception = reception
                return reception.wanted
            } catch {
                if case .badChunk = error { try discard(folder, &state) }
                if error.isForLackOfSpace { try discard(folder, &state) }
                throw error
            }
        }
    }

    private func resumed(
        _ metadata: SnapshotMetadata,
        _ folder: ShardFolder,
        _ current: SnapshotReception?
    ) throws(StorageError) -> SnapshotReception {
        if let current, current.metadata == metadata { return current }
        if current == nil, let found = try SnapshotReception.resume(metadata, folder, bodies) { return found }
        reserve.forgetWritten(folder.shard)
        return try SnapshotReception.begin(metadata, folder)
    }

    /// Throws away what was received. The segments of earlier snapshots stay.
    func discard(_ folder: ShardFolder, _ state: inout ShardActivity.State) throws(StorageError) {
        state.reception = nil
        reserve.forgetWritten(folder.shard)
        try io { () throws(FileFailure) in
            try folder.files.remove(folder.partial)
            for name in try folder.names() where name.hasSuffix(ShardFolder.partSuffix) {
                try folder.files.remove(folder.path + "/" + name)
            }
        }
    }

    /// Checks a completely received snapshot, every block of it that was not here before, and gives it its place
    /// durably. Not for a loop: it waits for the disk.
    ///
    /// - Throws: `.badChunk` when the whole does not add up: what was received is thrown away, and the next `store`
    ///   asks from the beginning.
    package func install(
        _ shard: ShardID,
        _ metadata: SnapshotMetadata
    ) throws(StorageError) -> (state: ByteSource, bodies: BodyManifest) {
        let folder = folder(shard, usesReserve: true)
        do throws(StorageError) {
            guard let reception = try SnapshotReception.resume(metadata, folder, bodies), reception.isWhole,
                let parts = reception.parts
            else { throw .badChunk(shard: shard, reason: "it is not complete") }
            let state = try complete(folder, metadata)
            var segments: [BodySegment] = []
            for part in parts { segments.append(try check(part, folder)) }
            try place(folder, metadata, parts)
            for segment in segments { bodies.register(segment) }
            return (try SnapshotReader(self, shard, metadata).source(of: state), BodyManifest(segments: segments))
        } catch {
            try activity(shard).state.withLock { (state) throws(StorageError) in
                state.reception = nil
                if case .badChunk = error { try discard(folder, &state) }
            }
            throw error
        }
    }

    /// A file that cannot be synced is received again: the next sync would take for written what this one has not.
    private func sync(_ file: borrowing File, _ folder: ShardFolder) throws(FileFailure) {
        do throws(FileFailure) {
            try file.sync()
        } catch {
            _ = folder.files.calls.unlink(file.path)
            throw error
        }
    }

    /// Checks the state section and adds its table durably. Returns the place of the state.
    private func complete(_ folder: ShardFolder, _ metadata: SnapshotMetadata) throws(StorageError) -> Range<Int> {
        let outcome = try io { () throws(FileFailure) in
            let file = try File(folder.partial, O_RDWR, calls: folder.files.calls)
            let outcome = try SnapshotFile.check(file, metadata, isComplete: false)
            if case .success(let content) = outcome {
                let end = SnapshotFile.headerBytes + Int(metadata.stateBytes)
                try file.write(content.table, at: end)
                try file.truncate(to: end + content.table.count)
                try sync(file, folder)
            }
            return outcome
        }
        switch outcome {
        case .success(let content): return content.state
        case .failure(let fault): throw .badChunk(shard: folder.shard, reason: fault.reason)
        }
    }

    /// One segment, durable but for its name.
    private func check(_ part: SnapshotReception.Part, _ folder: ShardFolder) throws(StorageError) -> BodySegment {
        let path = folder.bodies(part.info.name)
        let source = folder.part(part.info.name)
        do throws(StorageError) {
            if part.isPlaced { return try bodies.segment(folder.shard, part.info, path: path) }
            let segment = try BodySegment.open(folder.shard, part.info, at: source, path: path, files: bodies)
            let file = try io { () throws(FileFailure) in try File(source, O_RDWR, calls: folder.files.calls) }
            for block in segment.index.blocks {
                let bytes = try io { () throws(FileFailure) in try file.read(block.length, at: block.offset) }
                do throws(DecodingError) {
                    _ = try BodyBlock(bytes, block)
                } catch {
                    throw StorageError.badChunk(shard: folder.shard, reason: "a body block is not valid: \(error)")
                }
            }
            try io { () throws(FileFailure) in try sync(file, folder) }
            return segment
        } catch .damagedSnapshot(_, let shard, let reason) {
            throw .badChunk(shard: shard, reason: "a body segment is damaged: \(reason)")
        }
    }

    /// Gives the files their names, that of the state last: until then the reception names the others.
    private func place(
        _ folder: ShardFolder,
        _ metadata: SnapshotMetadata,
        _ parts: [SnapshotReception.Part]
    ) throws(StorageError) {
        try activity(folder.shard).state.withLock { (state) throws(StorageError) in
            state.reception = nil
            try io { () throws(FileFailure) in
                try folder.files.makeDirectories(folder.path)
                for part in parts where !part.isPlaced {
                    try folder.files.rename(folder.part(part.info.name), to: folder.bodies(part.info.name))
                }
                // One sync for all the names: none of them counts before the log's record.
                try folder.files.renameDurably(folder.partial, to: folder.snapshot(metadata))
            }
        }
    }
}
