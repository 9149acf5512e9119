// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Chooses the keys that a home evicts. It goes round the store in the order of the hashes, which makes each stretch a
/// random sample, and takes the least valuable of each.
struct StoreEvictor: Sendable {
    private struct Candidate {
        var record: StoreRecord
        var worth: UInt64
        /// The milliseconds that count against a key that goes by its uses.
        var age: UInt64?
    }

    /// The candidates for each victim, and the fewest that are compared.
    private static var sampling: Int { 8 }
    private static var smallestSample: Int { 128 }
    /// The most records that one step looks at, and the most victims that wait for the log.
    static var maxVisits: Int { 8_192 }
    static var maxPending: Int { 4_096 }

    var uses = KeyUses()
    var timeline = LogTimeline()
    var restsUntil = Instant.zero
    private(set) var offer: EvictionOffer?
    /// The time of the offer, or zero if keys have been evicted since.
    var offeredAt = Instant.zero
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
    static func excess(evictable: Int, kept: Int, limit: Int) -> Int {
        let room = max(0, limit - kept)
        let reserve = min(room / 64, 64 << 10)
        return evictable > room - reserve ? evictable - (room - 2 * reserve) : 0
    }

    var isSaturated: Bool { pending.count >= Self.maxPending }

    /// Returns victims for at most about `need` bytes.
    /// - Parameters:
    ///   - largest: The size above which a value stays, unless all others are worth more.
    ///   - isFree: Whether nothing else is being done with the key.
    mutating func choose(
        from store: CacheStore,
        need: Int,
        largest: Int = .max,
        minimumAge: UInt64 = 0,
        at index: UInt64,
        sparing others: [StorePolicies] = [],
        isFree: (CacheKey) -> Bool
    ) -> [(key: CacheKey, version: CacheVersion, bytes: Int)] {
        // The candidates point into the store.
        defer { withExtendedLifetime(store) {} }
        let ranked = sample(store, need: need, at: index, sparing: others)
        var victims: [(key: CacheKey, version: CacheVersion, bytes: Int)] = []
        var need = need
        let least = ranked.count > 1 ? ranked[0].record.start : nil
        for candidate in ranked where need > 0 && victims.count <= ranked.count / Self.sampling {
            let record = candidate.record
            guard record.cost <= largest || record.start == least, candidate.age ?? .max >= minimumAge,
                pending[record.hash] == nil, case let key = record.key, isFree(key)
            else {
                continue
            }
            victims.append((key, record.version, record.cost))
            need -= record.cost
        }
        return victims
    }

    /// Looks at the keys among which `choose` will choose next.
    mutating func renewOffer(
        from store: CacheStore,
        at index: UInt64,
        sparing others: [StorePolicies],
        isFree: (CacheKey) -> Bool
    ) {
        defer { withExtendedLifetime(store) {} }
        let start = cursor
        let ranked = store.evictableBytes > pendingBytes ? sample(store, need: 0, at: index, sparing: others) : []
        let typical = ranked.dropFirst(ranked.count / Self.sampling / 2).first {
            pending[$0.record.hash] == nil && isFree($0.record.key)
        }
        offer = typical.map { EvictionOffer(age: $0.age, bytes: $0.record.cost) }
        if offer != nil { cursor = start }
    }

    /// Returns the next candidates, the least valuable first.
    private mutating func sample(_ store: CacheStore, need: Int, at index: UInt64, sparing others: [StorePolicies])
        -> [Candidate]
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
                case .volatileTTL: byExpiry.append(Candidate(record: record, worth: Expiry.time(of: record.expiresAt)))
                case .allKeysLRU, .volatileLRU: byUse.append(aged(record, at: index))
                }
                bytes += record.cost
            }
        }
        byUse.sort { $0.worth < $1.worth }
        byExpiry.sort { $0.worth < $1.worth }
        guard !byUse.isEmpty, !byExpiry.isEmpty else { return byUse + byExpiry }
        // Ages and expiries do not compare, so each kind gives up the same share of its keys.
        let ranks = [byUse, byExpiry].flatMap { kind in
            kind.enumerated().map {
                Candidate(record: $1.record, worth: UInt64((2 * $0 + 1) << 20 / kind.count), age: $1.age)
            }
        }
        return ranks.sorted { $0.worth < $1.worth }
    }

    private func aged(_ record: StoreRecord, at index: UInt64) -> Candidate {
        // A key that has been read ages half as fast, since most keys that were only written never are.
        let written = 2 * timeline.age(ofEntry: record.version.index)
        let read = uses.age(of: KeyTag(record.hash), at: timeline.now) ?? .max
        let age = min(written, read)
        // The log orders the keys of one millisecond.
        let entries = read <= written ? 0 : min(index - min(index, record.version.index), 0xfffff)
        return Candidate(record: record, worth: ~(age << 20 | entries), age: age)
    }
}
