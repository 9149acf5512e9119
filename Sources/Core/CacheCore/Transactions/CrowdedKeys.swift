// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The keys at which a coordinator's commits have lately met other transactions. A commit waits for these first, since
/// it would otherwise prepare all its other shards in vain.
struct CrowdedKeys: Sendable {
    static let capacity = 256
    /// The number of commits after which one tries again without waiting.
    static let credit = 16

    /// The credit that is left, by the key's hash.
    private var credits = OrderedMap<UInt64, Int>()

    mutating func note(_ keys: [CacheKey]) {
        guard keys.count <= ConvoyLimits.memberKeys else { return }
        if credits.count + keys.count > Self.capacity { credits = OrderedMap() }
        for key in keys { credits[key.hash] = Self.credit }
    }

    /// Returns the shards that a commit of these keys should wait for.
    mutating func takeShards(of keys: [CacheKey], in layout: KeyLayout) -> [ShardID] {
        keys.compactMap { key in
            guard let credit = credits[key.hash] else { return nil }
            credits[key.hash] = credit > 1 ? credit - 1 : nil
            return layout.shard(of: key.hash)
        }
    }
}
