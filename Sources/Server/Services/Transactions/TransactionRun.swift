// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore
import SynclineTelemetry

/// Takes one transaction from its arrival to its answer. One that writes is first offered to the leader of its keys.
/// Otherwise each attempt is a `Round` at this node, for which the homes hold the keys. After a conflict the next
/// attempt holds all keys that the last one has used, first come first served, so that none is overtaken for ever.
final class TransactionRun {
    /// What a transaction has moved to another loop for.
    enum Way {
        case batch(ShardID)
        case round
    }

    /// How it goes on after an attempt that has done nothing.
    enum Fate {
        /// The attempt was in vain, and counts.
        case again
        /// The attempt does not count.
        case later
        /// Nor does it then, and the transaction shares no further round.
        case alone
        /// Nor does it when a shard has not answered. The next attempt waits for that alone, and holds nothing.
        case unheld
    }

    /// The most bytes that the values that were read and changed, and the results, may have together.
    /// A value that is read counts again when it is returned or written, and replies and conditions come on top.
    static let maxBytes = 2 * TransactionLimits.bytes + 16 << 20
    static let maxAttempts = 256
    /// The attempt from which all keys are held, also those that it only reads and those that need no log.
    private static let heldAttempt = 3
    /// The last attempt that it shares with others, whose conflicts count too.
    private static let lastSharedAttempt = 6
    /// The number of timeouts that a transaction may take as long as it advances.
    private static let longRun: Int64 = 12
    /// The bytes from which a transaction waits for room in the budget, and the time between two looks.
    static let patientBytes = 1 << 20
    private static let roomPause = TimeAmount.milliseconds(100)

    let service: CacheService
    let body: TransactionBody
    private let completion: (CacheResult) -> Void
    private(set) var deadline: NIODeadline
    private let latestDeadline: NIODeadline
    private var programBytes = 0
    private var reservation = Reservation()
    private(set) var attempts = 0
    private var lastFate: Fate?
    /// The slices in which its latest attempt has advanced.
    var slices = 0
    private var isBeginningAttempt = false
    private var isAttemptDue = false
    private var wasOffered = false
    /// Whether it has named only keys of one shard, and yet its leader has not run it.
    private var hasMissedLeader = false
    /// Whether it is expected only to read.
    private(set) var isReader = false
    /// The loop's rounds, or nil if the transaction has to run alone.
    private var rounds: Rounds?
    /// The keys that its last attempt has used.
    var usedKeys: [CacheKey] = []
    /// The keys that it names and those that it has used, when the attempt began.
    private(set) var knownKeys: [CacheKey] = []
    /// Whether a commit of those is answered only when Redis has it.
    private(set) var waitsForRedis = false
    /// The prefix that its attempts lock, because an earlier one has come to list it.
    var listedPrefix: KeyPrefix?
    /// The number of times that it has listed keys, and whether a script has then begun anew with a `KeySweep`.
    var listings = 0
    private(set) var isSweeping = false
    /// Whether the sweep's keys have been removed ahead of the commit.
    private(set) var hasSwept = false

    init(
        _ transaction: RequestTransaction,
        _ service: CacheService,
        host: ScriptHost?,
        isUse: Bool,
        completion: @escaping (CacheResult) -> Void
    ) {
        body = TransactionBody(transaction, host: host, isUse: isUse)
        self.service = service
        self.completion = completion
        let now = service.loop.now
        let timeout = TimeAmount.nanoseconds(Int64(clamping: service.timeout.nanoseconds))
        deadline = now + timeout
        latestDeadline = now + timeout * Self.longRun
    }

    deinit { if reservation.bytes > 0 { giveUpRoom() } }

    /// - Parameter way: It is nil unless another loop has chosen it.
    func begin(by way: Way? = nil) { findPrograms(for: way) }

    private var host: ScriptHost? { body.host }

