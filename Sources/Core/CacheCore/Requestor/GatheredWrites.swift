// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The logged writes that a loop has read since its last turn. None could leave before the next turn, so each shard's
/// requestor gets its own in one step, and can send them in one message.
package struct GatheredWrites {
    static let maxCalls = 1_024
    static let maxBytes = 1 << 20

    private var calls: [[(key: CacheKey, call: CacheCall)]]
    /// The shards that have writes, and perhaps some whose writes were handed over since.
    private var shards: [ShardID] = []
    private var (count, bytes) = (0, 0)

    package init(shards: Int) { calls = Array(repeating: [], count: shards) }

    /// Whether they should be handed over now, so that this neither takes long nor evades the requestors' limits.
    package var isFull: Bool { count >= Self.maxCalls || bytes >= Self.maxBytes }

    package mutating func append(_ key: CacheKey, _ call: CacheCall, to shard: ShardID) {
        if calls[Int(shard.rawValue)].isEmpty { shards.append(shard) }
        calls[Int(shard.rawValue)].append((key, call))
        count += 1
        bytes += call.bytes
    }

    /// Returns each shard that has writes once. They must be handed over before the next call.
    package mutating func nextShard() -> ShardID? {
        while let shard = shards.popLast() {
            if !calls[Int(shard.rawValue)].isEmpty { return shard }
        }
        (count, bytes) = (0, 0)
        return nil
    }

    /// Must precede every other step of the shard's requestor, so that the writes of a key keep their order.
    package mutating func handOver(
        _ shard: ShardID,
        to requestor: inout CacheRequestor,
        now: Instant,
        into effects: inout RequestorEffects
    ) {
        let place = Int(shard.rawValue)
        guard !calls[place].isEmpty else { return }
        for (key, call) in calls[place] { requestor.write(key, call, now: now, into: &effects) }
        calls[place].clear()
    }
}
