// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore

/// One attempt of a transaction that shares its commit with no other. Only such a one may pause, list keys or sweep.
final class LoneAttempt {
    /// The pages that a script gets as short as it asks for them.
    private static let shortListings = 32
    /// Each pause of a script pays for the confirmation of so many keys.
    private static let confirmedKeysPerPause = 8
    /// What a change of a collection takes beyond its arguments: in the draft, as an operation, and at its home.
    private static let editBytes = 512

    private let run: TransactionRun
    private let body: TransactionBody
    private let service: CacheService
    private let runner: TransactionRunner
    private var maxKeys: Int
    private var maxBytes = TransactionRun.maxBytes
    /// All that was read is known to have been so at one moment.
    private var isOneMoment = true
    private var pausesSinceConfirmation = 0
    private let earlierSlices: Int
    /// The body's progress at the last pause, and the requests that had ended by then.
    private var progress: Int
    private var endedRequests = 0

    init(of run: TransactionRun) {
        self.run = run
        body = run.body
        service = run.service
        progress = run.body.progress
        earlierSlices = exchange(&run.slices, with: 0)
        maxKeys = service.port.maxTransactionKeys
        runner = TransactionRunner(port: service.port, encryption: service.encryption)
        if run.isSweeping { runner.overlay.sweep = KeySweep(coversAll: run.listings == 0) }
        runner.overlay.forward(body.plan.forwarded)
    }

    func begin() {
        let keys = body.plan.read
        guard !keys.isEmpty else { return check() }
        guard keys.count > EntrySize.largest.keys else {
            return runner.read(keys, timeout: run.stepTime) { if self.hasRead($0) { self.check() } }
        }
        // The watched keys come first. An old peek would not show that one has come and gone.
        let watched = body.transaction.checks.count
        fetch(keys.prefix(watched), mayPeek: false) { [self] in fetch(keys.dropFirst(watched), then: check) }
    }

    /// - Parameter isClusterWide: Whether the homes hold the keys, which they may stop doing unnoticed.
    func begin(holding keys: [CacheKey], isClusterWide: Bool) {
        isOneMoment = !isClusterWide
        runner.hold(keys, isClusterWide: isClusterWide, timeout: run.stepTime) { [self] in
            guard hasRead($0) else { return }
            // It may use only a part of what was held, and the commit checks the limits again.
            maxKeys += keys.count
            maxBytes += runner.overlay.bytes
            guard keys.count > LoopTurns.items else { return check() }
            advance()
            service.turns.take(check)
        }
    }

    /// Ends the attempt if the read has failed.
    private func hasRead(_ result: ConsistentReadResult) -> Bool {
        switch result {
        case .found: return true
        // The keys were counted before, so it is their values that are too large.
        case .refused(.tooLarge): end(.failed(.tooManyReadValues(service.budget)))
        case .refused(let refusal): end(.failed(Problem(refusal)))
        case .failed(let failure): end(.failed(Problem(failure)))
        }
        return false
    }

    private func check() { if let failed = body.failedCheck(on: &runner.overlay) { end(failed) } else { perform() } }

    // MARK: Performing

    private var heldBytes: Int { runner.overlay.bytes + body.resultBytes + (runner.overlay.sweep?.bytes ?? 0) }

    private var excess: Problem? {
        guard runner.overlay.lines.count <= maxKeys else { return .tooLargeTransaction }
        return heldBytes - runner.overlay.renamedBytes > maxBytes ? .tooManyValues : nil
    }

    private func perform() {
        let mayPause = body.host != nil
        let stop = runner.perform(body) { excess == nil && (body.work < ScriptLimits.stepsPerSlice || !mayPause) }
        if let excess { return end(.failed(excess)) }
        let isListing = if case .asks(let request) = stop { request.isListing } else { false }
        if runner.overlay.hasBeenWritten || isListing, !run.wasOffered, body.host != nil, goesToLeader() { return }
        if case .done = stop { return commit() }
        guard mayWait() else { return }
        switch stop {
        case .done, .interrupted: pause()
        case .needs(let keys) where runner.overlay.lines.count + keys.count > maxKeys:
            end(.failed(.tooLargeTransaction))
        case .needs(let keys): fetch(keys[...], then: perform)
        case .asks(let request): ask(request)
        case .consults(let question): consult(question)
        }
    }

    /// A script that was expected only to read has written or listed. Its leader can run it without a conflict.
    private func goesToLeader() -> Bool {
        for case .success(let program)? in body.programs { body.host?.store.note(program, onlyReads: false) }
        guard !runner.isHolding, !run.isSweeping, !body.hasPaused else { return false }
        return run.beginAtLeader(hasWritten: true)
    }

