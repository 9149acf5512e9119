// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives

/// One event loop's entry point to the node's cache: what every front end reads and writes keys through.
///
/// Confined to its event loop: every call is made there and every completion arrives there, exactly once, possibly
/// before the call returns.
package protocol CachePort: DateSource {
    /// The time for `withHit`. Asked for once for all requests that have arrived together: what was right then may be
    /// said to all of them, however long the answers take.
    func hitTime() -> Instant

    /// Lends the line to `body` if this node might answer a read of the key at that time, from its own memory: it holds
    /// a readable line and its lease was valid. Counts a hit and touches the line. False otherwise.
    /// - Parameter isUse: Whether the hit counts as by `noteUses`.
    func withHit(_ key: UnsafeRawBufferPointer, at now: Instant, isUse: Bool, _ body: (CacheHit) -> Void) -> Bool

    /// Does the same for a line with a collection, which `withHit` passes over. It may miss until that has happened.
    func withCollectionHit(_ key: UnsafeRawBufferPointer, at now: Instant, isUse: Bool, _ body: (CacheHit) -> Void)
        -> Bool

    /// Returns what `withHit` would find, without its value. It counts nothing.
    func stamp(ofHit key: UnsafeRawBufferPointer, at now: Instant) -> HitStamp?

    /// Whether another loop may change the lines between two hits.
    var sharesLines: Bool { get }

    /// The hits that this loop has counted so far.
    var countedHits: Int { get }

    /// Takes hits that this loop has just counted out of the statistics, because their request begins anew.
    func discount(hits: Int)

    /// Keeps the keys from being evicted soon. Reads do not do so by themselves, since some only look at a key.
    func noteUses(of keys: @autoclosure () -> [CacheKey])

    /// Carries out a plain SET (no expiry, no condition) in this node's own line if the mode is not logged and the
    /// line is owned. False, and nothing done, otherwise.
    func setHit(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, _ durability: CacheDurability?) -> Bool

    /// The key's latest value, from this node or its home.
    func read(_ key: CacheKey, _ options: CacheReadOptions, completion: @escaping (CacheReadResult) -> Void)

    func write(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheWriteResult) -> Void
    )

    /// Returns what a pop has taken for a client that does not get it, however long its shard takes.
    func putBack(_ popped: PoppedMembers)

    /// Carries out all steps or none. `options.lock` is not looked at. If it has pops and its outcome is `unknown`,
    /// `completion` is called a second time when that outcome has been found out.
    /// - Parameter hold: the transaction goes through it and ends it, whatever the result.
    func commit(
        _ commit: CacheTransaction,
        through hold: TransactionHold?,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheTransactionResult) -> Void
    )

    /// Returns the shard whose leader may be able to run a batch that names these keys.
    func shardForBatch(of keys: @autoclosure () -> [CacheKey]) -> ShardID?

    /// Call it on the shard's loop. The batch takes effect once at most, and as a whole. If it has pops and its outcome
    /// is `unknown`, `completion` is called a second time when that outcome has been found out.
    func submit(_ batch: any Batch, to shard: ShardID, timeout: Interval, completion: @escaping (BatchResult) -> Void)

    /// Reads the keys as they all were at one moment. It is refused only if they keep changing and cannot be held.
    func consistentRead(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (ConsistentReadResult) -> Void)

    /// Reads the keys as `TransactionTask.hold` says. Whoever gets a hold must end it by `commit` or `release`.
    func hold(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (ConsistentReadResult) -> Void)

    /// Waits for the prefix's turn, as `TransactionTask.lockPrefix` says. The hold is ended by `release`. There is none
    /// while the cluster has nodes of the previous release.
    func lock(_ prefix: KeyPrefix, timeout: Interval, completion: @escaping (ConsistentReadResult) -> Void)

    /// Keeps writers from a locked prefix. The result has the hold that takes the place of this one.
    func close(_ prefix: TransactionHold, timeout: Interval, completion: @escaping (ConsistentReadResult) -> Void)

    func release(_ hold: TransactionHold)

    /// Keeps the hold for so much longer, as long as further renewals follow within a second or two.
    func renew(_ hold: TransactionHold, for time: Interval)

    /// Whether a step or a write may name its keyspace events.
    var takesEvents: Bool { get }

    /// The most keys that `commit` takes.
    var maxTransactionKeys: Int { get }

    /// Reads the keys without waiting for any transaction. A value may be old or not yet committed, so it counts only
    /// as a condition of a commit. Nil stands for a key that has to be read in the usual way.
    func peek(_ keys: [CacheKey], maxBytes: Int, timeout: Interval, completion: @escaping ([LineData?]) -> Void)

    /// Looks behind a stub. The completion gets nil if that version of the collection cannot be reached.
    func consult(_ question: Consultation, timeout: Interval, completion: @escaping (Finding?) -> Void)

    /// Why the cluster can have no collections, if it cannot.
    var lackOfCollections: CacheFailure? { get }

    /// Whether a replica usually has the key's latest value.
    func suitsPeek(_ key: CacheKey) -> Bool

    /// Whether a write of this key alone goes through the log.
    func isLogged(_ key: CacheKey) -> Bool

    /// Whether a commit that writes this key is answered only when Redis has it.
    func waitsForRedis(_ key: CacheKey) -> Bool

    /// What every node holds of the key (`LINE`).
    func inspect(_ key: CacheKey, completion: @escaping (Result<LineReport, CacheFailure>) -> Void)

    /// Figures of this node.
    var statistics: CacheStatistics { get }

    /// Writes back what this node (`everywhere`: every node) has written without the log until now, and answers how
    /// many lines that were.
    func flush(everywhere: Bool, completion: @escaping (Result<Int, CacheFailure>) -> Void)

    /// Drops the key's line from this node, after it was written back if need be, and after a write of it that is under
    /// way. False: it held none.
    func evict(_ key: CacheKey, completion: @escaping (Result<Bool, CacheFailure>) -> Void)

    /// Keys in no particular order. A full pass names every key that was there throughout, each at least once.
    /// - Parameter cursor: zero begins; a next cursor of zero ends.
    func scan(
        cursor: UInt64,
        count: Int,
        in database: CacheDatabase,
        only type: KeyType?,
        completion: @escaping (Result<CachePage, CacheFailure>) -> Void
    )

    /// Returns a cursor somewhere within a pass.
    func randomCursor() -> UInt64

    /// DBSIZE: keys in the cluster.
    func count(in database: CacheDatabase, completion: @escaping (Result<KeyFigures, CacheFailure>) -> Void)

    /// The fewest nodes beside its leader that have any logged write when it is answered.
    var confirmingReplicas: Int { get }

    /// FLUSHALL and FLUSHDB.
    func removeAll(in databases: DatabaseSet, completion: @escaping (CacheFailure?) -> Void)

    /// From now on `tracker` is told once when this node can no longer vouch for the key's value that it read.
    /// Call it before the read whose value the client will keep.
    func track(_ key: CacheKey, _ tracker: any CacheTracker)
    /// Tells of all changes of names with these prefixes, in any database. `ready` is called once no change can be
    /// missed any more, unless `untrack` comes first.
    func track(prefixes: [[UInt8]], _ tracker: any CacheTracker, ready: @escaping () -> Void)
    func untrack(_ tracker: any CacheTracker)
}

