// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Chooses the keys that a home evicts. It goes round the store in the order of the hashes, which makes each stretch a
/// random sample, and takes the least valuable of each.
struct StoreEvictor: Sendable {
    private struct Candidate {
        var record: StoreRecord
        var worth: UInt64
    }

    /// The candidates for each victim, and the fewest that are compared.
    private static var sampling: Int { 8 }
    private static var smallestSample: Int { 128 }
    /// The most records that one step looks at, and the most victims that wait for the log.
    static var maxVisits: Int { 8_192 }
    static var maxPending: Int { 4_096 }

    var uses = KeyUses()
    var restsUntil = Instant.zero
    /// The hash at which the next sample begins.
    private var cursor: UInt64 = 0
    /// The bytes of each victim that is not removed yet, by its hash.
    private var pending = LookupTable<UInt64, Int>()
    private(set) var pendingBytes = 0

    mutating func begin(_ key: CacheKey, bytes: Int) {
        pendingBytes += bytes - (pending[key.hash] ?? 0)
        pending[key.hash] = bytes
    }

    mutating func end(_ key: CacheKey) { pendingBytes -= pending.removeValue(forKey: key.hash) ?? 0 }

    mutating func endAll() { (pending, pendingBytes) = (LookupTable(), 0) }

    /// Returns the bytes to free now. Eviction begins one reserve below the limit and goes down to two, so that it is
    /// ahead of the writes and comes in batches.
    func need(_ store: CacheStore, limit: Int) -> Int {
        let room = max(0, limit - (store.bytes - store.evictableBytes))
        let (held, reserve) = (store.evictableBytes - pendingBytes, min(room / 64, 64 << 10))
        return held > room - reserve && pending.count < Self.maxPending ? held - (room - 2 * reserve) : 0
    }

    /// Returns victims for at most about `need` bytes.
    /// - Parameter isFree: Whether nothing else is being done with the key.
    mutating func choose(
        from store: CacheStore,
        need: Int,
        limit: Int,
        at index: UInt64,
        sparing others: [StorePolicies] = [],
        isFree: (CacheKey) -> Bool
    ) -> [(key: CacheKey, version: CacheVersion, bytes: Int)] {
        // The candidates point into the store.
        defer { withExtendedLifetime(store) {} }
        let ranked = sample(store, need: need, at: index, sparing: others)
        var victims: [(key: CacheKey, version: CacheVersion, bytes: Int)] = []
        var need = need
        // A value that nearly fills the shard stays while it fits, unless all others are worth more.
        let largest = store.bytes - pendingBytes > limit ? .max : limit / 2
        let least = ranked.count > 1 ? ranked[0].start : nil
        for record in ranked where need > 0 && victims.count <= ranked.count / Self.sampling {
            guard record.cost <= largest || record.start == least, pending[record.hash] == nil,
                case let key = record.key, isFree(key)
            else {
                continue
            }
            victims.append((key, record.version, record.cost))
            need -= record.cost
        }
        return victims
    }

    /// Returns the next candidates, the least valuable first.
    private mutating func sample(_ store: CacheStore, need: Int, at index: UInt64, sparing others: [StorePolicies])
        -> [StoreRecord]
    {
        var (byUse, byExpiry): ([Candidate], [Candidate]) = ([], [])
        var (visits, bytes) = (min(Self.maxVisits, store.count), 0)
        var wantsMore: Bool {
            visits > 0 && (byUse.count + byExpiry.count < Self.smallestSample || bytes < need * Self.sampling)
        }
        for _ in 0..<Self.maxVisits {
            guard wantsMore else { break }
            cursor = store.visitStretch(at: cursor, limit: Self.maxVisits) { record in
                visits -= 1
                guard others.allSatisfy({ $0.policy(of: record) != .noEviction }) else { return }
                switch store.policies.policy(of: record) {
                case .noEviction: return
                case .volatileTTL: byExpiry.append(Candidate(record: record, worth: record.expiresAt))
                case .allKeysLRU, .volatileLRU:
                    // A key that has been read ages half as fast, since most keys that were only written never are.
                    let written = 2 * (index - min(index, record.version.index))
                    let age = min(written, uses.age(of: KeyTag(record.hash), at: index) ?? .max)
                    byUse.append(Candidate(record: record, worth: ~age))
                }
                bytes += record.cost
            }
        }
        byUse.sort { $0.worth < $1.worth }
        byExpiry.sort { $0.worth < $1.worth }
        guard !byUse.isEmpty, !byExpiry.isEmpty else { return (byUse + byExpiry).map(\.record) }
        // Ages and expiries do not compare, so each kind gives up the same share of its keys.
        let ranks = [byUse, byExpiry].flatMap { kind in
            kind.enumerated().map { Candidate(record: $1.record, worth: UInt64((2 * $0 + 1) << 20 / kind.count)) }
        }
        return ranks.sorted { $0.worth < $1.worth }.map(\.record)
    }
}
