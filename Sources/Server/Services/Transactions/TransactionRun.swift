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
/// Otherwise each attempt reads the keys, performs the requests on an overlay at this node, and commits the result on
/// the condition that what was read still holds.
///
/// After a conflict it begins anew. The second attempt takes its turn among this loop's transactions, and from the
/// third on the homes hold the keys for it, first come first served, so that none is overtaken for ever. A short one
/// makes these attempts in a convoy, and so does a first attempt on a crowded key.
final class TransactionRun {
    /// What a transaction has moved to another loop for.
    enum Way {
        case batch(ShardID)
        case convoy
    }

    /// The most bytes that the values that were read and changed, and the results, may have together.
    /// A value that is read counts again when it is returned or written, and replies and conditions come on top.
    static let maxBytes = 2 * TransactionLimits.bytes + 16 << 20
    static let maxAttempts = 256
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
    private var attempts = 0
    /// The slices in which its latest attempt has advanced.
    var slices = 0
    private var isBeginningAttempt = false
    private var isAttemptDue = false
    private(set) var wasOffered = false
    /// The loop's convoys, or nil once the transaction has to run alone.
    var convoys: Convoys?
    /// The keys that its last attempt has used, and those that a convoy could not peek at.
    var usedKeys: [CacheKey] = []
    var unpeeked: [CacheKey] = []
    /// The key at which it was last overtaken.
    private var lost: CacheKey?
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
        let onlyReads = !body.programs.isEmpty && body.programs.allSatisfy { (try? $0?.get())?.isReadOnly == true }
        if let host, !host.needsVersions, !onlyReads,
            body.plan.suitsConvoy(body.transaction, isLogged: { service.port.isLogged($0) })
        {
            if mayMove, let router = service.router, case let loop = router.loop(for: body.plan.named),
                loop !== service.loop
            {
                return router.run(body, by: .convoy, on: loop, from: service, completion: completion)
            }
            convoys = host.loop.convoys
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
        switch way {
        case .batch(let shard): offer(to: shard)
        case .convoy: runAtOwnNode(mayMove: false)
        case nil: if !beginAtLeader(hasWritten: false) { runAtOwnNode(mayMove: true) }
        }
    }

    /// Returns false, and does nothing, unless the transaction is offered to its leader, which happens once at most.
    func beginAtLeader(hasWritten: Bool) -> Bool {
        guard !wasOffered else { return false }
        let shard = LeaderAttempt.shard(for: body, on: service.port, hasWritten: hasWritten)
        wasOffered = shard != nil || hasWritten
        guard let shard else { return false }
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
            guard let result else { return attempts > 0 ? attempt() : runAtOwnNode(mayMove: false) }
            if case .transacted(let done) = result, !done.hasWritten, done.shown.count <= ConvoyLimits.memberKeys,
                result.weight <= RequestBudget.unit, let script = body.script
            {
                host?.store.note(script, onlyReads: true)
            }
            answer(result)
        }
    }

    /// - Parameter mayMove: Whether it goes on at another loop if that has the convoys of its keys.
    private func runAtOwnNode(mayMove: Bool) {
        guard body.transaction.lonePops.isEmpty else { return answer(.failed(.notRunByLeader)) }
        body.work = 0
        survey(
            from: 0,
            TransactionPlan.Survey(body.transaction.checks, encryption: service.encryption),
            mayMove: mayMove
        )
    }

    // MARK: Attempts

    /// Attempts that fail at once must not nest, nor follow each other for long without a pause.
    func attempt() {
        if isBeginningAttempt, attempts > ConvoyTable.heldAttempt { return service.turns.take(attempt) }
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
        guard !joinConvoy() else { return }
        guard attempts > 1 else { return LoneAttempt(of: self).begin() }
        let keys = (body.plan.named + usedKeys).distinct.prefix(service.port.maxTransactionKeys)
        // A long attempt is too costly to be lost once more.
        LoneAttempt(of: self).begin(
            holding: Array(keys),
            isClusterWide: attempts >= ConvoyTable.heldAttempt || body.hasPaused || keys.count > EntrySize.largest.keys
        )
    }

    /// - Parameter counts: Whether the last attempt was in vain, and has not merely found no room.
    func tryAgain(after key: CacheKey, counts: Bool = true) {
        lost = key
        if !counts {
            attempts -= 1
        } else if body.programs.contains(where: { $0 != nil }) {
            host?.store.metrics.conflicts.increment()
        }
        attempt()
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
        attempts = 0
        convoys = nil
        renewDeadline()
        attempt()
    }

    func noteSwept() {
        hasSwept = true
        renewDeadline()
    }

    private func renewDeadline() { deadline = freshDeadline }

    // MARK: Convoys

    /// Returns whether a convoy makes this attempt.
    private func joinConvoy() -> Bool {
        // A hold may end before its commit, and what the homes can answer need not lose for ever.
        if attempts > ConvoyTable.heldAttempt, !body.plan.forwarded.isEmpty { convoys = nil }
        guard let convoys else { return false }
        let admission = convoys.admit(self, ticket(for: convoys), lost: lost)
        if admission == .outside { self.convoys = nil }
        if case .departs(let key) = admission { convoys.depart(key, service) }
        return admission != .outside && admission != .uncontended
    }

    private func ticket(for convoys: Convoys) -> ConvoyTicket {
        var keys = convoys.expectedKeys(of: body)
        let hasGuesses = attempts == 1 && keys.count > body.plan.named.count
        if attempts > 1 { keys = (keys + usedKeys + unpeeked).distinct }
        var ticket = ConvoyTicket(
            member: convoys.nextMember(),
            keys: keys,
            deadline: Instant(deadline),
            timeout: service.timeout,
            attempt: attempts
        )
        ticket.hasGuesses = hasGuesses
        ticket.hasChecks = !body.transaction.checks.isEmpty
        ticket.needsValues = !body.plan.isForwarded
        // An old peek would not show that a watched key has come and gone.
        ticket.heldKeys = body.transaction.checks.map { $0.key } + unpeeked
        for key in keys where !service.port.suitsPeek(key) { ticket.heldKeys.append(key) }
        return ticket
    }

    /// The attempt that the convoy was to make does not count.
    func goAlone() {
        guard service.loop.now < deadline else { return answer(.failed(.lateTransaction)) }
        convoys = nil
        attempts -= 1
        body.work = 0
        attempt()
    }
}