    /// Ends the attempt unless it has time and room left. A large one that lacks only room begins anew later.
    private func mayWait() -> Bool {
        let bytes =
            heldBytes + runner.overlay.lineBytes + runner.overlay.editCount * Self.editBytes
            + runner.overlay.consultations.progress.bytes
        do {
            try run.prepareToWait(keeping: bytes)
            return true
        } catch  where error.kind == .busy && bytes >= TransactionRun.patientBytes {
            abandon()
            run.awaitRoom(else: error)
        } catch {
            end(.failed(error))
        }
        return false
    }

    private func advance() {
        run.slices += 1
        run.extendDeadline()
        runner.renew(for: run.stepTime)
    }

    private func consult(_ question: Consultation) {
        runner.consult(question, timeout: run.stepTime) { [self] isAnswered in
            guard isAnswered else { return beginAgain(lostAt: question.key) }
            body.work += ScriptProgress.stepsPerCall * runner.overlay.consultations.findings.count
            perform()
        }
    }

    /// Lets the overlay learn the keys, many of them slice by slice.
    private func fetch(_ keys: ArraySlice<CacheKey>, mayPeek: Bool = true, then next: @escaping () -> Void) {
        guard !keys.isEmpty else { return next() }
        let slice = Array(keys.prefix(ConvoyLimits.keys))
        let rest = keys.dropFirst(slice.count)
        guard !rest.isEmpty else { return fetch(slice: slice, mayPeek: mayPeek, then: next) }
        fetch(slice: slice, mayPeek: mayPeek) { [self] in
            advance()
            if let excess { return end(.failed(excess)) }
            if mayWait() { service.turns.take { self.fetch(rest, mayPeek: mayPeek, then: next) } }
        }
    }

    private func fetch(slice keys: [CacheKey], mayPeek: Bool = true, then next: @escaping () -> Void) {
        // A short script that only reads is better off with lines, which make its next calls hits.
        let isLong = runner.overlay.lines.count >= ConvoyLimits.memberKeys
        guard mayPeek, runner.isHolding || runner.overlay.hasBeenWritten || isLong,
            keys.allSatisfy(service.port.suitsPeek)
        else { return readFurther(keys, then: next) }
        runner.peek(keys, maxBytes: ConvoyLimits.bytes, timeout: run.stepTime) { [self] missing in
            isOneMoment = false
            guard !missing.isEmpty else { return next() }
            // The peek may only have run out of room.
            guard missing.count < keys.count, keys.count > ConvoyLimits.memberKeys else {
                return readFurther(missing, then: next)
            }
            if let excess { return end(.failed(excess)) }
            if mayWait() { service.turns.take { self.fetch(slice: missing, then: next) } }
        }
    }

    private func readFurther(_ keys: [CacheKey], then next: @escaping () -> Void) {
        // Whoever holds these keys may be waiting for ours. The next attempt holds them all, in their order.
        runner.release()
        isOneMoment = runner.overlay.lines.isEmpty
        runner.read(keys, timeout: run.stepTime) { if self.hasRead($0) { next() } }
    }

    private func ask(_ request: CacheRequest) {
        let replaced = runner.overlay.replacedKeys(for: request)
        guard replaced.isEmpty else { return fetch(replaced[...], then: perform) }
        let isShown = { self.body.mayRead($0) && !self.runner.overlay.hasRemoved($0) }
        if case .subscriptions = request {} else { run.listings += 1 }
        var request = request
        // COUNT is only a hint, and each page is a round trip within the script's time.
        if run.listings > Self.shortListings, body.runningScript != nil, case .scan(var scan) = request {
            scan.count = max(scan.count, LoopTurns.items)
            request = .scan(scan)
        }
        service.perform(request, showing: isShown, scripts: body.host) { [self] result in
            body.work += ScriptLimits.stepsPerSlice
            body.answer(request, with: result, on: &runner.overlay)
            runner.resume(with: (), perform)
        }
    }

    private func pause() {
        run.convoys = nil
        body.pause()
        if exchange(&progress, with: body.progress) != body.progress || runner.overlay.isWithinRequest { advance() }
        // A script that has ended was in no endless loop. Confirming a few keys still pays, to find a conflict early.
        let hasEndedRequest = exchange(&endedRequests, with: body.results.count) != body.results.count
        if hasEndedRequest, runner.isHolding || runner.overlay.lines.count > LoopTurns.items {
            pausesSinceConfirmation = 0
        }
        service.turns.take { [self] in
            if body.isKilled { return perform() }
            // A script that has seen keys of different moments may be in a loop that it would never enter otherwise.
            guard !isOneMoment, !runner.isHolding || runner.hasPeeked else { return perform() }
            // A confirmation ends the hold and lets writers win again, so it waits for twice the earlier work.
            pausesSinceConfirmation += 1
            guard pausesSinceConfirmation * Self.confirmedKeysPerPause >= runner.overlay.lines.count,
                !runner.isHolding || pausesSinceConfirmation > 2 * earlierSlices
            else { return perform() }
            pausesSinceConfirmation = 0
            // It may yet look at a key that was only read ahead, so those must be of the same moment.
            commit(runner.overlay.conditionsOnAllReads) { [self] _ in
                isOneMoment = true
                perform()
            }
        }
    }