    private func survey(from first: Int, _ found: consuming TransactionPlan.Survey, mayMove: Bool = false) {
        let requests = body.transaction.requests
        let last = min(first + LoopTurns.items, requests.count)
        for place in first..<last { found.add(requests[place]) { host?.mayUse($0) == true } }
        guard last == requests.count || found.isTooLarge else {
            return service.turns.take { [found = copy found] in self.survey(from: last, found) }
        }
        body.plan = TransactionPlan(found, body.transaction)
        guard body.plan.named.count <= service.port.maxTransactionKeys else {
            return answer(.failed(.tooLargeTransaction))
        }
        // What the homes can answer meets no conflict, so it gains only if its keys have a log entry to share.
        if let host, !host.needsVersions, requests.count <= RoundLimits.memberSize,
            body.plan.forwarded.allSatisfy(service.port.isLogged)
        {
            if mayMove, !isReader, let router = service.router, case let loop = router.loop(for: body.plan.named),
                loop !== service.loop
            {
                return router.run(body, by: .round, on: loop, from: service, completion: completion)
            }
            rounds = host.loop.rounds
        }
        if first > 0 { service.turns.take(attempt) } else { attempt() }
    }

    /// - Parameter counted: The programs whose memory is in `programBytes`.
    private func findPrograms(for way: Way?, counted: Set<String> = []) {
        guard let host, !body.programs.isEmpty || body.transaction.hasScripts else { return take(way) }
        host.store.programs(for: body.transaction.requests[body.programs.count...], on: service.loop) { [self] found in
            if body.programs.isEmpty { body.programs = found } else { body.programs += found }
            guard body.programs.count < body.transaction.requests.count else { return take(way) }
            var counted = counted
            for case .success(let program)? in found where counted.insert(program.sha).inserted {
                programBytes += program.byteCount
            }
            do throws(Problem) { try prepareToWait(keeping: 0) } catch { return answer(.failed(error)) }
            service.turns.take { [counted] in self.findPrograms(for: way, counted: counted) }
        }
    }

    private func take(_ way: Way?) {
        wasOffered = way != nil
        isReader = !body.mayWrite
        switch way {
        case .batch(let shard): offer(to: shard)
        case .round: runAtOwnNode(mayMove: false)
        case nil: if !beginAtLeader() { runAtOwnNode(mayMove: true) }
        }
    }

    /// Returns false, and does nothing, unless the transaction is offered to its leader, which happens once at most.
    func beginAtLeader() -> Bool {
        guard !wasOffered, let shard = LeaderAttempt.shard(for: body, on: service.port, isReader: isReader) else {
            return false
        }
        wasOffered = true
        if areKeysSpread, let script = body.script, host?.store.spanners.contains(script) == true {
            hasMissedLeader = true
            return false
        }
        if let router = service.router, case let loop = router.loop(of: shard), loop !== service.loop {
            body.endScript()
            router.run(body, by: .batch(shard), on: loop, from: service, completion: completion)
        } else {
            offer(to: shard)
        }
        return true
    }

    /// What the leader declines stays on this loop, so that its messages keep their place among those of the batches.
    private func offer(to shard: ShardID) {
        LeaderAttempt.begin(body, at: shard, by: service) { [self] result in
            guard let result else {
                hasMissedLeader = true
                return attempts > 0 ? goOn(.later) : runAtOwnNode(mayMove: false)
            }
            if case .transacted(let done) = result, !done.hasWritten, done.shown.count <= LineSource.maxKeys,
                result.weight <= RequestBudget.unit, let script = body.script
            {
                host?.store.readers.set(script, true)
            }
            answer(result)
        }
    }

    /// - Parameter mayMove: Whether it goes on at another loop if that has the rounds of its keys.
    private func runAtOwnNode(mayMove: Bool) {
        guard body.transaction.lonePops.isEmpty || body.transaction.commandEnds.isEmpty else {
            return answer(.failed(.notRunByLeader))
        }
        // A hold brings the versions of absent keys from their homes, as a batch does.
        if !body.hasMetChecks, !body.transaction.checks.isEmpty { body.meetChecks(onLinesOf: service.port) }
        survey(
            from: 0,
            TransactionPlan.Survey(body.transaction.checks, encryption: service.encryption),
            mayMove: mayMove
        )
    }

