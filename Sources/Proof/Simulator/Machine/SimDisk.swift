// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineSimFiles
import SynclineStorage
import SynclineWire

/// One node's disk, and what the observer has read from its synced bytes. No engine is asked what is durable.
final class SimDisk {
    static let directory = "/data"

    private(set) var files = SimFileSystem()
    /// Whether the log may have become longer since it was last read.
    var isChanged = false
    private var logs: [ShadowLog]
    /// The end of what has been read.
    private(set) var end: (header: SegmentHeader, path: String, offset: Int, sequence: UInt64)?
    private var nextPath = SimDisk.segment(1)

    init(shards: Int) { logs = Array(repeating: ShadowLog(), count: shards) }

    private static func segment(_ number: UInt64) -> String { "\(directory)/wal/\(SegmentKind.log.fileName(number))" }

    /// Each shard's log as it was synced, whatever damage has come since.
    var durable: [ShadowLog] {
        readOn()
        return logs
    }

    func afterPowerCut(_ tear: Tear, _ random: inout SeededRandom) -> SimDisk {
        let left = SimDisk(shards: 0)
        left.logs = durable
        left.end = end
        left.nextPath = nextPath
        left.files = files.afterPowerCut(tear, &random)
        left.isChanged = true
        return left
    }

    /// Must be called before a segment can be removed.
    func readOn() {
        guard exchange(&isChanged, with: false) else { return }
        readRecords()
        while let bytes = files.syncedBytes(of: nextPath), let header = try? LogSegmentReader(bytes).header {
            end = (header, nextPath, SegmentHeader.byteCount, header.firstSequence)
            nextPath = Self.segment(header.number + 1)
            readRecords()
        }
    }

    private func readRecords() {
        guard var place = end, let bytes = files.syncedBytes(of: place.path) else { return }
        defer { end = place }
        while let length = LogSegmentReader.lengthOfRecord(startingWith: Array(bytes.dropFirst(place.offset).prefix(4)))
        {
            let part = Array(bytes[place.offset...].prefix(length))
            var reader = LogSegmentReader(part: part, of: place.header, nextSequence: place.sequence)
            guard let record = try? reader.next() else { return }
            place.offset += length
            place.sequence += 1
            switch record {
            case .hardState(let shard, let state): logs[Int(shard.rawValue)].apply(.hardState(state))
            case .entries(let shard, let entries): logs[Int(shard.rawValue)].apply(.entries(entries))
            case .snapshot(let shard, let metadata): logs[Int(shard.rawValue)].apply(.snapshot(metadata))
            case .reset(let shard, let metadata): logs[Int(shard.rawValue)].apply(.reset(metadata))
            case .replica(let shard, let record): logs[Int(shard.rawValue)].apply(.replica(record))
            case .checkpoint, .closed: break
            }
        }
    }

    /// Returns the paths of the synced files in a folder of the data directory.
    func paths(in folder: String) -> [String] {
        files.syncedNames(in: "\(Self.directory)/\(folder)").map { "\(Self.directory)/\(folder)/\($0)" }
    }

    func hasJournalled(_ key: CacheKey, at version: CacheVersion) -> Bool {
        paths(in: "journal").reversed().contains { path in
            var reader = try? LogSegmentReader(files.syncedBytes(of: path) ?? [], kind: .journal)
            while let body = reader?.nextBody() {
                if case .write(key, _, let found, _) = try? JournalRecord(decoding: body), found >= version {
                    return true
                }
            }
            return false
        }
    }
}