    // MARK: Committing

    private func commit() {
        if let refusal = body.exceededLimit, runner.overlay.hasWrites { return end(refusal) }
        guard let steps = runner.overlay.steps(evenWithoutWrites: !isOneMoment) else { return succeed() }
        guard !run.isSweeping || steps.allSatisfy({ !$0.isWrite || $0.operations.allSatisfy(\.onlyRemoves) }) else {
            return end(.failed(.tooLargeTransaction))
        }
        if let sweep = runner.overlay.sweep, !run.hasSwept, runner.overlay.hasListedMembers, runner.overlay.hasWrites,
            !sweep.removed.isEmpty, !PlantedServiceBug.sweepRemovesNamesFirst.isPlanted
        {
            return sweepFirst(sweep, on: isOneMoment ? [] : steps.map { TransactionStep($0.key, if: $0.condition) })
        }
        var written =
            run.convoys != nil && steps.count <= ConvoyLimits.memberKeys
            ? steps.compactMap { $0.isWrite ? $0.key : nil } : []
        // Only those who would wait for Redis themselves may wait behind a commit that does.
        if written.contains(where: service.port.waitsForRedis) { written = written.filter(service.port.waitsForRedis) }
        if let busy = run.convoys?.table.occupy(written, until: Instant(run.deadline)) {
            return beginAgain(lostAt: busy)
        }
        commit(steps, occupying: written.first) { [self] outcomes in
            runner.overlay.take(outcomes, of: steps)
            if body.plan.forwarded.isEmpty { succeed() } else { replay(from: 0) }
        }
    }

    /// Removes the keys before the collection that names them, so that a repetition finds what is left. They are
    /// removed once more after the commit, because one that is written in between loses its place in that collection.
    private func sweepFirst(_ sweep: KeySweep, on conditions: [TransactionStep]) {
        commit(conditions) { [self] _ in
            runner.release()
            SweepRemoval(of: sweep, by: service, isBegun: false) { [self] problem in
                if let problem { return end(.failed(problem)) }
                run.noteSwept()
                commit()
            }.begin()
        }
    }

    private func replay(from first: Int) {
        let end = min(first + LoopTurns.items, body.results.count)
        body.replay(first..<end, on: &runner.overlay)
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
        var transaction = CacheTransaction(steps)
        transaction.defersExpiry = runner.isHolding
        runner.commit(transaction, timeout: run.stepTime) { [self] result in
            if let key { run.convoys?.depart(key, service, isBehindMessages: runner.overlay.hasPublished) }
            if body.hasPaused { run.extendDeadline() }
            switch result {
            case .committed(let outcomes): next(outcomes)
            case .conflict(let key): beginAgain(lostAt: key)
            // A home bounds its answers and its work more narrowly than the node does.
            case .refused(.tooLarge)
            where !body.plan.forwarded.isEmpty && CacheTransaction(steps).validate() == nil:
                body.plan.stopForwarding()
                beginAgain()
            case .refused(let refusal): end(.failed(Problem(refusal)))
            case .failed(.unknown(let reason)): end(.failed(.unknownTransaction(reason)))
            case .failed(let failure): end(.failed(Problem(failure)))
            }
        }
    }

    // MARK: Ending

    private func abandon() {
        body.endScript()
        runner.release()
        let isLarge = runner.overlay.lines.count > service.port.maxTransactionKeys
        run.usedKeys = isLarge ? runner.overlay.ownKeys { $0.isNeeded } : runner.overlay.keys
    }

    private func beginAgain(lostAt key: CacheKey? = nil) {
        abandon()
        guard let key else { return run.attempt() }
        run.convoys?.noteLoss(of: body, at: key, service)
        run.tryAgain(after: key)
    }

    private func succeed() {
        let done = body.summary(of: &runner.overlay)
        run.convoys?.noteEnd(of: body, on: &runner.overlay)
        if !runner.overlay.hasBeenWritten, !body.hasPaused, heldBytes <= RequestBudget.unit,
            runner.overlay.lines.count <= ConvoyLimits.memberKeys, let script = body.script
        {
            body.host?.store.note(script, onlyReads: true)
        }
        guard let sweep = runner.overlay.sweep else { return end(done) }
        runner.release()
        SweepRemoval(of: sweep, by: service, isBegun: runner.overlay.hasWrites) { problem in
            self.end(problem.map(CacheResult.failed) ?? done)
        }.begin()
    }

    private func end(_ result: CacheResult) {
        if body.isUse { service.port.noteUses(of: runner.overlay.usedKeys) }
        body.endScript()
        runner.release()
        guard run.listings > 0 || runner.overlay.hasListedMembers && body.script != nil, !run.isSweeping,
            case .failed(let problem) = result, problem.kind == .tooLarge,
            body.transaction.requests.count == 1, body.transaction.checks.isEmpty
        else { return run.answer(result) }
        run.beginSweep()
    }
}