extension CachePort {
    /// A copy of what `withHit` lends; nil when it is no hit, or a longer one.
    package func held(_ key: CacheKey, isUse: Bool = false, maxBytes: Int = .max) -> CacheRead? {
        var read: CacheRead?
        let now = hitTime()
        let isHit = key.bytes.withUnsafeBytes { bytes in
            withHit(bytes, at: now, isUse: isUse) { hit in
                guard hit.value.count <= maxBytes else { return }
                read = CacheRead(
                    value: hit.exists ? Array(hit.value) : nil,
                    version: hit.version,
                    remaining: hit.remaining,
                    state: hit.state
                )
            }
                || withCollectionHit(bytes, at: now, isUse: isUse) { hit in
                    let data = LineData(
                        value: [],
                        version: hit.version,
                        remaining: hit.remaining,
                        collection: CacheCollection(line: hit.value)
                    )
                    read = CacheRead(data, hit.state)
                }
        }
        if isHit, read == nil { discount(hits: 1) }
        return read
    }
}

/// A client that keeps copies (CLIENT TRACKING). Called on the loop of the port it was given to.
package protocol CacheTracker: AnyObject {
    func invalidate(_ key: CacheKey)
    /// The node lost its lease or a shard's home moved: everything must go.
    func invalidateAll()
    /// A key under one of its prefixes has changed.
    func note(_ change: ChangedKey)
    /// A home is silent or begins an epoch, as for a flush. Copies must go, but no report of a change is lost.
    func noteLateChanges()
}

