// SPDX-License-Identifier: Apache-2.0
import Logging
package import NIOCore
import Synchronization
import SynclineFormats
import SynclineLoopSupport
package import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

/// One event loop with the shards that live on it, the router of the connections that live on it, and the order in
/// which a turn's work is carried out.
///
/// Confined to its event loop, hence unchecked: only `post` may be called from elsewhere. It is a class and not an
/// actor so that channel handlers of the same loop call it without a hop; `preconditionInEventLoop` guards the entry
/// points.
package final class ShardLoop: @unchecked Sendable {
    package let loop: any EventLoop
    let index: Int
    let context: NodeContext
    let mailbox = Mailbox()
    /// The figures that other loops read to sum up the node's statistics.
    let cacheFigures = Mutex(LoopCacheFigures())
    let log: Logger
    let audit: AuditLog
    let clock: NodeClock
    let observer: (any EngineObserver)?

    /// By shard number; nil for shards of other loops or other nodes.
    var hosted: [HostedReplica?]
    var dirty: [HostedReplica] = []
    package var map: ClusterMap { didSet { if index == 0 { placeStore() } } }
    /// What the map says, without a copy of it.
    var isUpgraded = false { didSet { router.ordersPublishes = isUpgraded } }
    var copies = ReplicaTable()
    /// The whole node's work, which only the first loop has.
    package private(set) var upkeep: NodeUpkeep?
    var router: Router
    var routerEffects = RouterEffects()
    var callers = SlotTable<(Response) -> Void>()
    var peerVersions = PeerVersions()
    /// The same, but kept while a link is down.
    private(set) var lastPeerVersions = PeerVersions()
    /// For cancellation: where a caller's request went.
    var routes: [RequestHandle: WaitRoute] = [:]
    var watches = WatchTable()
    var outboxes = Outboxes()
    /// What this pass has for other loops, by their indexes.
    var handOvers = OrderedMap<Int, [HandOver]>()
    /// This loop's part of `NodeContext.snapshotBytes`.
    var snapshotBytes = 0
    /// What is carried out changes places with these, so that a turn allocates nothing and may add more meanwhile.
    var spare = (outboxes: Outboxes(), routerEffects: RouterEffects(), dirty: [HostedReplica](), batch: LogBatch())
    /// Batches handed to the log and not yet durable, by their numbers.
    var inFlight = OrderedMap<UInt64, LogBatch>()
    var nextBatch: UInt64 = 1
    var turnIsScheduled = false
    var isInTurn = false
    /// The time of the turns since one last waited for the sockets to be read.
    var busyTime = Interval.zero
    /// A line of its own, so that the shards never wait behind paused requests.
    private lazy var turns = LoopTurns(loop)
    /// The next turn waits for the batch in flight.
    var isGathering = false
    var shortage: Shortage?
    /// When the log is to tell of the shortage, and whether it has told of one.
    private var refusesFrom: Instant?
    private var hasRefused = false
    var disk = DiskStanding()
    private var nextLook = Instant.zero
    /// The time for all steps of the messages that have just been read together.
    var arrival: Instant?
    private var pauses: PauseWatch
    var ticks: RepeatedTask?
    var pace: TurnPace
    var gauges = LoopGauges()
    var bodyCache = BodyCache()
    var isWritingSnapshot = false
    var waitingForSnapshot: [HostedReplica] = []
    var repairs = OrderedMap<ShardID, SnapshotRepair>()
    /// Whether leaders have still to fill replicas of this loop after a loss of data.
    var isRefilling: Bool
    package private(set) lazy var cache = LoopCache(loop: self)
    /// Nil: the backing store of the cache is the cluster itself.
    var backingStore: LoopBackingStore?

    init(loop: any EventLoop, index: Int, context: NodeContext, observer: (any EngineObserver)?) {
        self.loop = loop
        self.index = index
        self.context = context
        self.observer = observer
        clock = context.clock
        pauses = PauseWatch(context.clock.reading)
        isRefilling = context.replicas.hasForgotten
        var routing = context.configuration.router
        routing.origin = context.directory.newOrigin()
        router = Router(configuration: routing)
        isUpgraded = context.map.isUpgraded
        router.ordersPublishes = context.map.isUpgraded
        pace = TurnPace(interval: context.configuration.tickInterval)
        var log = context.log
        log[metadataKey: "loop"] = "\(index)"
        self.log = log
        audit = AuditLog(trail: context.audit, log: log)
        map = context.map
        hosted = Array(repeating: nil, count: map.shards.count)
        if index == 0 { upkeep = NodeUpkeep(on: self) }
    }

    package var eventLoop: any EventLoop { loop }
    var isRunning: Bool { ticks != nil }

    /// From any thread.
    package func post(_ mail: Mail) {
        mailbox.post(mail) { loop.execute { self.drainMailbox() } }
    }

    package func start() {
        loop.preconditionInEventLoop()
        upkeep?.membership.start()
        if index == 0 { placeStore() }
        if map.isFormed { follow(map) }
        let interval = TimeAmount.nanoseconds(Int64(context.configuration.tickInterval.nanoseconds))
        ticks = loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in self.tick() }
    }

    package func stop() {
        loop.preconditionInEventLoop()
        ticks?.cancel()
        ticks = nil
    }

    /// Drops the closures that hold this loop.
    func dismantle() {
        ticks = nil
        _ = mailbox.takeAll()
        handOvers = OrderedMap()
        callers = SlotTable()
        watches = WatchTable()
        turns = LoopTurns(loop)
        upkeep = nil
        cache.dismantle()
    }

    /// Runs `work` on the helper thread, and then `completion` on this loop.
    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value,
        then completion: @escaping (Value) -> Void
    ) {
        let finish = onThisLoop(completion)
        context.background { finish(work()) }
    }

    /// Returns a form of `completion` that any thread may call.
    func onThisLoop<Value: Sendable>(_ completion: @escaping (Value) -> Void) -> @Sendable (Value) -> Void {
        let bound = NIOLoopBound(completion, eventLoop: loop)
        return { value in self.post(.perform { _ in bound.value(value) }) }
    }

    /// Feeds one input to a shard of this loop and makes sure that a turn will carry out what follows.
    func step(_ shard: ShardID, _ input: ReplicaInput) {
        guard Int(shard.rawValue) < hosted.count, let replica = hosted[Int(shard.rawValue)] else { return }
        let now = arrival ?? leaseTime()
        let mayAdmit = replica.isLeader && input.mayAdmitWrites
        if mayAdmit { tellRoom(to: replica) }
        replica.replica.step(input, now: now, into: &replica.gathered)
        if mayAdmit { countStore(of: replica, now: now) }
        observer?.stepped(replica)
        replica.restsUntil = .zero
        markDirty(replica)
    }

    /// The time, for whatever a lease may decide: leases under which the machine has paused are given up first.
    @discardableResult
    func leaseTime() -> Instant {
        let (now, paused) = pauses.look { clock.reading() }
        guard paused else { return now }
        context.pauses.wrappingAdd(1, ordering: .sequentiallyConsistent)
        for case .some(let replica) in hosted { step(replica.shard, .paused) }
        cache.lease.giveUp()
        return now
    }

    func markDirty(_ replica: HostedReplica) {
        guard !replica.isDirty else { return }
        replica.isDirty = true
        dirty.append(replica)
        scheduleTurn()
    }

    /// Runs after all that this pass of the event loop has read, so that one batch covers it, and all that comes while
    /// a short sync goes on: fewer, larger batches cost every node less. A tick ends the wait.
    func scheduleTurn() {
        guard !turnIsScheduled, !isInTurn, !isGathering else { return }
        turnIsScheduled = true
        guard busyTime >= Self.slice else { return loop.execute { self.runTurn() } }
        busyTime = .zero
        turns.take(runTurn)
    }

    private func tick() {
        let now = leaseTime()
        let timersMayFire = pace.tick(now)
        let date = clock.unixMilliseconds
        let longestRest = context.configuration.replica.raft.electionMin
        for case .some(let replica) in hosted where timersMayFire || replica.isLeader {
            guard now >= replica.restsUntil else { continue }
            if let agreed = replica.replica.agreedDate(at: now) { context.date.note(agreed: agreed, at: now) }
            let due = replica.replica.nextTick(now: now)
            guard now >= due else {
                if !replica.isDirty { replica.restsUntil = min(due, now + longestRest) }
                continue
            }
            let moment = clock.now()
            if replica.isLeader { tellRoom(to: replica) }
            replica.replica.step(.date(date), now: moment, into: &replica.gathered)
            replica.replica.step(.tick, now: moment, into: &replica.gathered)
            observer?.stepped(replica)
            markDirty(replica)
        }
        router.tick(now: clock.now(), into: &routerEffects)
        watches.tick(self)
        if !copies.moving.isEmpty { shareMoves() }
        upkeep?.membership.tick(clock.now())
        cache.tick(clock.now())
        watchStore(now)
        backingStore?.tick(clock.now())
        upkeep?.watchMemory(clock.now())
        watchShortage(now)
        if hasShards { reportProgress(now) }
        upkeep?.watchHealth(now)
        upkeep?.scrubber.tick(now)
        if now >= nextLook { lookAround(now) }
        gauges.publish(self)
        isGathering = false
        scheduleTurn()
        pace.tickEnded(clock.now())
    }

    /// Does what would cost an idle node too much on every tick.
    private func lookAround(_ now: Instant) {
        nextLook = now + .milliseconds(100)
        let leaders = hosted.compactMap { $0?.isLeader == true ? $0 : nil }
        shareCatchUpWindow(among: leaders)
        watchService(of: leaders, now)
        upkeep?.sendPulses(now)
        upkeep?.watchFailover(now)
        watchRepairs(now)
        bodyCache.releaseIfIdle(now: now)
        noteSnapshotBytes()
        measureDisk()
        shareSizes(of: leaders)
        if index == 0 { context.budget.commits.tick() }
        beginNextSnapshot()
        if isRefilling { watchRefilling() }
    }

    /// A full disk or memory, and shards whose old entries keep the log long.
    private func watchShortage(_ now: Instant) {
        let status = context.writer.board.current
        let isDiskFull = watchDisk(status, now: now)
        let found = status.shortage ?? (isDiskFull ? .space : context.memoryGuard.shortage)
        if found != shortage {
            shortage = found
            refusesFrom = found.map { now + ($0.patience ?? .zero) }
            for case .some(let replica) in hosted {
                step(replica.shard, .storageShort(shortage))
                // A snapshot releases the log that it covers.
                if case .memoryLimit = found { step(replica.shard, .snapshotWanted) }
            }
        }
        if let found, let from = refusesFrom, now >= from {
            (refusesFrom, hasRefused) = (nil, true)
            let cause = status.refusal.map { ["error": "\(StorageError.short($0))"] as Logger.Metadata }
            log.warning("new work is refused", metadata: cause ?? ["reason": "\(found.reason)"])
        } else if found == nil, exchange(&hasRefused, with: false) {
            log.warning("new work is taken again")
        }
        if status.segments > maxSegments {
            // A snapshot that has been written pins the log until its record is there too.
            for pin in status.pins where hosted[Int(pin.shard.rawValue)]?.bodiesIndex ?? .zero < pin.upTo {
                step(pin.shard, .snapshotWanted)
            }
        }
    }

    private func drainMailbox() {
        for mail in mailbox.takeAll() { receive(mail) }
    }

    private func receive(_ mail: Mail) {
        switch mail {
        case .step(let shard, let input): step(shard, input)
        case .peer(let messages, let from): peerMessages(messages, from: from)
        case .reply(let shard, let id, let reply, let from):
            router.receive(reply, shard: shard, id: id, from: from, now: clock.now(), into: &routerEffects)
            scheduleTurn()
        case .leader(let shard, let leader):
            router.leaderChanged(shard, to: leader, now: clock.now(), into: &routerEffects)
            scheduleTurn()
        case .events(let shard, let events, let source): tellWatchers(events, of: shard, from: source)
        case .outbox(let node, let messages, let version):
            if !isDowngraded(node, from: version) { context.links.send(messages, to: node) }
        case .requests(let node, let messages, let version):
            guard !isDowngraded(node, from: version) else { return }
            for message in messages { enqueue(message, to: node) }
            scheduleTurn()
        case .peerConnected(let node, let version): peerConnected(node, version: version)
        case .peerDisconnected(let node): peerDisconnected(node)
        case .durable(let batch): batchIsDurable(batch)
        case .perform(let body): body(self)
        }
    }

    func peerConnected(_ node: NodeID, version: UInt16) {
        let earlier = exchange(&lastPeerVersions[node], with: version)
        if isDowngraded(node, from: earlier) { discardMessages(to: node) }
        peerVersions[node] = version
        upkeep?.peerConnected(node)
        if index == 0 { context.onChannels(nil, node) }
        for case .some(let replica) in hosted { step(replica.shard, .peerConnected(node, version: version)) }
        WatchTable.review(on: self)
        scheduleTurn()
    }

    func peerDisconnected(_ node: NodeID) {
        // The node may come back in another version.
        peerVersions[node] = nil
        upkeep?.peerDisconnected(node)
        for case .some(let replica) in hosted { step(replica.shard, .peerDisconnected(node)) }
        router.peerDisconnected(node, now: clock.now(), into: &routerEffects)
        WatchTable.review(on: self)
        scheduleTurn()
    }
}

/// Where a request that may wait stands in line.
struct WaitRoute {
    var shard: ShardID
    var request: RequestID
    var isQueue: Bool
    var isResumable: Bool
    var began: Instant
}

/// What one write to the log carried for this loop.
struct LogBatch {
    var began = Instant.zero
    /// The marks to report back once the batch is durable.
    var marks: [(ShardID, UInt64)] = []
    /// Messages that must not leave before that.
    var messages: [(to: NodeID, message: PeerMessage)] = []
    /// Snapshots recorded by it; older ones may then go.
    var snapshots: [(ShardID, SnapshotMetadata)] = []
    /// The shards whose replicas the batch deletes. Their files may then go.
    var deletions: [ShardID] = []
}
