// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore
import SynclineTelemetry

/// Carries out one transaction: reads its keys, performs its requests on an overlay, and commits the result on the
/// condition that what was read still holds.
///
/// After a conflict it begins anew. The second attempt takes its turn among this loop's transactions, and from the
/// third on the homes hold the keys for it, first come first served, so that none is overtaken for ever. A short one
/// makes these attempts in a convoy, and so does a first attempt on a crowded key.
final class TransactionRun {
    /// The most bytes that the values that were read and changed, and the results, may have together.
    static let maxBytes = 2 * CacheService.readBytes
    static let maxAttempts = 256
    /// The pages that a script gets as short as it asks for them.
    private static let shortListings = 32

    private enum Phase {
        case beginning, performing, waiting
    }

    let service: CacheService
    let body: TransactionBody
    private let completion: (CacheResult) -> Void
    private var deadline: NIODeadline
    private var programBytes = 0
    private var phase = Phase.beginning
    /// Answers that come at once must not nest.
    private var isDriving = false
    private var attempts = 0
    private var reservation = Reservation()
    /// The loop's convoys, or nil once the transaction has to run alone.
    private var convoys: Convoys?
    /// The transactions of its connection that travel behind it in a convoy.
    private(set) var riders: [TransactionBody] = []
    /// The keys that its last attempt in a convoy has used, and those that it could not peek at.
    var usedInConvoy: [CacheKey] = []
    var unpeeked: [CacheKey] = []
    /// The key at which it was last overtaken.
    private var lost: CacheKey?
    /// The number of times that a script has listed keys, and whether it has then begun anew with a `KeySweep`.
    private var listings = 0
    private var isSweeping = false
    /// Whether the sweep's keys have been removed ahead of the commit.
    private var hasSwept = false

