// SPDX-License-Identifier: Apache-2.0

/// Says whether the target's store has room for a number of keys.
struct RoomEstimate {
    private let limit: Int
    private let setting: String
    private var total = 0
    private var largestOverlap = 0

    /// Returns nil if the target does not tell its limit.
    init?(target: RedisInfo) {
        limit = target.number("maxmemory")
        setting = target.isSyncline ? "cache-store-bytes" : "maxmemory"
        guard limit > 0 else { return nil }
    }

    /// - Parameter overlap: What the key needs in addition while it is written.
    mutating func add(bytes: Int, overlap: Int = 0) {
        total += bytes
        largestOverlap = max(largestOverlap, overlap)
    }

    var shortage: String? {
        // Eviction goes down to this size.
        let usable = limit - 2 * min(limit / 64, 64 << 10)
        guard total + largestOverlap > usable else { return nil }
        return "the keys need more than \(total + largestOverlap) bytes, but \(setting) is \(limit), "
            + "of which \(usable) can be filled"
    }
}