extension CacheTracker {
    package func note(_ change: ChangedKey) { invalidate(change.key) }
    package func noteLateChanges() { invalidateAll() }
}

/// What differs between two hits if the key has changed between them.
package struct HitStamp: Equatable {
    private let version: CacheVersion
    private let exists: Bool

    package init(version: CacheVersion, exists: Bool) {
        self.version = version
        self.exists = exists
    }
}

package struct CacheHit {
    /// Nil base and count zero with `exists` false: the key is known to be absent.
    package let value: UnsafeRawBufferPointer
    package let exists: Bool
    package let version: CacheVersion
    package let state: LineState
    /// The `Expiry`, counted from now, or nil for never.
    package let remaining: UInt64?

    package init(
        value: UnsafeRawBufferPointer,
        exists: Bool,
        version: CacheVersion,
        state: LineState,
        remaining: UInt64?
    ) {
        self.value = value
        self.exists = exists
        self.version = version
        self.state = state
        self.remaining = remaining
    }
}

package struct CacheReadOptions: Sendable, Equatable {
    /// Answer from an old copy, marked as such, when the home or the memory cannot be reached.
    package var allowsStale = false
    /// Nil: the node's request timeout.
    package var timeout: Interval?

    package init(allowsStale: Bool = false, timeout: Interval? = nil) {
        self.allowsStale = allowsStale
        self.timeout = timeout
    }
}

package struct CacheRead: Sendable, Equatable {
    /// Nil: the key is absent.
    package var value: [UInt8]?
    package var version: CacheVersion
    /// The `Expiry`, counted from now, or nil for never.
    package var remaining: UInt64?
    /// The state that this node holds the line in after the read.
    package var state: LineState
    package var isStale = false
    package var collection: CacheCollection?

    @inline(__always) package init(
        value: [UInt8]?,
        version: CacheVersion,
        remaining: UInt64?,
        state: LineState,
        isStale: Bool = false,
        collection: CacheCollection? = nil
    ) {
        self.collection = collection
        self.value = value
        self.version = version
        self.remaining = remaining
        self.state = state
        self.isStale = isStale
    }

    @inline(__always) package init(_ data: LineData, _ state: LineState) {
        self.init(
            value: data.value,
            version: data.version,
            remaining: data.remaining,
            state: state,
            collection: data.collection
        )
    }

    /// The milliseconds that are left, or nil if it never expires.
    package var timeToLive: UInt64? { remaining.map(Expiry.time) }

    @inline(__always) package var data: LineData {
        LineData(value: value, version: version, remaining: remaining, collection: collection)
    }
}

package enum CacheReadResult: Sendable, Equatable {
    case found(CacheRead)
    case failed(CacheFailure)
}

package struct CacheWriteOptions: Sendable, Equatable {
    /// Few writes have these, and all options are copied often, so they share one reference.
    private enum Extras: Sendable, Equatable {
        case none
        indirect case some(CacheLockGuard?, [ChangeCauses])
    }

    /// Nil: as the key's namespace or the cluster says.
    package var durability: CacheDurability?
    package var timeout: Interval?
    private var extras = Extras.none

    package init(durability: CacheDurability? = nil, lock: CacheLockGuard? = nil, timeout: Interval? = nil) {
        self.durability = durability
        self.timeout = timeout
        if let lock { extras = .some(lock, []) }
    }

    /// Done only while this is the lock's latest token.
    package var lock: CacheLockGuard? {
        get { if case .some(let lock, _) = extras { lock } else { nil } }
        set { extras = newValue == nil && events.isEmpty ? .none : .some(newValue, events) }
    }

    /// The keyspace events of the commands that the write sums up, if the port `takesEvents`.
    package var events: [ChangeCauses] {
        get { if case .some(_, let events) = extras { events } else { [] } }
        set { extras = lock == nil && newValue.isEmpty ? .none : .some(lock, newValue) }
    }
}