    // The state of one attempt.
    private var overlay: TransactionOverlay
    private var hold: TransactionHold?
    /// All that was read is known to have been so at one moment.
    private var isOneMoment = true
    private var hasPeeked = false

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
        overlay = TransactionOverlay(encryption: service.encryption)
        deadline = service.loop.now + .nanoseconds(Int64(clamping: service.timeout.nanoseconds))
    }

    deinit { if reservation.bytes > 0 { host?.store.runningBytes.subtract(reservation.bytes, ordering: .relaxed) } }

    /// - Parameter mayMove: Whether it goes on at another loop if that has the convoys of its keys.
    func begin(mayMove: Bool = true) {
        survey(
            from: 0,
            TransactionPlan.Survey(body.transaction.checks, encryption: service.encryption),
            mayMove: mayMove
        )
    }

    private var host: ScriptHost? { body.host }

    private func survey(from first: Int, _ found: consuming TransactionPlan.Survey, mayMove: Bool = false) {
        let requests = body.transaction.requests
        let last = min(first + LoopTurns.items, requests.count)
        for place in first..<last { found.add(requests[place]) { host?.mayUse($0) == true } }
        guard last == requests.count || found.isTooLarge else {
            return service.turns.take { [found = copy found] in self.survey(from: last, found) }
        }
        body.plan = TransactionPlan(found, body.transaction)
        guard body.plan.named.count <= TransactionLimits.keys else { return end(.failed(.tooLargeTransaction)) }
        if let host, !host.needsVersions, body.plan.suitsConvoy(requests, isLogged: { service.port.isLogged($0) }) {
            if mayMove, let router = service.router, case let loop = router.loop(for: body.plan.named),
                loop !== service.loop
            {
                return router.run(body, by: host, on: loop, from: service, completion: completion)
            }
            convoys = host.loop.convoys
        }
        if first > 0 { service.turns.take { self.findPrograms() } } else { findPrograms() }
    }

    /// - Parameter counted: The programs whose memory is in `programBytes`.
    private func findPrograms(counted: Set<String> = []) {
        guard let host else { return go(.beginning) }
        host.store.programs(for: body.transaction.requests[body.programs.count...], on: service.loop) { [self] found in
            if body.programs.isEmpty { body.programs = found } else { body.programs += found }
            guard body.programs.count < body.transaction.requests.count else {
                if body.programs.allSatisfy({ (try? $0?.get())?.isReadOnly == true }) { convoys = nil }
                if convoys != nil { riders = body.riders(service) }
                return go(.beginning)
            }
            var counted = counted
            for case .success(let program)? in found where counted.insert(program.sha).inserted {
                programBytes += program.byteCount
            }
            if mayWait(host) { service.turns.take { [counted] in self.findPrograms(counted: counted) } }
        }
    }

    private func go(_ next: Phase) {
        phase = next
        guard !isDriving else { return }
        isDriving = true
        defer { isDriving = false }
        while phase != .waiting {
            let current = phase
            phase = .waiting
            if current == .beginning { attempt() } else { perform() }
        }
    }

    // MARK: Reading

    private func attempt() {
        guard attempts == 0 || attempts < Self.maxAttempts && service.loop.now < deadline else {
            return end(.failed(.busy("other writes of the transaction's keys kept coming first")))
        }
        attempts += 1
        let used = overlay.keys
        body.restart()
        if !used.isEmpty || isSweeping { overlay = TransactionOverlay(encryption: service.encryption) }
        hasPeeked = false
        if isSweeping { overlay.sweep = KeySweep(coversAll: listings == 0) }
        if joinConvoy(having: used) { return }
        overlay.forward(body.plan.forwarded)
        isOneMoment = attempts < ConvoyTable.heldAttempt
        guard attempts > 1 else { return read(body.plan.read, then: check) }
        let keys = Array((body.plan.named + used).distinct.prefix(TransactionLimits.keys))
        service.port.hold(keys, isClusterWide: !isOneMoment, timeout: stepTime) {
            self.learn(keys, $0, then: self.check)
        }
    }

    private func read(_ keys: [CacheKey], then next: @escaping () -> Void) {
        guard !keys.isEmpty else { return next() }
        service.port.consistentRead(keys, timeout: stepTime) { self.learn(keys, $0, then: next) }
    }

    private func learn(_ keys: [CacheKey], _ result: ConsistentReadResult, then next: () -> Void) {
        switch result {
        case .found(let data, let hold):
            self.hold = hold
            overlay.learn(keys, data)
            next()
        case .refused(.needsUpgrade): go(.beginning)
        // The keys were counted before, so it is their values that are too large.
        case .refused(.tooLarge): end(.failed(.tooManyReadValues(service.budget)))
        case .refused(let refusal): end(.failed(Problem(refusal)))
        case .failed(let failure): end(.failed(Problem(failure)))
        }
    }

    private func check() { if let failed = body.failedCheck(on: &overlay) { end(failed) } else { go(.performing) } }

    // MARK: Performing

    private var heldBytes: Int { overlay.bytes + body.resultBytes + (overlay.sweep?.bytes ?? 0) }

    private func perform() {
        while true {
            guard overlay.lines.count <= TransactionLimits.keys else { return end(.failed(.tooLargeTransaction)) }
            guard heldBytes <= Self.maxBytes else { return end(.failed(.tooManyValues)) }
            guard !body.isDone else { return commit() }
            if body.work >= ScriptLimits.stepsPerSlice, let host { return pause(host) }
            guard let wait = body.step(on: &overlay) else { continue }
            if case .consults(let question) = wait { return consult(question) }
            guard let host else { continue }
            if case .needs(let keys) = wait { return fetch(keys, host) }
            if case .asks(let request) = wait, let runner = body.runner { return ask(request, for: runner, host) }
        }
    }

    private func consult(_ question: Consultation) {
        guard host.map(mayWait) != false else { return }
        service.port.consult(question, timeout: stepTime) { [self] found in
            guard let found else {
                release()
                return lose(at: question.key)
            }
            overlay.consultations.findings.append(found)
            body.work += ScriptProgress.stepsPerCall * overlay.consultations.findings.count
            go(.performing)
        }
    }

    private func fetch(_ keys: [CacheKey], _ host: ScriptHost) {
        guard mayWait(host) else { return }
        guard overlay.lines.count + keys.count <= TransactionLimits.keys else {
            return end(.failed(.tooLargeTransaction))
        }
        // A script that only reads is better off with lines, which make its next calls hits.
        guard hold != nil || overlay.hasBeenWritten, keys.count <= ConvoyLimits.keys,
            keys.allSatisfy(service.port.suitsPeek)
        else { return readFurther(keys) }
        service.port.peek(keys, maxBytes: ConvoyLimits.bytes, timeout: stepTime) { [self] found in
            let values = found.compactMap { $0 }
            guard values.count == keys.count else { return readFurther(keys) }
            overlay.learn(keys, values)
            isOneMoment = false
            hasPeeked = true
            go(.performing)
        }
    }

    private func readFurther(_ keys: [CacheKey]) {
        // Whoever holds these keys may be waiting for ours. The next attempt holds them all, in their order.
        release()
        isOneMoment = overlay.lines.isEmpty
        read(keys) { self.go(.performing) }
    }

    private func ask(_ request: CacheRequest, for runner: any ScriptRun, _ host: ScriptHost) {
        guard mayWait(host) else { return }
        let mayRead = { (key: CacheKey) in host.accessContext.login.may(.cache(.read, key)) }
        let isShown = { mayRead($0) && !self.overlay.hasRemoved($0) }
        if case .subscriptions = request {} else { listings += 1 }
        var request = request
        // COUNT is only a hint, and each page is a round trip within the script's time.
        if listings > Self.shortListings, case .scan(var scan) = request {
            scan.count = max(scan.count, LoopTurns.items)
            request = .scan(scan)
        }
        service.perform(request, showing: isShown, scripts: host) { result in
            self.body.work += ScriptLimits.stepsPerSlice
            runner.answer(self.overlay.amend(result, to: request, showing: mayRead))
            self.go(.performing)
        }
    }

    /// Ends the run unless there is time left, and room for what it keeps meanwhile.
    private func mayWait(_ host: ScriptHost) -> Bool {
        guard service.loop.now < deadline else {
            let limit = "\(service.timeout.nanoseconds / 1_000_000) ms (request-timeout-ms)"
            if body.runner != nil { host.store.metrics.failures.increment() }
            let what = body.runner == nil ? "transaction" : "script"
            end(.failed(Problem(.invalid, "the \(what) ran for more than \(limit); nothing was done").asOwnLimit))
            return false
        }
        let before = reservation.bytes
        do {
            try reservation.grow(to: heldBytes + programBytes + (body.runner?.usedMemory ?? 0), from: service.budget)
        } catch {
            end(.failed(Problem(error)))
            return false
        }
        if reservation.bytes > before { host.store.runningBytes.add(reservation.bytes - before, ordering: .relaxed) }
        return true
    }

    private func pause(_ host: ScriptHost) {
        guard mayWait(host) else { return }
        convoys = nil
        body.pause()
        service.turns.take { [self] in
            if body.endIfKilled(on: &overlay) { return go(.performing) }
            // A script that has seen keys of different moments may be in a loop that it would never enter otherwise.
            guard !isOneMoment, hold == nil || hasPeeked else { return go(.performing) }
            // It may yet look at a key that was only read ahead, so those must be of the same moment.
            commit(overlay.lines.compactMap { line in line.base.map { TransactionStep(line.key, if: $0.condition) } }) {
                _ in
                self.isOneMoment = true
                self.go(.performing)
            }
        }
    }

    // MARK: Committing

    private func commit() {
        guard let steps = overlay.steps(evenWithoutWrites: !isOneMoment) else { return succeed() }
        guard !isSweeping || steps.allSatisfy({ !$0.isWrite || $0.operations.allSatisfy(\.onlyRemoves) }) else {
            return end(.failed(.tooLargeTransaction))
        }
        if let sweep = overlay.sweep, !hasSwept, overlay.hasListedMembers, overlay.hasWrites, !sweep.removed.isEmpty {
            return sweepFirst(sweep, on: isOneMoment ? [] : steps.map { TransactionStep($0.key, if: $0.condition) })
        }
        var written =
            convoys != nil && steps.count <= ConvoyLimits.memberKeys
            ? steps.compactMap { $0.isWrite ? $0.key : nil } : []
        // Only those who would wait for Redis themselves may wait behind a commit that does.
        if written.contains(where: service.port.waitsForRedis) { written = written.filter(service.port.waitsForRedis) }
        if let busy = convoys?.table.occupy(written, until: Instant(deadline)) { return lose(at: busy) }
        commit(steps, occupying: written.first) { [self] outcomes in
            overlay.take(outcomes, of: steps)
            if body.plan.forwarded.isEmpty { succeed() } else { replay(from: 0) }
        }
    }

    /// Removes the keys before the collection that names them, so that a repetition finds what is left. They are
    /// removed once more after the commit, because one that is written in between loses its place in that collection.
    private func sweepFirst(_ sweep: KeySweep, on conditions: [TransactionStep]) {
        commit(conditions) { [self] _ in
            release()
            SweepRemoval(of: sweep, by: service, isBegun: false) { [self] problem in
                if let problem { return end(.failed(problem)) }
                hasSwept = true
                renewDeadline()
                commit()
            }.begin()
        }
    }

    private func renewDeadline() {
        deadline = service.loop.now + .nanoseconds(Int64(clamping: service.timeout.nanoseconds))
    }

    private func replay(from first: Int) {
        let end = min(first + LoopTurns.items, body.results.count)
        body.replay(first..<end, on: &overlay)
        if end == body.results.count {
            service.finish(end, succeed)
        } else {
            service.turns.take { self.replay(from: end) }
        }
    }

    private func commit(
        _ steps: [TransactionStep],
        occupying key: CacheKey? = nil,
        then next: @escaping ([StepOutcome]) -> Void
    ) {
        guard !steps.isEmpty else { return next([]) }
        let hold = hold
        self.hold = nil
        service.port.commit(CacheTransaction(steps), through: hold, CacheWriteOptions(timeout: stepTime)) { result in
            if let key { self.convoys?.depart(key, self.service, isBehindMessages: self.overlay.hasPublished) }
            switch result {
            case .committed(let outcomes): next(outcomes)
            case .conflict(let key): self.lose(at: key)
            case .refused(.needsUpgrade) where !steps.contains(where: \.isWrite): self.go(.beginning)
            // A home copies the whole value for each APPEND, and bounds that work.
            case .refused(.tooLarge)
            where !self.body.plan.forwarded.isEmpty && CacheTransaction(steps).validate(shardCount: 1) != .tooLarge:
                self.body.plan.stopForwarding()
                self.go(.beginning)
            case .refused(let refusal): self.end(.failed(Problem(refusal)))
            case .failed(.unknown(let reason)): self.end(.failed(.unknownTransaction(reason)))
            case .failed(let failure): self.end(.failed(Problem(failure)))
            }
        }
    }

    private func release() {
        guard let held = hold else { return }
        hold = nil
        service.port.release(held)
    }

    private func succeed() {
        let done = body.summary(of: &overlay)
        convoys?.noteEnd(of: body, on: &overlay)
        if !overlay.hasBeenWritten, !body.hasPaused, heldBytes <= RequestBudget.unit,
            overlay.lines.count <= ConvoyLimits.memberKeys, let script = body.script
        {
            host?.store.note(script, onlyReads: true)
        }
        guard let sweep = overlay.sweep else { return end(done) }
        release()
        SweepRemoval(of: sweep, by: service, isBegun: overlay.hasWrites) { problem in
            self.end(problem.map(CacheResult.failed) ?? done)
        }.begin()
    }

    func end(_ result: CacheResult) {
        if body.isUse { service.port.noteUses(of: overlay.usedKeys) }
        body.endScript()
        release()
        guard listings > 0 || overlay.hasListedMembers && body.script != nil, !isSweeping,
            case .failed(let problem) = result, problem.kind == .tooLarge,
            body.transaction.requests.count == 1, body.transaction.checks.isEmpty
        else { return answer(result) }
        (isSweeping, attempts, convoys) = (true, 0, nil)
        renewDeadline()
        go(.beginning)
    }

    /// The messages leave from here, where commits have their order, and before the client can act on the answer.
    private func answer(_ result: CacheResult) {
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
        hub.send(messages, on: service.loop) { _ in withExtendedLifetime(share) { completion(result) } }
    }

    // MARK: Convoys

    /// Returns whether a convoy makes this attempt.
    private func joinConvoy(having used: [CacheKey]) -> Bool {
        // Beside older nodes no home holds keys, and what the homes can answer need not lose for ever.
        if attempts > ConvoyTable.heldAttempt, !body.plan.forwarded.isEmpty { convoys = nil }
        guard let convoys else { return false }
        let admission = convoys.admit(self, ticket(having: used, convoys), lost: lost)
        if admission == .outside { self.convoys = nil }
        if case .departs(let key) = admission { convoys.depart(key, service) }
        return admission != .outside && admission != .uncontended
    }

    private func ticket(having used: [CacheKey], _ convoys: Convoys) -> ConvoyTicket {
        var keys = convoys.expectedKeys(of: body)
        let hasGuesses = attempts == 1 && keys.count > body.plan.named.count
        if attempts > 1 || !riders.isEmpty {
            keys = (keys + used + usedInConvoy + unpeeked + riders.flatMap(convoys.expectedKeys)).distinct
        }
        var ticket = ConvoyTicket(
            member: convoys.nextMember(),
            keys: keys,
            deadline: Instant(deadline),
            timeout: service.timeout,
            attempt: attempts
        )
        ticket.size = 1 + riders.count
        ticket.hasGuesses = hasGuesses
        ticket.hasChecks = !body.transaction.checks.isEmpty
        ticket.needsValues = !body.plan.isForwarded || riders.contains { !$0.plan.isForwarded }
        // Only an overlay knows the size of the values before it is too late to refuse them.
        if riders.reduce(body.plan.returnedValues, { $0 + $1.plan.returnedValues }) > TransactionPlan.forwardedValues {
            ticket.needsValues = true
        }
        // An old peek would not show that a watched key has come and gone.
        ticket.heldKeys = body.transaction.checks.map { $0.key } + unpeeked
        for key in keys where !service.port.suitsPeek(key) { ticket.heldKeys.append(key) }
        return ticket
    }

    private func lose(at key: CacheKey) {
        convoys?.noteLoss(of: body, at: key, service)
        tryAgain(after: key)
    }

    /// - Parameter counts: Whether the last attempt was in vain, and has not merely found no room.
    func tryAgain(after key: CacheKey, counts: Bool = true) {
        lost = key
        if !counts {
            attempts -= 1
        } else if body.programs.contains(where: { $0 != nil }) {
            host?.store.metrics.conflicts.increment()
        }
        // Attempts that fail at once must not follow each other without a pause.
        if isDriving, attempts > ConvoyTable.heldAttempt { return service.turns.take { self.go(.beginning) } }
        go(.beginning)
    }

    /// The attempt that the convoy was to make does not count.
    func goAlone() {
        guard service.loop.now < deadline else { return end(.failed(.lateTransaction)) }
        convoys = nil
        attempts -= 1
        body.work = 0
        go(.beginning)
    }

    /// A transaction that left with only a moment to live would end as unknown on a healthy cluster.
    private var stepTime: Interval {
        max(Interval(nanoseconds: UInt64(clamping: (deadline - service.loop.now).nanoseconds)), service.timeout / 4)
    }
}
