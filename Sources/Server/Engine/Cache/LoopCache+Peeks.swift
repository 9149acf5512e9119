// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

extension LoopCache {
    func suitsPeek(_ key: CacheKey) -> Bool { loop.backingStore == nil && isLogged(key) }

    /// Asks the node's line, then this loop's replica, and then the home.
    func peek(_ keys: [CacheKey], maxBytes: Int, timeout: Interval, completion: @escaping ([LineData?]) -> Void) {
        var found = [LineData?](repeating: nil, count: keys.count)
        guard refusal(of: keys) == nil else { return completion(found) }
        let now = clock.now()
        var room = maxBytes
        var remote = OrderedMap<ShardID, [Int]>()
        for (place, key) in keys.enumerated() where room >= 0 {
            let shard = layout.shard(of: key.hash)
            let hasReplica = isLogged(key)
            if let data = line(of: key)?.0 ?? (hasReplica ? loop.trusted(shard)?.replica.peek(key, now: now) : nil) {
                found[place] = data.fitting(&room)
                counts.hits += 1
            } else if hasReplica {
                if remote.modify(shard, { $0.append(place) }) == nil { remote[shard] = [place] }
                counts.misses += 1
            }
        }
        var open = remote.count
        guard open > 0 else { return completion(found) }
        for (shard, places) in remote {
            let query = CacheQuery.peek(places.map { keys[$0] }, maxBytes: UInt64(clamping: room / remote.count))
            loop.submit(.cache(query), to: shard, timeout: timeout) { response in
                if case .cache(.peeked(let values)) = response {
                    for (place, value) in zip(places, values) { found[place] = value }
                }
                open -= 1
                if open == 0 { completion(found) }
            }
        }
    }
}
