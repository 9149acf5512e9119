// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// Says whether the target's store has room for a number of keys.
struct RoomEstimate {
    private let limit: Int
    private let shards: Int
    private var total = 0
    /// Strings are bound to their shard's share, while collections may borrow from the others.
    private var strings: [ShardID: Int] = [:]
    private var largestOverlap = 0

    /// Returns nil if the target does not tell its limit.
    init?(target: RedisInfo) {
        limit = target.number("maxmemory")
        shards = max(1, target.number("syncline_shards"))
        guard limit > 0 else { return nil }
    }

    /// - Parameter overlap: What the key needs in addition while it is written.
    mutating func add(_ key: CacheKey, bytes: Int, isCollection: Bool, overlap: Int = 0) {
        total += bytes
        largestOverlap = max(largestOverlap, overlap)
        if !isCollection { strings[CacheKey.shard(hash: key.hash, count: shards), default: 0] += bytes }
    }

    var shortage: String? {
        let share = limit / shards
        // Eviction begins this far below the share.
        let usable = share - min(share / 64, 64 << 10)
        if total + largestOverlap > usable * shards {
            return "the keys need more than \(total + largestOverlap) bytes, but cache-store-bytes is \(limit), "
                + "of which \(usable * shards) can be filled"
        }
        guard let fullest = strings.values.max(), fullest > usable else { return nil }
        return "the keys of one shard need \(fullest) bytes, but its share of cache-store-bytes holds \(usable)"
    }
}
