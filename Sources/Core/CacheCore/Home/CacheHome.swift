// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The home of one shard's lines: the directory, and the one place that all coherence passes through
/// (docs/COHERENCE.md). It lives in the memory of the shard's Raft leader and is rebuilt from nothing when leadership
/// moves.
///
/// One line operation per line at a time; the rest of that line's requests wait in its queue. A write is finished when
/// it is applied and every other holder has acknowledged or is no member any more. Writes of a line that nobody holds
/// need no line operation (`CacheHome+Pipeline.swift`).
package struct CacheHome: Sendable {
    package enum Phase: Sendable, Equatable {
        /// Not leading, without a lease, or not yet confirmed by a quorum since.
        case idle
        /// Every member is told to drop what earlier homes granted.
        case synchronising
        case active
    }

    struct Synchronisation: Sendable {
        var since: Instant
        var resendAt: Instant
    }

    package let configuration: HomeConfiguration
    package internal(set) var phase = Phase.idle
    package internal(set) var epoch = CacheEpoch.none
    package internal(set) var statistics = HomeStatistics()

    // The node it lives on.
    var isLeading = false
    package internal(set) var view = CacheView()
    var own: CacheMember?
    var leaseEnd = Instant.zero
    /// Nodes to which the connection stands.
    var connected: [NodeID] = []

    var directory = KeyTable<DirectoryLine>()
    var history: LineHistory
    var verdicts: WriteVerdicts
    /// Line operations that wait for acknowledgements, by their numbers.
    var open = OrderedMap<UInt64, CacheKey>()
    /// What of this home's is in the log and not applied, by log index.
    var proposed = OrderedMap<UInt64, HomeProposal>()
    /// Owners' data on its way into the log: what comes within one turn goes into one entry.
    var gathered: [CacheKeyData] = []
    /// Removals of expired keys share entries in the same way.
    var gatheredRemovals: [CacheKeyVersion] = []
    var gatheredEvictions: [CacheKeyVersion] = []
    /// So do pipelined SETs.
    var gatheredSets: [PlainSet] = []
    /// The number of keys that the entries in `proposed` remove.
    var proposedRemovals = 0
    var nextGid: UInt64 = 1
    var transactions = HomeTransactions()
    var batches = BatchQueue()
    var uncommitted = UncommittedKeys()
    var groupCommit = GroupCommit()
    var barrier = ListingBarrier()
    var flushes = FlushPauses()
    var invalidations = OrderedMap<UInt64, PendingInvalidation>()
    /// That of the latest write set.
    var lastVersion = CacheVersion.zero

    /// Of this term, whatever the epoch: nobody is granted anything before the earlier epochs' proposals have taken
    /// effect, or their changes would come unannounced.
    var lastPlaced: UInt64 = 0
    var lastApplied: UInt64 = 0
    /// No epoch begins before this entry is applied, because it would not know which keys are prepared.
    var lastPrepare: UInt64 = 0

    /// Members that this epoch has to tell of itself, as soon as a quorum has confirmed it since they were heard of: a
    /// home that was deposed in the meantime must not become a newcomer's home.
    var newcomers: [CacheMember] = []
    /// Members that have not confirmed this epoch.
    var unsynchronised = OrderedMap<CacheMember, Synchronisation>()
    /// Data of earlier epochs on its way into the log; the epoch begins after it.
    var restoring = 0
    /// What came before the epoch began.
    var stalled: [(from: CacheMember, request: HomeRequest)] = []
    var expiries = ExpiryTimers()
    /// The cluster time up to which keys have timers. A timer takes more memory than a short entry, so the store is
    /// searched for the later ones from time to time.
    var horizon: UInt64 = 0
    /// The position of that search, while it lasts.
    var unsearched: StoreCursor?
    var evictor = StoreEvictor()
    var agreement = StoreAgreement()
    var admitted = AdmittedBytes()
    var roomWaiters: ArraySlice<RoomWaiter> = []
    /// The least that the store has held above its limit when a script began by removing.
    var drainedTo = Int.max
    var feeds = ChangeFeeds()
    /// The state's own, as of the last entry that was applied.
    var slots: ShardSlots?
    package internal(set) var weight = 1
    /// The table of the cluster map, and the entry that it calls for in this shard.
    var mapped: ShardSlots?
    var wanted: SlotCommand?
    var mover = SlotMover()
    /// The number of requests that have gone to targets, in whichever term.
    var slotRequests: UInt64 = 0
    /// Tables that take long to free. The replica takes them away, for another thread.
    package var discarded: [any Sendable] = []

    package init(configuration: HomeConfiguration = HomeConfiguration()) {
        self.configuration = configuration
        history = LineHistory(cells: configuration.historyCells)
        verdicts = WriteVerdicts(limit: configuration.maxVerdicts)
    }

    /// The memory for knowing who has copies, and that for the timers of the store.
    package var memoryBytes: (copies: Int, store: Int) { (directory.memoryBytes, expiries.memoryBytes) }

    // MARK: Epochs

    /// Leadership is ready: all that earlier leaders committed is applied.
    package mutating func lead(term: UInt64) {
        isLeading = true
        epoch = CacheEpoch(term: term, round: 0)
        lastPlaced = 0
        lastApplied = 0
        lastPrepare = 0
        lastVersion = .zero
        feeds = ChangeFeeds()
        rest()
    }

    package mutating func stopLeading() {
        isLeading = false
        evictor = StoreEvictor()
        admitted = AdmittedBytes()
        drainedTo = .max
        mover = SlotMover()
        flushes = FlushPauses()
        feeds = ChangeFeeds()
        rest()
    }

    /// What the node knows of its own lease and of the others. Its requestor has to be told first: what a home knows of
    /// the members, the members have to know, for the next home to hear of it.
    package mutating func membership(
        _ view: CacheView,
        own: CacheMember?,
        leaseEnd: Instant,
        now: Instant,
        into effects: inout HomeEffects
    ) {
        self.leaseEnd = leaseEnd
        if own != self.own {
            self.own = own
            rest()
        }
        learn(view, now, &effects)
    }

    package mutating func connectionChanged(_ node: NodeID, isUp: Bool) {
        connected.removeAll { $0 == node }
        if isUp { connected.append(node) }
    }

    /// Whether the member is this node, or the connection to it stands.
    package func reaches(_ member: CacheMember) -> Bool { member == own || connected.contains(member.node) }

    /// Whether a quorum should be asked if this node still leads, for an epoch to begin or for newcomers to be taken
    /// in.
    package func wantsConfirmation(now: Instant) -> Bool {
        isLeading && (phase == .idle || !newcomers.isEmpty) && hasLease(now)
    }

    /// Goes with the question and comes back with the answer.
    package var ticket: HomeTicket { HomeTicket(own: own, view: view.version) }

    /// An epoch begins only under a lease, which shows that the view has the earlier homes. It may then outlast that
    /// lease, since a later home takes the lines from each member that this one knows.
    func hasLease(_ now: Instant) -> Bool {
        guard let own, view.contains(own) else { return false }
        return now < leaseEnd
    }

    /// A quorum was asked after the ticket was taken, and has confirmed that this node leads. Only an answer to a
    /// question that was asked after the node's present lease was granted, and after the latest view was known, will
    /// do: the next home hears of what was known by then.
    package mutating func confirmed(_ ticket: HomeTicket, _ context: HomeContext, into effects: inout HomeEffects) {
        guard ticket == self.ticket, wantsConfirmation(now: context.now) else { return }
        if phase == .idle {
            if lastApplied >= lastPrepare { begin(context, &effects) }
            return
        }
        let waiting = newcomers
        newcomers = []
        for member in waiting { synchronise(member, context.now, &effects) }
    }

    private mutating func begin(_ context: HomeContext, _ effects: inout HomeEffects) {
        rest()
        epoch.round += 1
        phase = .synchronising
        statistics.epochs += 1
        mover.clearedFor = slots?.leaving
        takePrepared(context)
        for member in view.members { synchronise(member, context.now, &effects) }
        findExpiries(context)
        if leavesOut(.noSynchronisation) { unsynchronised = OrderedMap() }
        openIfReady(context, &effects)
    }

    mutating func synchronise(_ member: CacheMember, _ now: Instant, _ effects: inout HomeEffects) {
        unsynchronised[member] = Synchronisation(since: now, resendAt: now + configuration.resendInterval)
        effects.send.append((member, .synchronise(view: leavesOut(.hiddenViews) ? CacheView() : view)))
    }

    /// Forgets the epoch: whoever waits asks the next epoch, with the same numbers.
    mutating func rest() {
        phase = .idle
        withholdUntoldChanges()
        if directory.count > configuration.maxSlice { discarded.append(directory) }
        directory = KeyTable()
        history = LineHistory(cells: configuration.historyCells)
        verdicts = WriteVerdicts(limit: configuration.maxVerdicts)
        open = OrderedMap()
        proposed = OrderedMap()
        gathered = []
        gatheredRemovals = []
        gatheredSets = []
        proposedRemovals = 0
        gatheredEvictions = []
        evictor.endAll()
        admitted.place(at: lastPlaced)
        roomWaiters = []
        agreement = StoreAgreement()
        newcomers = []
        unsynchronised = OrderedMap()
        restoring = 0
        stalled = []
        mover.parked = []
        forgetExpiries()
        nextGid = 1
        transactions = HomeTransactions()
        batches = BatchQueue()
        uncommitted = UncommittedKeys()
        groupCommit = GroupCommit()
        barrier = ListingBarrier()
        invalidations = OrderedMap()
    }

    /// The backing store has lost data: what was granted of it may be what another fill does not find any more. A new
    /// epoch makes everybody drop it.
    package mutating func backingStoreWasLost() { rest() }

    /// FLUSHALL and FLUSHDB: a new epoch, in which nobody has kept anything, begins once the keys are removed. Nothing
    /// happens while there is no epoch to do it in, or while keys are prepared or between two shards.
    package mutating func removeAll(
        by proposals: [HomeProposal],
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        transactions.isClearWanted = true
        guard drain(context) else { return }
        flushes.close(until: context.now + configuration.flushTime)
        begin(context, &effects)
        phase = .synchronising
        effects.proposals += proposals
    }

    /// Returns whether a new epoch may begin for a flush.
    private mutating func drain(_ context: HomeContext) -> Bool {
        guard phase == .active, newcomers.isEmpty, hasLease(context.now) else { return false }
        pauseMoves(now: context.now)
        return lastApplied >= lastPrepare && context.transactions.preparedCount == 0 && !isRangeInTransit
    }

    /// Is called for a flush of several shards until it returns true, which says that nothing is prepared any more.
    package mutating func beginFlush(_ flush: UInt64, _ context: HomeContext) -> Bool {
        flushes.begin(flush, until: context.now + configuration.flushTime)
        return drain(context)
    }

    package mutating func endFlush(_ flush: UInt64, _ context: HomeContext, into effects: inout HomeEffects) {
        let wasClosed = flushes.isClosed
        flushes.end(flush, until: context.now + configuration.flushTime)
        if wasClosed { reopenIfFree(context, &effects) }
    }

    mutating func expireFlushes(_ context: HomeContext, _ effects: inout HomeEffects) {
        let wasClosed = flushes.isClosed
        // The other shards wait for the same nodes to drop their lines.
        if wasClosed, phase != .active { flushes.close(until: context.now + configuration.flushTime) }
        flushes.expire(now: context.now)
        if wasClosed { reopenIfFree(context, &effects) }
    }

    private mutating func reopenIfFree(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard takesRequests else { return }
        effects.wantsCallsAgain = true
        resumeStalled(context, &effects)
    }

    /// Whether it serves keys. Otherwise the requests for them wait.
    var takesRequests: Bool { phase == .active && !flushes.isClosed }

    /// Nobody waits for `removeAll` any more, so keys may be prepared again.
    package mutating func cancelClearing() { transactions.isClearWanted = false }

    var hasUnapplied: Bool { lastApplied < lastPlaced && !leavesOut(.earlyOpening) }

    func leavesOut(_ rule: PlantedCacheBug) -> Bool {
        #if PLANTED_BUGS
            configuration.plantedBug == rule
        #else
            false
        #endif
    }

    /// All members are synchronised and all that was proposed before, old data included, has taken effect.
    mutating func openIfReady(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard phase == .synchronising, newcomers.isEmpty, unsynchronised.isEmpty, restoring == 0, !hasUnapplied
        else { return }
        phase = .active
        feeds.tell(exchange(&feeds.withheld, with: []), into: &effects)
        resumeStalled(context, &effects)
    }

    private mutating func resumeStalled(_ context: HomeContext, _ effects: inout HomeEffects) {
        for (from, request) in exchange(&stalled, with: []) {
            switch request {
            case .write, .batch: effects.resumed.append((from, request))
            default: receive(from, request, context, into: &effects)
            }
        }
    }
}

/// Counts since the process started.
package struct HomeStatistics: Sendable, Equatable {
    package var epochs: UInt64 = 0
    package var invalidations: UInt64 = 0
    package var acknowledged: UInt64 = 0
    package var expired: UInt64 = 0
    package var recalls: UInt64 = 0
    package var reads: UInt64 = 0
    package var fills: UInt64 = 0
    package var writeBacks: UInt64 = 0
    package var staleMessages: UInt64 = 0
    package var expirations: UInt64 = 0
    package var evictions: UInt64 = 0
    /// The batches that have run and those that were declined, and the writes that have run on uncommitted keys.
    package var batches: UInt64 = 0
    package var declinedBatches: UInt64 = 0
    package var joinedWrites: UInt64 = 0

    package init() {}
}