    private var areKeysSpread: Bool { service.port.shardForBatch(of: []) == nil }

    /// Remembers whether its script needs undeclared keys of other shards, and would be offered to a leader in vain.
    /// The overlay is inout only so that it is not copied.
    func noteShards(on overlay: inout TransactionOverlay) {
        guard hasMissedLeader, areKeysSpread, let script = body.script else { return }
        let keys = body.plan.named + overlay.ownKeys { _ in true }
        host?.store.spanners.set(script, service.port.shardForBatch(of: keys) == nil)
    }

    /// What was expected only to read has written or listed.
    func noteWrite() {
        isReader = false
        for case .success(let program)? in body.programs { host?.store.readers.set(program, false) }
    }

    // MARK: Attempts

    /// Attempts that fail at once must not nest, nor follow each other for long without a pause.
    private func attempt() {
        if isBeginningAttempt, attempts > Self.heldAttempt { return service.turns.take(attempt) }
        isAttemptDue = true
        guard !exchange(&isBeginningAttempt, with: true) else { return }
        while exchange(&isAttemptDue, with: false) { beginAttempt() }
        isBeginningAttempt = false
    }

    private func beginAttempt() {
        guard attempts == 0 || attempts < Self.maxAttempts && service.loop.now < deadline else {
            return answer(.failed(.busy("other writes of the transaction's keys kept coming first")))
        }
        attempts += 1
        body.restart()
        body.work = 0
        knownKeys =
            usedKeys.isEmpty
            ? body.plan.named : Array((body.plan.named + usedKeys).distinct.prefix(service.port.maxTransactionKeys))
        waitsForRedis = knownKeys.contains(where: service.port.waitsForRedis)
        guard let rounds, !isReader, attempts <= Self.lastSharedAttempt, lastFate != .unheld else {
            return Round([self], in: nil).begin()
        }
        rounds.admit(self)
    }

    func goOn(_ fate: Fate) {
        if fate == .again {
            if body.programs.contains(where: { $0 != nil }) { host?.store.metrics.conflicts.increment() }
        } else {
            guard service.loop.now < deadline else { return answer(.failed(.lateTransaction)) }
            attempts -= 1
        }
        if fate == .alone { rounds = nil }
        lastFate = fate
        attempt()
    }

    /// Lines cost less than a hold for what only reads, and for keys that need no log, since a commit through a hold is
    /// logged. Keys that are too many for one entry can be read beyond the bounds of a hold.
    func needsHold(of keys: [CacheKey]) -> Bool {
        guard lastFate != .unheld else { return false }
        guard keys.count <= EntrySize.largest.keys else { return attempts > 1 }
        // A long attempt is too costly to be lost once more.
        return attempts >= Self.heldAttempt || body.hasPaused
            || !isReader && keys.contains(where: service.port.isLogged)
    }

    func ticket(numbered member: UInt64) -> RoundTicket {
        RoundTicket(
            member: member,
            // Only those who would wait for Redis themselves may wait behind a commit that does.
            keys: waitsForRedis ? knownKeys.filter(service.port.waitsForRedis) : knownKeys,
            size: max(knownKeys.count, body.transaction.requests.count),
            timeout: service.timeout,
            kind: body.plan.isForwarded ? .forwarded : body.transaction.lonePops.isEmpty ? .needsValues : .pops
        )
    }

    /// Returns whether it may join a round whose keys were held before it came. Their values would not show that a
    /// watched key has come and gone since.
    func mayJoinLate(holding isHeld: (CacheKey) -> Bool) -> Bool {
        body.transaction.checks.isEmpty
            && knownKeys.allSatisfy { isHeld($0) || usedKeys.isEmpty && service.port.suitsPeek($0) }
    }

    /// A transaction that left with only a moment to live would end as unknown on a healthy cluster.
    var stepTime: Interval {
        max(Interval(nanoseconds: UInt64(clamping: (deadline - service.loop.now).nanoseconds)), service.timeout / 4)
    }

