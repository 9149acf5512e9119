// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// A Redis that may be out of reach, but loses nothing. As the real scripts do, it refuses older versions and deposed
/// leaders.
struct SimRedis {
    struct Entry {
        var value: [UInt8]?
        var version: CacheVersion
        var expiresAt: WorldTime?
    }

    var entries = LookupTable<CacheKey, Entry>()
    var fences = LookupTable<Int, Term>()
    var downUntil = WorldTime.zero

    func fetch(_ key: CacheKey, now: WorldTime) -> LineData? {
        guard let entry = entries[key], entry.value != nil, entry.expiresAt.map({ now < $0 }) ?? true else {
            return nil
        }
        return LineData(value: entry.value, version: entry.version, remaining: entry.expiresAt?.since(now).milliseconds)
    }
}

/// Leaders write back to Redis and release what it has at once, so that most transactions need it.
extension Simulation {
    func fetchFromRedis(_ fills: [CacheFill], _ node: SimNode, _ shard: Int) {
        guard let transactions else { return }
        for fill in fills {
            probes.hit(.redisFetched)
            let isDown = now < transactions.redis.downUntil
            tell(
                .fetched(fill, isDown ? .unreachable : .found(transactions.redis.fetch(fill.key, now: now))),
                node,
                shard
            )
        }
    }

    func writeBackToRedis(_ node: SimNode, _ local: Instant) {
        guard let transactions, transactions.swarm.hasRedis, now >= transactions.redis.downUntil else { return }
        if phase == .chaos, transactions.random.chance(1, in: 500) {
            return transactions.redis.downUntil =
                now + transactions.random.interval(from: .zero, to: .milliseconds(1_000))
        }
        for host in node.hosted where host.replica.isReadyLeader {
            guard host.replica.raft.term >= transactions.redis.fences[host.shard] ?? .zero else { continue }
            transactions.redis.fences[host.shard] = host.replica.raft.term
            let state = host.replica.state.cache
            guard state.isBackingStoreToClear else {
                writeBack(state.store, stamp: host.replica.cacheStamp(local), node, host.shard, transactions)
                continue
            }
            for key in transactions.keys(of: host.shard).map({ transactions.keys[$0].key })
            where state.clearings.covers(transactions.redis.entries[key]?.version ?? .zero, of: key) {
                transactions.redis.entries[key] = nil
            }
            tell(.cleared(CacheVersion(index: state.clearings.latest)), node, host.shard)
        }
    }

    private func writeBack(
        _ store: CacheStore,
        stamp: UInt64,
        _ node: SimNode,
        _ shard: Int,
        _ transactions: SimTransactions
    ) {
        var (stored, released): ([CacheKeyVersion], [CacheKeyVersion]) = ([], [])
        store.forEach { entry in
            guard transactions.random.chance(1, in: 2) else { return }
            guard entry.isDirty else { return released.append(CacheKeyVersion(entry.key, entry.version)) }
            stored.append(CacheKeyVersion(entry.key, entry.version))
            guard transactions.redis.entries[entry.key]?.version ?? .zero < entry.version else { return }
            let end = entry.expiresAt == 0 ? nil : now + .milliseconds(entry.expiresAt - min(stamp, entry.expiresAt))
            transactions.redis.entries[entry.key] = SimRedis.Entry(
                value: entry.value,
                version: entry.version,
                expiresAt: end
            )
        }
        if !stored.isEmpty { tell(.stored(stored), node, shard) }
        if !released.isEmpty { tell(.released(released), node, shard) }
    }

    /// As in a real node, an answer of Redis counts only in the term in which it was asked for.
    private func tell(_ input: BackingStoreInput, _ node: SimNode, _ shard: Int) {
        guard let transactions, let term = node.replicas[shard]?.replica.raft.term else { return }
        after(transactions.random.interval(from: .microseconds(50), to: .milliseconds(5)), on: node) { [unowned self] in
            guard node.replicas[shard]?.replica.raft.term == term else { return }
            step(.cache(.backingStore(input)), node, shard, node.clock.local(now))
        }
    }
}
