// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineStorage

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// Reads the shards of a backup in turn, so that only one of them is in memory.
struct BackupShards {
    /// One shard as it was at the backup.
    struct Shard {
        let id: ShardID
        let state: ShardState
        /// The Unix time of the backup in milliseconds.
        fileprivate let taken: UInt64

        /// Returns the Unix time in milliseconds of a moment in the shard's own time. Old shards have no calendar.
        func date(of stamp: UInt64) -> UInt64 {
            state.calendar.date(of: stamp) ?? taken &+ (stamp - min(stamp, state.stamp))
        }

        /// Returns the milliseconds from now until that moment, or nil if it has passed.
        func time(until stamp: UInt64) -> Int64? {
            let left = Int64(clamping: date(of: stamp)) - WallClock.milliseconds
            return stamp > state.stamp && left > 0 ? left : nil
        }
    }

    /// The decoder of a state takes its bytes from here.
    private final class SharedReader: Sendable {
        let reader: Mutex<BackupReader>

        init(_ reader: BackupReader) { self.reader = Mutex(reader) }
    }

    let header: BackupHeader
    private let shared: SharedReader
    /// It runs ahead and measures each state, which can then be decoded without being in memory twice.
    private var scout: BackupReader
    private var passed: UInt32 = 0
    private var hasBodiesLeft = false

    init(path: String) throws {
        var status = stat()
        // The failure to open a missing file has its own message.
        guard path != "-", stat(path, &status) != 0 || status.st_mode & S_IFMT != S_IFIFO else {
            throw BackupError("the backup is checked before it is used, so it cannot come from a pipe", "name a file")
        }
        scout = try BackupReader(path: path)
        header = try scout.header()
        var reader = try BackupReader(path: path)
        _ = try reader.header()
        shared = SharedReader(reader)
    }

    /// Returns nil once the whole file has been read and checked.
    mutating func next() throws -> Shard? {
        guard passed < header.shardCount else {
            try scout.finish()
            return nil
        }
        while try nextBodies() != nil {}
        let id = ShardID(UInt16(passed))
        let bytes = try scout.skipState()
        try scout.forEachBody { _ in }
        passed += 1
        hasBodiesLeft = true
        return Shard(id: id, state: try state(of: id, bytes: bytes), taken: header.time * 1_000)
    }

    /// Returns more messages of the last shard, or nil after all.
    mutating func nextBodies() throws -> [BackupRecord.Body]? {
        let bodies = hasBodiesLeft ? try shared.reader.withLock { try $0.nextBodies() } : nil
        hasBodiesLeft = bodies != nil
        return bodies
    }

    private func state(of shard: ShardID, bytes: Int) throws -> ShardState {
        let source = ByteSource(count: bytes) { [shared] offset throws(DecodingError) in
            guard let piece = try? shared.reader.withLock({ try $0.nextPieceOfState() }),
                !piece.isEmpty, piece.count <= bytes - offset
            else { throw .unreadable(reason: "the file has changed, or cannot be read again") }
            return piece
        }
        do {
            let limits = ShardLimits(isCacheWrittenBack: header.usesRedis)
            let state = try ShardState(reading: ByteReader(source), shard: shard, limits: limits, index: IndexLayout())
            _ = try shared.reader.withLock { try $0.skipState() }
            return state
        } catch let error as DecodingError {
            throw BackupError(
                "shard \(shard.rawValue) of the backup cannot be understood (\(error))",
                "use a version of syncline that is at least that of the backup's cluster"
            )
        }
    }
}
