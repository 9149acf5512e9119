// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives

/// With Redis as backing store: what the leader hears of it, and what it says in the log.
extension Replica {
    /// Cluster time of the shard, in milliseconds; of a leader.
    package func cacheStamp(_ now: Instant) -> UInt64 { clock.stamp(at: now) }

    mutating func backingStore(_ input: BackingStoreInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch input {
        case .fetched(let fill, let fetch):
            guard fill.epoch == leadership.home.epoch else { return }
            let current: CacheCurrent? =
                switch fetch {
                case .found(let data): state.cache.current(fill.key, found: data, stamp: clock.stamp(at: now))
                case .unreachable: nil
                }
            leadership.home.filled(
                fill.key,
                number: fill.number,
                current,
                homeContext(now),
                into: &leadership.homeEffects
            )
        case .stored(let entries):
            proposeInternal(.cache(.flushed(entries)), now, &effects)
            if !leadership.storeWaiters.isEmpty { noteStored(entries, &effects) }
        case .released(let entries): proposeInternal(.cache(.released(entries)), now, &effects)
        case .changed(let mark): proposeInternal(.cache(.backingStoreChanged(mark)), now, &effects)
        case .fenced(let mark): proposeInternal(.cache(.backingStoreFenced(mark)), now, &effects)
        case .cleared(let version): proposeInternal(.cache(.backingStoreCleared(version)), now, &effects)
        case .lost: leadership.home.backingStoreWasLost()
        case .walked(let walk, let result):
            let response: Response
            switch result {
            case .count(let count):
                response = .cache(.count(UInt64(state.cache.store.figures(of: walk.database).count) &+ count))
            case .page(let keys, let next):
                let fresh = state.cache.keysToName(among: keys)
                response = .cache(.page(fresh, next: next == 0 ? 0 : CacheQuery.backingStoreCursor + next))
            case .failed(let reason): response = .unavailable(.notDone, reason: reason)
            }
            reply(.answer(response), walk.id, to: walk.node, &effects)
        }
        emitHome(now, &effects)
    }

    // MARK: Mode through

    /// How long a caller is kept; whoever still wants to know asks again.
    private static let storeWait = Interval.milliseconds(5_000)
    private static let maxStoreWaiters = 4_096

    mutating func awaitStore(_ waiter: StoreWaiter, _ effects: inout ReplicaEffects) {
        guard waiter.waits(state.cache) else {
            return reply(.answer(.cache(.done)), waiter.id, to: waiter.node, &effects)
        }
        leadership.storeWaiters.removeAll { $0.id == waiter.id }
        guard leadership.storeWaiters.count < Self.maxStoreWaiters else {
            let reason = "too many writes are waiting for the backing store"
            return reply(.answer(.busy(reason: reason)), waiter.id, to: waiter.node, &effects)
        }
        leadership.storeWaiters.append(waiter)
    }

    private mutating func noteStored(_ entries: [CacheKeyVersion], _ effects: inout ReplicaEffects) {
        var stored = LookupTable<CacheKey, CacheVersion>()
        for entry in entries { stored[entry.key] = entry.version }
        settleStoreWaiters(&effects) { waiter in stored[waiter.key].map { $0 >= waiter.version } ?? false }
    }

    /// On each tick: of keys that were removed, or written back by an earlier leader, nothing else is heard.
    mutating func answerStoreWaiters(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.storeWaiters.isEmpty else { return }
        let state = state.cache
        settleStoreWaiters(&effects) { !$0.waits(state) }
        for waiter in leadership.storeWaiters where now.since(waiter.since) >= Self.storeWait {
            reply(.interrupted, waiter.id, to: waiter.node, &effects)
        }
        leadership.storeWaiters.removeAll { now.since($0.since) >= Self.storeWait }
    }

    private mutating func settleStoreWaiters(_ effects: inout ReplicaEffects, _ isStored: (StoreWaiter) -> Bool) {
        var left: [StoreWaiter] = []
        for waiter in leadership.storeWaiters {
            if isStored(waiter) {
                reply(.answer(.cache(.done)), waiter.id, to: waiter.node, &effects)
            } else {
                left.append(waiter)
            }
        }
        leadership.storeWaiters = left
    }
}

/// A write of mode `through` that is committed, and not answered before the backing store has it.
struct StoreWaiter: Sendable {
    var id: RequestID
    var node: NodeID
    var key: CacheKey
    var version: CacheVersion
    var since: Instant

    init(_ id: RequestID, _ node: NodeID, _ key: CacheKey, _ version: CacheVersion, since: Instant) {
        self.id = id
        self.node = node
        self.key = key
        self.version = version
        self.since = since
    }

    /// What is neither dirty nor still prepared has reached the backing store.
    func waits(_ state: CacheState) -> Bool {
        state.store.entry(key, hash: key.hash)?.isDirty == true || state.transactions.isPending(version)
    }
}

/// What a leader is told of Redis.
package enum BackingStoreInput: Sendable {
    case fetched(CacheFill, BackingStoreFetch)
    /// Redis has confirmed these.
    case stored([CacheKeyVersion])
    /// The state need not keep these any longer.
    case released([CacheKeyVersion])
    case changed(BackingStoreMark)
    /// The same store as before, behind a new fence.
    case fenced(BackingStoreMark)
    /// Everything up to this version was removed from Redis.
    case cleared(CacheVersion)
    /// A store that may have lost what it had: nothing that was granted of it may be kept.
    case lost
    case walked(BackingStoreWalk, BackingStoreWalk.Result)
}

package enum BackingStoreFetch: Sendable {
    /// Nil: it has nothing.
    case found(LineData?)
    case unreachable
}

/// Keys of Redis that somebody asked for.
package struct BackingStoreWalk: Sendable, Equatable {
    package enum Kind: Sendable, Equatable {
        /// The keys that the state does not hold.
        case count
        case scan(cursor: UInt64, count: Int)
    }

    package enum Result: Sendable {
        case count(UInt64)
        case page([CacheKey], next: UInt64)
        case failed(reason: String)
    }

    package var id: RequestID
    package var node: NodeID
    package var kind: Kind
    package var database = CacheDatabase.zero
}
