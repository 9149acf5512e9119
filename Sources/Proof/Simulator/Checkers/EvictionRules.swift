// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica

/// Checks which keys the logs evict, and turns the evictions into removals for the history.
struct EvictionRules {
    static let policies = StorePolicies("allkeys-lru,n=noeviction,x=volatile-ttl,x1=volatile-lru") ?? .none

    private var prepared: [(id: TransactionID, shard: Int, keys: [CacheKey])] = []
    private var evictions: [(key: CacheKey, version: CacheVersion, at: WorldTime)] = []

    /// What `policies` means, said without the code under test.
    private static func allows(_ entry: CacheEntry) -> Bool {
        entry.key.name[0] == UInt8(ascii: "x") ? entry.expiresAt != 0 : entry.key.name[0] != UInt8(ascii: "n")
    }

    /// Writes that were under way together may take a store above its limit with keys that must stay.
    static func owesEviction(_ states: [ShardState], limit: Int) -> Bool {
        var hasVictim = false
        for state in states {
            state.cache.store.forEach { hasVictim = hasVictim || allows($0) }
        }
        return hasVictim && states.reduce(0) { $0 + $1.cache.store.bytes } > limit
    }

    mutating func apply(
        _ outcome: Witness.Outcome,
        _ witness: Witness,
        now: WorldTime,
        _ violations: inout ViolationLog
    ) {
        if case .cache(.commit(.prepare(let id, _, let part))) = outcome.envelope.command {
            prepared.append((id, witness.shard, part.steps.map(\.key)))
        }
        prepared.removeAll { $0.shard == witness.shard && !witness.state.cache.transactions.isPrepared($0.id) }
        for entry in outcome.evicted {
            let isPrepared = prepared.contains { $0.keys.contains(entry.key) }
            violations.expect(!isPrepared, .eviction, "\(entry.key) is evicted while it is prepared")
            violations.expect(Self.allows(entry), .eviction, "\(entry.key) is evicted against its policy")
            evictions.append((entry.key, witness.state.cache.version(at: outcome.index), now))
        }
    }

    /// An eviction begins when it is committed, and has ended when somebody is told of it or of a later version.
    func removals(in history: [CacheHistoryOperation], client: Int, end: WorldTime) -> [CacheHistoryOperation] {
        guard !evictions.isEmpty else { return [] }
        return CacheHistory.byKey(history).flatMap { key, positions in
            evictions.filter { $0.key == key }.map { _, version, start in
                let later = positions.filter { history[$0].version ?? .zero >= version }
                return CacheHistoryOperation(
                    client: client,
                    key: key,
                    action: .change(.remove(condition: .always, wantsOld: false)),
                    invokedAt: start.nanoseconds,
                    returnedAt: later.compactMap { history[$0].returnedAt }.min() ?? end.nanoseconds,
                    outcome: .answer(.count(1)),
                    version: version
                )
            }
        }
    }
}
