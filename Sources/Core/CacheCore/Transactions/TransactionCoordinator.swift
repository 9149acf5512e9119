// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

package struct TransactionConfiguration: Sendable {
    /// A number that differs for every loop of every start of every node.
    package var origin: UInt64
    package var shardCount: Int
    /// More tasks are refused as busy.
    package var maxJobs: Int = 65_536
    /// The number of collects that differ, or of conditional writes that fail, after which the keys are held.
    package var patience: Int = 3
    /// The number of collects that differ after which a consistent read is refused, if its keys cannot be held.
    package var maxCollects: Int = 32
    /// The number of keys that a collect waits for at a time, which bounds the values that are on their way.
    package var window: Int = 64
    /// The most bytes of values in a consistent read or a hold.
    package var consistentReadBytes = TransactionLimits.bytes
    /// The router tries so long to give keys back. After that the homes free them by themselves.
    package var cleanupTimeout: Interval = .milliseconds(5_000)
    /// The size above which a transaction goes in pieces, and the size of those.
    package var entry = EntrySize.largest
    package var piece = EntrySize.piece
    /// The most keys of a transaction in pieces.
    package var maxKeys = TransactionLimits.keys
    /// Whether a backing Redis has the values. Each piece of a key would need its value again, and Redis expires it.
    package var isWrittenBack = false
    /// The time between two renewals of holds and pieces.
    package var renewalInterval: Interval = .milliseconds(250)

    #if PLANTED_BUGS
        package var plantedTransactionBug: PlantedTransactionBug?
    #endif

    package init(origin: UInt64, shardCount: Int) { (self.origin, self.shardCount) = (origin, shardCount) }
}