package struct CacheLockGuard: Sendable, Equatable {
    package var namespace: Name
    package var name: Name
    package var token: UInt64

    package init(namespace: Name, name: Name, token: UInt64) {
        self.namespace = namespace
        self.name = name
        self.token = token
    }
}

package enum CacheWriteResult: Sendable, Equatable {
    /// `version` is the key's after the operation.
    case answered(CacheAnswer, version: CacheVersion)
    case failed(CacheFailure)
}

package enum CacheTransactionResult: Sendable, Equatable {
    /// The outcomes are in the order of the steps.
    case committed([StepOutcome])
    /// The key does not meet its condition, and nothing was done.
    case conflict(CacheKey)
    case refused(TransactionRefusal)
    case failed(CacheFailure)
}

extension CacheWriteResult {
    /// The result of a write that has gone as a transaction without a condition.
    package init(ofOnlyStep result: CacheTransactionResult) {
        self =
            switch result {
            case .committed(let outcomes): .answered(outcomes[0].answers[0], version: outcomes[0].version)
            case .refused(.outOfMemory): .answered(.refused(.outOfMemory), version: .zero)
            case .refused(.tooDirty): .answered(.refused(.tooDirty), version: .zero)
            case .refused(.backingStoreDown): .answered(.refused(.backingStoreDown), version: .zero)
            case .refused, .conflict: .answered(.refused(.operationTooLong), version: .zero)
            case .failed(let failure): .failed(failure)
            }
    }
}

package enum ConsistentReadResult: Sendable, Equatable {
    /// The values are in the order of the keys. Only `CachePort.hold` gives a hold.
    case found([LineData], TransactionHold?)
    case refused(TransactionRefusal)
    case failed(CacheFailure)
}

package enum CacheFailure: Error, Sendable, Equatable, CustomStringConvertible {
    /// Certainly nothing was done; try again shortly.
    case busy(reason: String)
    /// No home answered in time; nothing was done.
    case unavailable(reason: String)
    /// It may or may not have been done.
    case unknown(reason: String)
    /// Certainly a part of it was done, and not all.
    case partly(reason: String)
    /// Redis cannot be reached.
    case backingStoreDown(reason: String)
    /// The value is encrypted with a key that this node lacks. Nothing was done.
    case keyMissing(reason: String)
    /// The value is damaged, moved or not encrypted as it should be. Nothing was done.
    case badSeal(reason: String)
    /// A use that the cluster's settings rule out. Nothing was done.
    case unsupported(reason: String)

    package var description: String {
        switch self {
        case .busy(let reason), .unavailable(let reason), .unknown(let reason), .partly(let reason),
            .backingStoreDown(let reason), .keyMissing(let reason), .badSeal(let reason), .unsupported(let reason):
            reason
        }
    }
}

/// One node's view of a key.
package struct NodeLine: Sendable, Equatable {
    package var node: String
    package var state: LineState
    package var version: CacheVersion?
    /// Milliseconds that the node's lease is still good for; nil: it has none.
    package var leaseRemaining: UInt64?
    package var isReachable: Bool

    package init(
        node: String,
        state: LineState,
        version: CacheVersion?,
        leaseRemaining: UInt64?,
        isReachable: Bool
    ) {
        self.node = node
        self.state = state
        self.version = version
        self.leaseRemaining = leaseRemaining
        self.isReachable = isReachable
    }
}

package struct LineReport: Sendable, Equatable {
    package var shard: ShardID
    package var home: String?
    /// Raft term of the home.
    package var epoch: UInt64
    package var nodes: [NodeLine]
    /// The stub of the key's collection, if it has one.
    package var collection: CacheCollection?

    package init(shard: ShardID, home: String?, epoch: UInt64, nodes: [NodeLine]) {
        self.shard = shard
        self.home = home
        self.epoch = epoch
        self.nodes = nodes
    }
}

package struct CachePage: Sendable, Equatable {
    package var keys: [CacheKey]
    package var next: UInt64

    package init(keys: [CacheKey], next: UInt64) {
        self.keys = keys
        self.next = next
    }
}