    /// Throws unless there is time left, and room for its scripts and for so many bytes of values.
    func prepareToWait(keeping bytes: Int) throws(Problem) {
        guard let host else { return }
        let script = body.runningScript
        guard service.loop.now < deadline else {
            let limit =
                "\(service.timeout.milliseconds) ms (request-timeout-ms) without a command, "
                + "or \(Self.longRun) times as long in all"
            if script != nil { host.store.metrics.failures.increment() }
            let what = script == nil ? "transaction" : "script"
            throw Problem(.invalid, "the \(what) ran for more than \(limit); nothing was done").asOwnLimit
        }
        let wanted = bytes + programBytes + (script?.usedMemory ?? 0)
        do { try reserve(wanted) } catch {
            let shortfall = service.budget.shortfall(of: wanted + body.transaction.keptBytes)
            throw shortfall.isTemporary ? Problem(shortfall) : Problem(shortfall).asOwnLimit
        }
    }

    private func reserve(_ bytes: Int) throws(Shortfall) {
        let before = reservation.bytes
        try reservation.grow(to: bytes, from: service.budget)
        if reservation.bytes > before { host?.store.runningBytes.add(reservation.bytes - before, ordering: .relaxed) }
    }

    private func giveUpRoom() {
        host?.store.runningBytes.subtract(exchange(&reservation, with: Reservation()).bytes, ordering: .relaxed)
    }

    /// Begins anew when there is room for twice what it had. It keeps only its queued commands meanwhile. If those are
    /// many it gives up sooner, since the others may be waiting for their room.
    func awaitRoom(for bytes: Int? = nil, else problem: Problem) {
        let kept = body.transaction.keptBytes
        let wanted = bytes ?? min(2 * reservation.bytes + Self.patientBytes, (service.budget.limit - kept) * 3 / 4)
        let end = kept < service.budget.limit / 8 ? latestDeadline : deadline
        giveUpRoom()
        service.loop.assumeIsolated().scheduleTask(in: Self.roomPause) { [self] in
            guard service.loop.now < end else { return answer(.failed(problem)) }
            guard (try? reserve(wanted)) != nil else { return awaitRoom(for: wanted, else: problem) }
            extendDeadline()
            attempts -= 1
            if attempts == 0 { usedKeys = [] }
            attempt()
        }
    }

    /// The transaction has advanced.
    func extendDeadline() { deadline = max(deadline, min(freshDeadline, latestDeadline)) }

    private var freshDeadline: NIODeadline {
        service.loop.now + .nanoseconds(Int64(clamping: service.timeout.nanoseconds))
    }

    /// The messages leave from here, where commits have their order, and before the client can act on the answer.
    func answer(_ result: CacheResult) {
        if hasSwept, case .failed(let problem) = result, problem.kind != .unknown, problem.kind != .partlyDone {
            let text = "the script has removed keys, but not the collection that names them, so run it again"
            return completion(.failed(Problem(.partlyDone, "\(text) (\(problem.line))")))
        }
        guard case let messages = result.messages, !messages.isEmpty, let hub = host?.channels else {
            return completion(result)
        }
        if PlantedServiceBug.answeredBeforeMessages.isPlanted { completion(result) }
        let completion = PlantedServiceBug.answeredBeforeMessages.isPlanted ? { _ in } : completion
        let share = service.budget.overdraw(messages.reduce(0) { $0 + $1.bytes })
        hub.send(messages, on: service.loop) { report in
            var counts = report.counts[...]
            withExtendedLifetime(share) { completion(result.counting(receivers: &counts)) }
        }
    }

    // MARK: Sweeps

    /// The script has listed more keys than a transaction may have. It begins anew, and may then only remove them.
    func beginSweep() {
        isSweeping = true
        listedPrefix = nil
        attempts = 0
        rounds = nil
        usedKeys = []
        renewDeadline()
        attempt()
    }

    func noteSwept() {
        hasSwept = true
        renewDeadline()
    }

    private func renewDeadline() { deadline = freshDeadline }
}
