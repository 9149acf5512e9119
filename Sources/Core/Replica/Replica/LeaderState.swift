// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

/// What a replica keeps in memory because it leads. None of it is replicated, so each leader builds it anew.
package struct LeaderState: Sendable {
    /// Whether the replica leads and has applied everything that earlier leaders committed.
    private(set) var isLeading = false
    /// The last leader's leases, until this replica is ready to lead in that term.
    var handedOver: (term: Term, rests: [LeaseRest])?

    // MARK: Proposals

    var proposed = ProposedCommands()
    /// The bytes of publishes that are proposed and not applied, by lane.
    var publishing = LookupTable<Name, Int>()
    var hasProposedPlacement = false
    /// The rules by which this leader's entries will be applied, once it has raised them.
    var proposedRules: RuleSet?
    var transfers = TransferAttempts()

    // MARK: Who waits for an answer

    var callers = CallerTable()
    var reads = LookupTable<UInt64, PendingRead>()
    var nextRead: UInt64 = 1
    /// The last ticket of a backup that a quorum has confirmed.
    var confirmedTicket: UInt64 = 0
    /// Renewals of sessions whose expiry has been proposed, which are answered once the log has decided.
    var heldRenewals: [(session: SessionID, id: RequestID, from: NodeID)] = []
    var heldConsumerRenewals: [(consumer: Name, id: RequestID, from: NodeID)] = []
    var clearCallers = OrderedMap<RequestID, ClearCaller>()
    /// The callers who wait for the backing store to have a write (mode through).
    var storeWaiters: [StoreWaiter] = []
    var transactionCallers = TransactionCallers()
    var listings = OrderedMap<RequestID, WaitingListing>()
    var orphans = OrderedMap<RequestID, Orphan>()

    // MARK: Time

    var timekeeper = LockTimekeeper()
    var queueTimekeeper = QueueTimekeeper()
    var cacheTimekeeper: CacheTimekeeper
    /// The expiries for which the log has had no room. Their timekeepers would name them again only after a second.
    var expiries: ArraySlice<ShardCommand> = []

    // MARK: Deadlocks across shards

    var detector = CrossShardDetector()
    /// The node that sent each shard's latest report to the detector.
    var reporters = OrderedMap<ShardID, NodeID>()
    var reportedWaits: UInt64?
    var nextWaitReport = Instant.zero
    var nextWaitChange = Instant.zero

    // MARK: The cache

    /// The directory of the shard's lines.
    package internal(set) var home: CacheHome
    var homeEffects = HomeEffects()
    var isConfirmingHome = false
    package internal(set) var drafts = DraftCopies()
    package internal(set) var resolver: TransactionResolver

    init(_ configuration: ReplicaConfiguration) {
        home = CacheHome(configuration: configuration.home)
        resolver = TransactionResolver(configuration: configuration.home)
        cacheTimekeeper = CacheTimekeeper(duration: configuration.cacheLease)
        #if PLANTED_BUGS
            cacheTimekeeper.plantedBug = configuration.home.plantedBug
        #endif
    }

    /// - Parameter keepsOldTime: A planted bug, which only test builds can have.
    mutating func begin(_ state: ShardState, term: Term, keepsOldTime: Bool, now: Instant) {
        isLeading = true
        if !keepsOldTime { timekeeper.lead(state.locks, term: term, now: now) }
        queueTimekeeper.lead(state.queues, term: term, now: now)
        home.lead(term: term.rawValue, lastChange: state.logPosition?.lastChange)
        resolver.lead(state.cache.transactions, now: now)
        cacheTimekeeper.lead(state.cache.view, now: now)
        detector = CrossShardDetector()
        reporters.removeAll()
        (isConfirmingHome, reportedWaits, hasProposedPlacement) = (false, nil, false)
    }

    /// Calls `interrupt` for every caller who is still waiting.
    mutating func end(
        _ configuration: ReplicaConfiguration,
        keepsOldTime: Bool,
        interrupt: (RequestID, NodeID) -> Void
    ) {
        (isLeading, proposedRules) = (false, nil)
        proposed.removeAll()
        publishing.removeAll()
        expiries = []
        transfers = TransferAttempts()
        if !keepsOldTime { timekeeper.stopLeading() }
        queueTimekeeper.stopLeading()
        cacheTimekeeper.stopLeading()
        detector = CrossShardDetector()
        home.stopLeading()
        drafts.expire(now: .distantFuture)
        homeEffects.removeAll()
        resolver = TransactionResolver(configuration: configuration.home)
        for (id, caller) in exchange(&clearCallers, with: OrderedMap()) { interrupt(id, caller.node) }
        for waiter in storeWaiters { interrupt(waiter.id, waiter.node) }
        for (id, caller) in transactionCallers.callers { interrupt(id, caller.call.from) }
        for (id, listing) in listings { interrupt(id, listing.node) }
        callers.removeAll(interrupt)
        (storeWaiters, heldRenewals, heldConsumerRenewals) = ([], [], [])
        (transactionCallers, listings, orphans) = (TransactionCallers(), OrderedMap(), OrderedMap())
    }
}
