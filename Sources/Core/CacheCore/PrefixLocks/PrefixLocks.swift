// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A home's prefix locks, for the transactions that list keys and that no leader runs (docs/COHERENCE.md).
///
/// A lock first gets its turn among those that overlap it. Once it is closed, new writes of its keys wait, and it is
/// granted when the earlier ones have taken effect.
///
/// 1. Every entry that writes one of its keys after the grant is noticed. So a write that slips past the closed lock
///    costs the transaction an attempt, and never its isolation.
/// 2. The writers that a lock has kept waiting get their turn before the next one closes.
struct PrefixLocks: Sendable {
    enum Stage: Sendable, Equatable {
        case queued
        /// It has its turn, and keeps no writer out yet.
        case open
        /// The entries up to this index may write its keys.
        case draining(through: UInt64)
        case granted(HoldStamp)
    }

    struct Lock: Sendable {
        let id: TransactionID
        let prefix: KeyPrefix
        let node: NodeID
        var until: Instant
        var stage = Stage.queued
        /// The request that has no answer yet, and whether that wants it closed.
        var request: (id: RequestID, closes: Bool)?
        /// The prepared transaction that it was last seen to wait for.
        var awaited: TransactionID?
        fileprivate var closedAt = Instant.zero
        fileprivate(set) var hasBlocked = false
        /// The transaction in pieces that has written its keys since the grant. That may be its own.
        fileprivate var writer: TransactionID?
        fileprivate var isBroken = false

        fileprivate var isClosed: Bool { stage != .queued && stage != .open }
    }

    /// Only the first so many locks can have their turn, since each write is compared with them.
    static let maxActive: Int = 16
    private static let longestPause = Interval.milliseconds(100)

    private(set) var locks: [Lock] = []
    private var closesFrom = Instant.zero

    var isEmpty: Bool { locks.isEmpty }
    var activePlaces: Range<Int> { 0..<min(locks.count, Self.maxActive) }

    subscript(place: Int) -> Lock {
        get { locks[place] }
        _modify { yield &locks[place] }
    }

    /// A repetition keeps the lock's place.
    mutating func request(_ call: TransactionCall, _ prefix: KeyPrefix, closes: Bool, until: Instant) {
        let place = locks.firstIndex { $0.id == call.request.id } ?? locks.count
        if place == locks.count {
            locks.append(Lock(id: call.request.id, prefix: prefix, node: call.from, until: until))
        }
        locks[place].until = until
        if closes || locks[place].request?.closes != true { locks[place].request = (call.id, closes) }
    }

    mutating func renew(_ id: TransactionID, until: Instant) {
        if let place = locks.firstIndex(where: { $0.id == id }) { locks[place].until = until }
    }

    func hasTurn(_ place: Int) -> Bool { !locks[..<place].contains { $0.prefix.overlaps(locks[place].prefix) } }

    /// Returns false while the writers have their turn.
    mutating func close(_ place: Int, drainingThrough index: UInt64, now: Instant) -> Bool {
        invariant(locks[place].stage == .open, "a prefix lock closes out of turn")
        guard now >= closesFrom else { return false }
        locks[place].stage = .draining(through: index)
        locks[place].closedAt = now
        return true
    }

    /// Returns whether a write of the key has to wait.
    @inline(never) mutating func blocks(_ key: CacheKey) -> Bool {
        guard let place = activePlaces.first(where: { locks[$0].isClosed && locks[$0].prefix.contains(key) }),
            !PlantedPrefixBug.prefixWritesUnnoticed.isPlanted
        else { return false }
        locks[place].hasBlocked = true
        return true
    }

    @inline(never) mutating func notePlaced(_ proposal: HomeProposal, at index: UInt64) {
        for place in activePlaces where locks[place].isClosed && proposal.writes(in: locks[place].prefix) {
            if case .draining = locks[place].stage {
                locks[place].stage = .draining(through: index)
            } else if case .commit(.piece(let id, _, _)) = proposal.command, locks[place].writer ?? id == id {
                locks[place].writer = id
            } else {
                locks[place].isBroken = true
            }
        }
    }

    /// Returns whether only the transaction has written under the prefix since the grant with this stamp.
    func hasStood(_ stamp: HoldStamp, for id: TransactionID) -> Bool {
        locks.contains { lock in
            lock.stage == .granted(stamp)
                && (!lock.isBroken && lock.writer ?? id == id || PlantedPrefixBug.prefixWritesUnnoticed.isPlanted)
        }
    }

    mutating func remove(now: Instant, where hasEnded: (Lock) -> Bool) -> [Lock] {
        let ended = locks.filter(hasEnded)
        locks.removeAll(where: hasEnded)
        for lock in ended where lock.hasBlocked {
            closesFrom = max(closesFrom, now + min(now.since(lock.closedAt), Self.longestPause))
        }
        return ended
    }
}

extension HomeProposal {
    /// Expiry and eviction do not count, and neither does an owner's data, whose keys exist before and after.
    fileprivate func writes(in prefix: KeyPrefix) -> Bool {
        switch command {
        case .write(let key, _): prefix.contains(key)
        case .sets: sets.contains { prefix.contains($0.key) }
        case .effects(let sets): sets.contains { $0.writes.contains { $0.change.changes(prefix) } }
        case .commit(.commit(let part)), .commit(.prepare(_, _, let part)), .commit(.decide(_, _, let part)),
            .commit(.piece(_, _, let part)):
            part.steps.contains { $0.isWrite && prefix.contains($0.key) }
        default: false
        }
    }
}

extension KeyChange {
    func changes(_ prefix: KeyPrefix) -> Bool { effect.isChange && prefix.contains(key) }
}

enum PlantedPrefixBug: String, Plantable {
    /// A lock is granted before the earlier writes of its keys have taken effect.
    case prefixUndrained
    /// Writes pass a closed lock, which is confirmed all the same.
    case prefixWritesUnnoticed
    /// A transaction is decided although a shard has lost its lock.
    case lostPrefixTrusted
}