/// Carries out the transactions and consistent reads of one loop's clients (docs/COHERENCE.md). It keeps nothing that
/// must survive it: if its node dies, the shards end what it has begun.
package struct TransactionCoordinator: Sendable {
    struct Awaited: Sendable {
        var job: UInt64
        var round: Int
        /// The position of a key or of a part.
        var place: Int
    }

    package let configuration: TransactionConfiguration
    package var layout: KeyLayout
    package internal(set) var statistics = TransactionStatistics()
    private var jobs = LookupTable<UInt64, TransactionJob>()
    private var awaited = LookupTable<UInt64, Awaited>()
    /// The jobs that have something to do at a time, whether or not an answer comes.
    var resting = OrderedMap<UInt64, Instant>()
    private var turns = TransactionTurns()
    private var woken: [UInt64] = []
    /// The number of jobs that have a prefix.
    var prefixCount: Int = 0
    private var lastNumber: UInt64 = 0

    package init(configuration: TransactionConfiguration) {
        self.configuration = configuration
        layout = KeyLayout(slots: configuration.shardCount)
    }

    package var isIdle: Bool { jobs.isEmpty }

    /// Returns the token of the task that waits for one of `TransactionEffects.calls`, and the bytes of its collect so
    /// far.
    package func collect(of call: UInt64) -> (task: UInt64, bytes: Int)? {
        awaited[call].flatMap { jobs[$0.job] }.map { ($0.token, $0.collected.bytes) }
    }

    // MARK: Inputs

    package mutating func begin(
        _ task: TransactionTask,
        token: UInt64,
        deadline: Instant,
        now: Instant,
        into effects: inout TransactionEffects
    ) {
        var job = TransactionJob(number: takeNumber(), token: token, deadline: deadline, layout: layout, now: now)
        var refusal: TransactionRefusal?
        var isPrefixLost = false
        switch task {
        case .commit(let commit, let durability, let hold):
            if let hold, case .lent? = jobs[hold.number]?.phase, let lent = jobs.removeValue(forKey: hold.number) {
                job = TransactionJob(number: lent.number, token: token, deadline: deadline, layout: layout, now: now)
                (job.phase, job.round, job.id, job.held) = (.lent, lent.round, lent.id, lent.held)
            }
            if let patience = commit.patience { job.deadline = min(deadline, now + patience) }
            refusal = commit.validate()
            job.isLarge = !commit.fitsEntries(of: configuration.entry, in: layout)
            (job.goal, job.keys) = (.commit(durability), commit.steps.map(\.key))
            if let lent = commit.prefix {
                job.prefix = takeLentPrefix(lent)
                isPrefixLost = job.prefix == nil
                job.isLarge = job.isLarge || commit.steps.contains(where: \.isWrite)
            }
            job.hasEvents = commit.hasEvents
            if commit.lacksLines { job.isBusy = job.keys.map { _ in true } }
            job.steps = commit.markedSteps(isHeld: !job.held.isEmpty && !configuration.isWrittenBack)
        case .consistentRead(let keys): job.read(keys)
        case .hold(let keys):
            job.goal = .hold
            job.read(keys)
            job.isLarge = job.keys.count > configuration.entry.keys
        case .lockPrefix(let prefix):
            let id = TransactionID(origin: configuration.origin, number: takeNumber())
            job.prefix = LockedPrefix(id: id, prefix: prefix, stamps: allShards.map { _ in nil })
            job.goal = .prefix(.queueing)
            job.renewsAt = now + configuration.renewalInterval
            prefixCount += 1
        case .closePrefix(let lent):
            job.prefix = takeLentPrefix(lent)
            job.goal = .prefix(.closing)
            job.renewsAt = now + configuration.renewalInterval
            isPrefixLost = job.prefix == nil
        }
        // At a requestor, a read would wait behind its node's write of the key, which may be waiting for the prefix.
        if prefixCount > 0, !job.writes { job.isBusy = job.keys.map { _ in true } }
        if job.keys.count > (job.isLarge ? configuration.maxKeys : EntrySize.largest.keys) { refusal = .tooLarge }
        if job.keys.contains(where: \.isTooLong) { refusal = .keyTooLong }
        let isFull = jobs.count >= configuration.maxJobs
        jobs[job.number] = job
        step(job.number, now, &effects) { coordinator, job, effects in
            if let refusal { return .refused(refusal) }
            if isPrefixLost { return job.isCommit ? Self.lostPrefix : Self.late }
            if isFull { return .failed(.busy(reason: "too many transactions are under way at this node")) }
            return coordinator.admit(&job, now, &effects)
        }
    }

    private mutating func takeLentPrefix(_ hold: TransactionHold) -> LockedPrefix? {
        guard case .lent? = jobs[hold.number]?.phase else { return nil }
        resting[hold.number] = nil
        return jobs.removeValue(forKey: hold.number)?.prefix
    }

    /// A requestor has answered one of `TransactionEffects.calls`.
    package mutating func completed(
        _ token: UInt64,
        _ result: CacheCallResult,
        now: Instant,
        into effects: inout TransactionEffects
    ) {
        guard let call = takeAwaited(token) else { return }
        step(call.job, now, &effects) { $0.completed(&$1, call.place, result, now, &$2) }
    }

    /// The router has answered one of `TransactionEffects.send`.
    package mutating func answered(
        _ token: UInt64,
        _ reply: TransactionReply,
        now: Instant,
        into effects: inout TransactionEffects
    ) {
        if case .answer(.moved(let place)) = reply { layout.learn(place) }
        guard let call = takeAwaited(token) else { return }
        step(call.job, now, &effects) { $0.answered(&$1, call.place, reply, now, &$2) }
    }

    package mutating func release(_ hold: TransactionHold, now: Instant, into effects: inout TransactionEffects) {
        guard case .lent? = jobs[hold.number]?.phase, var job = jobs.removeValue(forKey: hold.number) else { return }
        end(&job, &effects)
        wake(now, &effects)
    }

    /// The caller is still at work with the hold, and keeps it until the new deadline.
    package mutating func renew(
        _ hold: TransactionHold,
        deadline: Instant,
        now: Instant,
        into effects: inout TransactionEffects
    ) {
        guard case .lent? = jobs[hold.number]?.phase else { return }
        resting[hold.number] = deadline
        keepAlive(hold.number, now, &effects)
    }

    private mutating func keepAlive(_ number: UInt64, _ now: Instant, _ effects: inout TransactionEffects) {
        step(number, now, &effects) { coordinator, job, effects in
            coordinator.renew(&job, now, &effects)
            return nil
        }
    }

    /// Must be called every few tens of milliseconds while the coordinator is not idle.
    package mutating func tick(now: Instant, into effects: inout TransactionEffects) {
        for (number, end) in resting {
            switch jobs[number]?.phase {
            case .awaitingTurn where end <= now: step(number, now, &effects) { _, _, _ in Self.late }
            case .lent where end <= now: release(TransactionHold(number: number), now: now, into: &effects)
            // One listing may take longer than a home waits, and its caller is not at work meanwhile.
            case .lent where jobs[number]?.prefix != nil: keepAlive(number, now, &effects)
            case .ordering, .piecing, .deciding, .locking: keepAlive(number, now, &effects)
            default: break
            }
        }
    }

    // MARK: The course of a job

    static var late: TransactionResult {
        .failed(.unavailable(reason: "other transactions kept the keys until the time was up"))
    }

    /// A job is out of the table while `body` changes it. It ends if `body` returns its result.
    private mutating func step(
        _ number: UInt64,
        _ now: Instant,
        _ effects: inout TransactionEffects,
        _ body: (inout TransactionCoordinator, inout TransactionJob, inout TransactionEffects) -> TransactionResult?
    ) {
        guard var job = jobs.removeValue(forKey: number) else { return }
        var result = body(&self, &job, &effects)
        if case .committed(let outcomes)? = result, job.prefix != nil {
            // It has only read, so it needed no decision.
            job.outcomes = outcomes
            result = take(.confirming, &job, now, &effects)
        }
        settle(job, result, &effects)
        wake(now, &effects)
    }

    private mutating func settle(
        _ job: consuming TransactionJob,
        _ result: TransactionResult?,
        _ effects: inout TransactionEffects
    ) {
        guard let result else { return jobs[job.number] = job }
        if case .held = result {
            job.enter(.lent)
            resting[job.number] = job.deadline
            jobs[job.number] = job
        } else {
            if job.isCommit { statistics.count(result) }
            end(&job, &effects)
        }
        effects.completed.append((job.token, result))
    }

    private mutating func end(_ job: inout TransactionJob, _ effects: inout TransactionEffects) {
        giveBack(&job, &effects)
        unlockPrefix(of: &job, &effects)
        resting[job.number] = nil
        woken += turns.leave(job.number)
    }

    private mutating func wake(_ now: Instant, _ effects: inout TransactionEffects) {
        while let number = woken.popLast() {
            guard var job = jobs.removeValue(forKey: number) else { continue }
            resting[number] = nil
            let result = now < job.deadline ? start(&job, now, &effects) : Self.late
            settle(job, result, &effects)
        }
    }

    private mutating func admit(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        resting[job.number] = nil
        let hasTurn = job.isLent
        let needsTurn =
            switch job.goal {
            case .commit: job.writes && !job.isLarge && job.singleWrite == nil
            case .consistentRead, .prefix: false
            case .hold: !job.isLarge
            }
        guard needsTurn, !hasTurn, !turns.join(job.number, job.keys) else { return start(&job, now, &effects) }
        job.enter(.awaitingTurn)
        resting[job.number] = job.deadline
        return nil
    }

    /// Chooses the job's way.
    private mutating func start(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        switch job.goal {
        case .prefix(let step): return take(step, &job, now, &effects)
        case _ where job.keys.isEmpty: return seen(&job, now, &effects)
        case .commit where job.isLarge: return beginPieces(&job, now, &effects)
        case .commit where !job.held.isEmpty || job.keys.count > 1 && job.writes: return attempt(&job, now, &effects)
        case .commit where !job.isBusy.isEmpty, .consistentRead where !job.isBusy.isEmpty:
            job.values = Array(repeating: LineData(value: nil, version: .zero), count: job.keys.count)
            return share(&job, inOrder: false, now, &effects)
        case .commit(let durability):
            guard let payload = job.singleWrite else {
                if job.steps[0].operations.contains(where: { $0.isOfCollection }) {
                    return attempt(&job, now, &effects)
                }
                break
            }
            job.enter(.writing(answers: nil))
            call(&job, 0, .write(payload, durability), &effects)
            return nil
        case .hold: return order(&job, now, &effects)
        case .consistentRead: break
        }
        return collect(&job, before: nil, &effects)
    }

    // MARK: Calls and requests

    mutating func takeNumber() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    mutating func expect(_ job: inout TransactionJob, _ place: Int) -> UInt64 {
        let token = takeNumber()
        awaited[token] = Awaited(job: job.number, round: job.round, place: place)
        job.awaited += 1
        return token
    }

    private mutating func takeAwaited(_ token: UInt64) -> Awaited? {
        guard let call = awaited.removeValue(forKey: token) else { return nil }
        return jobs[call.job]?.noteAnswer(of: call.round) == true ? call : nil
    }

    func leavesOut(_ rule: PlantedTransactionBug) -> Bool {
        #if PLANTED_BUGS
            configuration.plantedTransactionBug == rule
        #else
            false
        #endif
    }
}

/// Counts since the process started.
package struct TransactionStatistics: Sendable, Equatable {
    package var committed: UInt64 = 0
    package var conflicts: UInt64 = 0
    /// The number of transactions that were refused, or got no answer in time.
    package var failures: UInt64 = 0
    /// The number of attempts that spanned shards.
    package var prepares: UInt64 = 0
    /// Keys were taken shard after shard so often, because of contention.
    package var ordered: UInt64 = 0

    package init() {}

    fileprivate mutating func count(_ result: TransactionResult) {
        switch result {
        case .committed: committed += 1
        case .conflict: conflicts += 1
        case .refused, .failed: failures += 1
        case .read, .held: break
        }
    }
}
