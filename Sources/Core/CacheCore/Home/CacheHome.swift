// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The home of one shard's lines: the directory, and the one place that all coherence passes through
/// (docs/COHERENCE.md). It lives in the memory of the shard's Raft leader and is rebuilt from nothing when leadership
/// moves.
///
/// One line operation per line at a time; the rest of that line's requests wait in its queue. A write is finished when
/// it is applied and every other holder has acknowledged or is no member any more. Writes of a line that nobody holds
/// need no line operation (`CacheHome+Pipeline.swift`).
///
/// Its other jobs are those of its parts, none of which sees the directory. The home asks them, and does to the lines
/// what follows from their answers.
package struct CacheHome: Sendable {
    package enum Phase: Sendable, Equatable {
        /// Not leading, without a lease, or not yet confirmed by a quorum since.
        case idle
        /// Every member is told to drop what earlier homes granted.
        case synchronising
        case active
    }

    package let configuration: HomeConfiguration
    package internal(set) var phase = Phase.idle
    package internal(set) var epoch = CacheEpoch.none
    package internal(set) var statistics = HomeStatistics()

    var isLeading = false
    var members: EpochMembers
    /// What came before the epoch began.
    var stalled: [(from: CacheMember, request: HomeRequest)] = []

    var directory = KeyTable<DirectoryLine>()
    var history: LineHistory
    var verdicts: WriteVerdicts
    /// Line operations that wait for acknowledgements, by their numbers.
    var open = OrderedMap<UInt64, CacheKey>()
    var nextGid: UInt64 = 1

    var proposals = ProposalQueue()
    var transactions = HomeTransactions()
    var batches = BatchQueue()
    var uncommitted = UncommittedKeys()
    var groupCommit = GroupCommit()
    var barrier = ListingBarrier()
    var prefixLocks = PrefixLocks()
    var flushes = FlushPauses()
    var expiries = ExpirySchedule()
    var room: RoomKeeper
    var feeds = ChangeFeeds()
    package var mover: SlotMover
    /// Tables that take long to free. The replica takes them away, for another thread.
    package var discarded: [any Sendable] = []

    package init(configuration: HomeConfiguration = HomeConfiguration()) {
        self.configuration = configuration
        members = EpochMembers(configuration: configuration)
        history = LineHistory(cells: configuration.historyCells)
        verdicts = WriteVerdicts(limit: configuration.maxVerdicts)
        room = RoomKeeper(configuration: configuration)
        mover = SlotMover(configuration: configuration)
    }

    /// The memory for knowing who has copies, and that for the timers of the store.
    package var memoryBytes: (copies: Int, store: Int) { (directory.memoryBytes, expiries.timers.memoryBytes) }

    // MARK: Epochs

    /// Leadership is ready: all that earlier leaders committed is applied.
    /// - Parameter lastChange: As in `LogPosition`, or nil under older rules.
    package mutating func lead(term: UInt64, lastChange: UInt64? = nil) {
        isLeading = true
        epoch = CacheEpoch(term: term, round: 0)
        proposals = ProposalQueue()
        groupCommit = GroupCommit()
        feeds = ChangeFeeds()
        feeds.start = lastChange
        rest()
    }

    package mutating func stopLeading() {
        isLeading = false
        room = RoomKeeper(configuration: configuration)
        mover.stopLeading()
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
        let isAnother = own != members.own
        members.noteLease(of: own, until: leaseEnd)
        if isAnother { rest() }
        learn(view, now, &effects)
    }

    package mutating func connectionChanged(_ node: NodeID, isUp: Bool) { members.connectionChanged(node, isUp: isUp) }

    /// Whether the member is this node, or the connection to it stands.
    package func reaches(_ member: CacheMember) -> Bool { members.reaches(member) }

    /// Whether a quorum should be asked if this node still leads, for an epoch to begin or for newcomers to be taken
    /// in.
    package func wantsConfirmation(now: Instant) -> Bool {
        isLeading && (phase == .idle || !members.newcomers.isEmpty) && members.hasLease(now)
    }

    /// Goes with the question and comes back with the answer.
    package var ticket: HomeTicket { HomeTicket(own: members.own, view: members.view.version) }

    /// A quorum was asked after the ticket was taken, and has confirmed that this node leads. Only an answer to a
    /// question that was asked after the node's present lease was granted, and after the latest view was known, will
    /// do: the next home hears of what was known by then.
    package mutating func confirmed(_ ticket: HomeTicket, _ context: HomeContext, into effects: inout HomeEffects) {
        guard ticket == self.ticket, wantsConfirmation(now: context.now) else { return }
        if phase == .idle {
            if !proposals.hasUnappliedPrepare { begin(context, &effects) }
            return
        }
        members.synchroniseNewcomers(context.now, &effects)
    }

    private mutating func begin(_ context: HomeContext, _ effects: inout HomeEffects) {
        rest()
        epoch.round += 1
        phase = .synchronising
        statistics.epochs += 1
        mover.beginEpoch()
        takePrepared(context)
        members.beginEpoch(context.now, &effects)
        expiries.search(context, configuration)
        openIfReady(context, &effects)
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
        proposals.endEpoch()
        room.endEpoch(lastPlaced: proposals.lastPlaced)
        members.endEpoch()
        stalled = []
        mover.endEpoch()
        forgetExpiries()
        nextGid = 1
        transactions = HomeTransactions()
        batches = BatchQueue()
        uncommitted = UncommittedKeys()
        groupCommit.endEpoch()
        barrier = ListingBarrier()
        prefixLocks = PrefixLocks()
    }

    mutating func forgetExpiries() {
        if expiries.timers.count > configuration.maxSlice { discarded.append(expiries.timers) }
        expiries = ExpirySchedule()
    }

    /// The backing store has lost data: what was granted of it may be what another fill does not find any more. A new
    /// epoch makes everybody drop it.
    package mutating func backingStoreWasLost() { rest() }

    /// FLUSHALL and FLUSHDB: a new epoch, in which nobody has kept anything, begins once the keys are removed. Nothing
    /// happens while there is no epoch to do it in, or while keys are prepared or between two shards.
    package mutating func removeAll(
        by entries: [HomeProposal],
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        transactions.isClearWanted = true
        guard drain(context) else { return }
        flushes.close(until: context.now + configuration.flushTime)
        begin(context, &effects)
        phase = .synchronising
        effects.proposals += entries
    }

    /// Returns whether a new epoch may begin for a flush.
    private mutating func drain(_ context: HomeContext) -> Bool {
        guard phase == .active, members.newcomers.isEmpty, members.hasLease(context.now) else { return false }
        mover.pause(now: context.now)
        return !proposals.hasUnappliedPrepare && context.transactions.preparedCount == 0 && !mover.isRangeInTransit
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

    mutating func reopenIfFree(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard takesRequests else { return }
        effects.wantsCallsAgain = true
        resumeStalled(context, &effects)
    }

    /// Whether it serves keys. Otherwise the requests for them wait.
    var takesRequests: Bool { phase == .active && !flushes.isClosed }

    /// Nobody waits for `removeAll` any more, so keys may be prepared again.
    package mutating func cancelClearing() { transactions.isClearWanted = false }

    var hasUnapplied: Bool { proposals.lastApplied < proposals.lastPlaced && !leavesOut(.earlyOpening) }

    func leavesOut(_ rule: PlantedCacheBug) -> Bool { configuration.leavesOut(rule) }

    /// All members are synchronised and all that was proposed before, old data included, has taken effect.
    mutating func openIfReady(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard phase == .synchronising, members.areSynchronised, !hasUnapplied else { return }
        phase = .active
        openFeeds(&effects)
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
