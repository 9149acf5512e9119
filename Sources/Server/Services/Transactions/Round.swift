// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCollectionCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore

/// One attempt of the transactions that no leader has run. It holds the keys that are known, runs its members in their
/// order on one overlay, and commits that on the condition that what was read still holds.
///
/// 1. No member is answered before the commit. Held or peeked values count only when a commit has confirmed them.
/// 2. Only a round's single member may pause, list keys or sweep. One of several is undone instead, and runs alone.
/// 3. What one of several may have caused is nobody's answer. Each finds it out alone.
final class Round {
    /// The pages that a script gets as short as it asks for them.
    private static let shortListings = 32
    /// Each pause of a script pays for the confirmation of so many keys.
    private static let confirmedKeysPerPause = 8
    /// What a change of a collection takes beyond its arguments: in the draft, as an operation, and at its home.
    private static let editBytes = 512

    private var members: RoundMembers
    /// The member that is running, or that has run last.
    private var run: TransactionRun
    private var body: TransactionBody { run.body }
    private var queue: Rounds.Queue?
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
    private var hasEnded = false

    init(_ runs: [TransactionRun], in queue: Rounds.Queue?) {
        members = RoundMembers(runs)
        run = runs[0]
        self.queue = queue
        service = run.service
        progress = run.body.progress
        earlierSlices = exchange(&run.slices, with: 0)
        maxKeys = service.port.maxTransactionKeys
        runner = TransactionRunner(port: service.port, encryption: service.encryption)
        if run.isSweeping { runner.overlay.sweep = KeySweep(coversAll: run.listings == 0) }
    }

    func begin() {
        guard let prefix = run.listedPrefix else { return takeKnownKeys() }
        runner.lock(prefix, timeout: run.stepTime) { if self.hasRead($0) { self.takeKnownKeys() } }
    }

    private func takeKnownKeys() {
        let (forwarded, keys) = members.keys
        runner.overlay.forward(forwarded)
        guard !keys.isEmpty else { return open() }
        guard !members.waiting.contains(where: { $0.needsHold(of: keys) }) else { return hold(keys) }
        guard keys.count > EntrySize.largest.keys else {
            return runner.read(keys, timeout: members.readTime) { if self.hasRead($0) { self.open() } }
        }
        // The watched keys come first. An old peek would not show that one has come and gone.
        let watched = body.transaction.checks.count
        fetch(keys.prefix(watched), mayPeek: false) { [self] in fetch(keys.dropFirst(watched), then: open) }
    }

    private func hold(_ keys: [CacheKey]) {
        isOneMoment = false
        let isImpatient = members.isImpatient(holding: keys.count)
        runner.hold(keys, timeout: isImpatient ? members.patience : members.readTime) { [self] result in
            if isImpatient, case .failed = result { return beginAgain(.unheld) }
            if hasRead(result) { open() }
        }
    }

    /// Ends the attempt if the read has failed.
    private func hasRead(_ result: ConsistentReadResult) -> Bool {
        switch result {
        case .found: return true
        // The keys were counted before, so it is their values that are too large.
        case .refused(.tooLarge): fail(.tooManyReadValues(service.budget))
        case .refused(let refusal): fail(Problem(refusal))
        case .failed(let failure): fail(Problem(failure))
        }
        return false
    }

    /// The known keys are there.
    private func open() {
        if runner.overlay.bytes > EntrySize.largest.bytes {
            // Few would fit into the commit, and the next round would read the values of the others again.
            guard !members.areSeveral else { return beginAgain(.alone) }
        } else if runner.isHolding, body.plan.forwarded.isEmpty, let queue {
            members.add(latecomers: queue.takeLatecomers { $0.mayJoinLate { runner.overlay.knows($0) } })
        }
        members.open(at: service.loop.now, heldBytes: runner.overlay.bytes)
        if !run.usedKeys.isEmpty {
            // It may use only a part of what its last attempt has, and the commit checks the limits again.
            maxKeys += runner.overlay.lines.count
            maxBytes += runner.overlay.bytes
        }
        guard runner.overlay.bytes < RequestBudget.unit || mayWait() else { return }
        guard runner.isHolding, runner.overlay.lines.count > LoopTurns.items else { return beginMember() }
        advance()
        service.turns.take(beginMember)
    }

    // MARK: Members

    private func beginMember() {
        guard let next = members.next(beside: &runner.overlay, at: service.loop.now) else {
            for later in members.takeWaiting() { later.goOn(.later) }
            return commit()
        }
        run = next
        if let failed = body.failedCheck(on: &runner.overlay) { conclude(failed: failed) } else { perform() }
    }

    /// The running member has come to its end.
    private func conclude(failed: CacheResult? = nil) {
        if let refusal = body.exceededLimit, runner.overlay.hasWrites {
            return members.areSeveral ? dismiss(.alone) : end(refusal)
        }
        if members.areSeveral, runner.overlay.undoesCreation { return dismiss(.later) }
        if runner.overlay.hasBeenWritten, !run.waitsForRedis,
            runner.overlay.hasOwnLine(where: { $0.draft.isChanged && service.port.waitsForRedis($0.key) })
        {
            guard !members.areSeveral else { return dismiss(.alone) }
            leaveQueue()
        }
        run.noteShards(on: &runner.overlay)
        members.keep(run, failed: failed, on: &runner.overlay)
        runner.resume(with: (), beginMember)
    }

    /// One of several members leaves without a trace.
    private func dismiss(_ fate: TransactionRun.Fate, lacking keys: [CacheKey] = []) {
        members.undo(run, on: &runner.overlay, lacking: keys)
        run.goOn(fate)
        runner.resume(with: (), beginMember)
    }

    // MARK: Performing

    private var heldBytes: Int { runner.overlay.bytes + body.resultBytes + (runner.overlay.sweep?.bytes ?? 0) }

    private var excess: Problem? {
        guard runner.overlay.lines.count <= maxKeys else { return .tooLargeTransaction }
        return heldBytes - runner.overlay.renamedBytes > maxBytes ? .tooManyValues : nil
    }

    private func perform() {
        guard !members.areSeveral else { return performAmongOthers() }
        let mayPause = body.host != nil
        let stop = runner.perform(body) { excess == nil && (body.work < ScriptLimits.stepsPerSlice || !mayPause) }
        if let excess { return fail(excess) }
        let isListing = if case .asks(let request) = stop { request.isListing } else { false }
        if runner.overlay.hasBeenWritten || isListing, run.isReader, beginsAsWriter() { return }
        if case .done = stop { return conclude() }
        guard mayWait() else { return }
        switch stop {
        case .done, .interrupted: pause()
        case .needs(let keys) where runner.overlay.lines.count + keys.count > maxKeys: fail(.tooLargeTransaction)
        case .needs(let keys): fetch(keys[...], then: perform)
        case .asks(let request): ask(request)
        case .consults(let question): consult(question)
        }
    }

    /// Such a member may wait only for peeks, which wait for no other transaction.
    private func performAmongOthers() {
        let knowsKeys = body.plan.isForwarded
        switch runner.perform(body, knowsKeys: knowsKeys, while: { body.work < RoundLimits.memberSteps }) {
        case .done: conclude()
        case .needs(let keys) where keys.count <= RoundLimits.memberSize && members.isOpen(at: service.loop.now):
            let room = max(0, RoundLimits.bytes - runner.peekedBytes)
            runner.peek(keys, maxBytes: room, timeout: members.patience) { [self] missing in
                isOneMoment = false
                if missing.isEmpty { perform() } else { leave(lacking: missing) }
            }
        case .consults(let question) where members.isOpen(at: service.loop.now):
            runner.consult(question, timeout: members.patience) { [self] isAnswered in
                if isAnswered { perform() } else { leave(lacking: [question.key]) }
            }
        case .interrupted, .asks, .needs, .consults: dismiss(.alone)
        }
    }

    /// Its next round holds those keys too, unless their shard is so slow that it would delay that round as well.
    private func leave(lacking keys: [CacheKey]) {
        dismiss(members.isOpen(at: service.loop.now) ? .again : .unheld, lacking: keys)
    }

    /// What was expected only to read has written or listed. At its leader or on held keys it meets no conflict.
    private func beginsAsWriter() -> Bool {
        run.noteWrite()
        guard !runner.isHolding, !run.isSweeping, !body.hasPaused else { return false }
        if run.beginAtLeader() { return true }
        guard runner.overlay.hasBeenWritten else { return false }
        abandon()
        run.goOn(.later)
        return true
    }

    /// Ends the attempt unless it has time and room left. A large one that lacks only room begins anew later.
    private func mayWait() -> Bool {
        let bytes =
            heldBytes + runner.overlay.lineBytes + runner.overlay.editCount * Self.editBytes
            + runner.overlay.consultations.progress.bytes
        do {
            try run.prepareToWait(keeping: bytes)
            return true
        } catch  where error.kind == .busy && bytes >= TransactionRun.patientBytes && !members.areSeveral {
            abandon()
            run.awaitRoom(else: error)
            leaveQueue()
        } catch {
            fail(error)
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
            guard isAnswered else { return beginAgain(.again) }
            body.work += ScriptProgress.stepsPerCall * runner.overlay.consultations.findings.count
            perform()
        }
    }

    /// Lets the overlay learn the keys, many of them slice by slice.
    private func fetch(_ keys: ArraySlice<CacheKey>, mayPeek: Bool = true, then next: @escaping () -> Void) {
        guard !keys.isEmpty else { return next() }
        let slice = Array(keys.prefix(LoopTurns.items))
        let rest = keys.dropFirst(slice.count)
        guard !rest.isEmpty else { return fetch(slice: slice, mayPeek: mayPeek, then: next) }
        fetch(slice: slice, mayPeek: mayPeek) { [self] in
            advance()
            if let excess { return fail(excess) }
            if mayWait() { service.turns.take { self.fetch(rest, mayPeek: mayPeek, then: next) } }
        }
    }

    private func fetch(slice keys: [CacheKey], mayPeek: Bool = true, then next: @escaping () -> Void) {
        // A short script that only reads is better off with lines, which make its next calls hits.
        let isLong = runner.overlay.lines.count >= LineSource.maxKeys
        guard mayPeek, runner.isHolding || runner.overlay.hasBeenWritten || isLong,
            keys.allSatisfy(service.port.suitsPeek)
        else { return readFurther(keys, then: next) }
        runner.peek(keys, maxBytes: EntrySize.piece.bytes, timeout: run.stepTime) { [self] missing in
            isOneMoment = false
            guard !missing.isEmpty else { return next() }
            // The peek may only have run out of room.
            guard missing.count < keys.count, keys.count > LineSource.maxKeys else {
                return readFurther(missing, then: next)
            }
            if let excess { return fail(excess) }
            if mayWait() { service.turns.take { self.fetch(slice: missing, then: next) } }
        }
    }

    private func readFurther(_ keys: [CacheKey], then next: @escaping () -> Void) {
        // Whoever holds these keys may be waiting for ours. The next attempt holds them all, in their order.
        runner.releaseKeys()
        isOneMoment = runner.overlay.lines.isEmpty
        runner.read(keys, timeout: run.stepTime) { if self.hasRead($0) { next() } }
    }

    private func ask(_ request: CacheRequest) {
        if let prefix = request.listedPrefix(for: body.host?.accessContext.login), !run.isSweeping,
            case let wanted = run.listedPrefix?.union(prefix) ?? prefix,
            exchange(&run.listedPrefix, with: wanted) != wanted
        {
            // A prefix is locked before the keys.
            return beginAgain(.alone)
        }
        guard !request.isListing || !runner.isPrefixOpen else {
            if !runner.overlay.lines.isEmpty { isOneMoment = false }
            return runner.closePrefix(timeout: run.stepTime) { if self.hasRead($0) { self.perform() } }
        }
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
            runner.renew(for: run.stepTime)
            body.answer(request, with: result, on: &runner.overlay)
            runner.resume(with: (), perform)
        }
    }

    private func pause() {
        // Those who wait behind a long script may not need what it holds.
        if members.noteWork(body.work) { leaveQueue() }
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
        let needsConfirmation = !isOneMoment && !PlantedServiceBug.holdUnconfirmed.isPlanted
        guard let steps = runner.overlay.steps(evenWithoutWrites: needsConfirmation) else {
            return commit([], isLast: true) { _ in self.succeed() }
        }
        guard
            runner.overlay.sweep == nil || steps.allSatisfy({ !$0.isWrite || $0.operations.allSatisfy(\.onlyRemoves) })
        else {
            return fail(.tooLargeTransaction)
        }
        if let sweep = runner.overlay.sweep, !run.hasSwept, runner.overlay.hasListedMembers, runner.overlay.hasWrites,
            !sweep.removed.isEmpty, !PlantedServiceBug.sweepRemovesNamesFirst.isPlanted
        {
            return sweepFirst(sweep, on: isOneMoment ? [] : steps.map { TransactionStep($0.key, if: $0.condition) })
        }
        if !body.programs.isEmpty, !run.waitsForRedis, steps.count <= RoundLimits.size,
            let busy = queue?.claim(steps.compactMap { $0.isWrite ? $0.key : nil }), !members.areSeveral,
            run.usedKeys.isEmpty, !body.hasPaused, !body.plan.named.contains(busy)
        {
            // It has written an undeclared key without holding it, and would lose against the round that has that key.
            return beginAgain(.later)
        }
        if PlantedServiceBug.answeredBeforeCommit.isPlanted, body.plan.forwarded.isEmpty { answerMembers() }
        commit(steps, isLast: true) { [self] outcomes in
            runner.overlay.take(outcomes, of: steps)
            if body.plan.forwarded.isEmpty || members.areSeveral { succeed() } else { replay(from: 0) }
        }
    }

    /// Removes the keys before the collection that names them, so that a repetition finds what is left. They are
    /// removed once more after the commit, because one that is written in between loses its place in that collection.
    private func sweepFirst(_ sweep: KeySweep, on conditions: [TransactionStep]) {
        commit(conditions) { [self] _ in
            runner.release()
            SweepRemoval(of: sweep, by: service, isBegun: false) { [self] problem in
                if let problem { return fail(problem) }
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

    private func commit(_ steps: [TransactionStep], isLast: Bool = false, then next: @escaping ([StepOutcome]) -> Void)
    {
        guard !steps.isEmpty || isLast && runner.hasClosedPrefix else { return next([]) }
        // Lines confirm reads without the log. Only if a writer has then come first is that worth an entry.
        if run.attempts == 1, !steps.contains(where: \.isWrite) { runner.releaseKeys() }
        var transaction = CacheTransaction(steps)
        transaction.defersExpiry = runner.isHolding && !members.hasLatecomers
        if steps.count > 1, !members.allWant(keys: steps.count) { transaction.patience = members.patience }
        for place in steps.indices where PlantedServiceBug.peekIsNoCondition.isPlanted && runner.hasPeeked {
            transaction.steps[place].condition = .always
        }
        let popped = body.transaction.lonePops.isEmpty ? [] : members.popped
        transaction.hasPops = !popped.isEmpty && !PlantedServiceBug.latePopUnfollowed.isPlanted
        runner.commit(transaction, isLast: isLast, timeout: members.commitTime) { [self] result in
            guard !hasEnded else {
                if case .committed = result { popped.forEach(service.port.putBack) }
                return
            }
            if body.hasPaused { run.extendDeadline() }
            switch result {
            case .committed(let outcomes): next(outcomes)
            case .conflict where PlantedServiceBug.answeredAfterConflict.isPlanted && members.areSeveral: succeed()
            case .conflict: beginAgain(.again)
            // A home bounds its answers and its work more narrowly than the node does.
            case .refused(.tooLarge)
            where !members.areSeveral && !body.plan.forwarded.isEmpty && CacheTransaction(steps).validate() == nil:
                body.plan.stopForwarding()
                beginAgain(.again)
            case .refused(let refusal): fail(Problem(refusal))
            case .failed(.unknown) where PlantedServiceBug.repeatedAfterUnknown.isPlanted: beginAgain(.alone)
            case .failed(.unknown(let reason)): end(.failed(.unknownTransaction(reason)))
            case .failed(let failure): fail(Problem(failure))
            }
        }
    }

    // MARK: Ending

    /// The members' messages have left by now, so those of the next round cannot overtake them.
    private func leaveQueue() { queue.take()?.leave(on: service.turns) }

    private func abandon() {
        runner.release()
        guard !members.areSeveral else { return }
        body.endScript()
        let isLarge = runner.overlay.lines.count > service.port.maxTransactionKeys
        run.usedKeys = isLarge ? runner.overlay.ownKeys { $0.isNeeded } : runner.overlay.keys
    }

    /// Nothing was done.
    private func beginAgain(_ fate: TransactionRun.Fate) {
        abandon()
        // It is to wait for the round of another queue, and not for its own.
        if fate == .later { leaveQueue() }
        for member in members.takeAll() { member.goOn(fate) }
        leaveQueue()
    }

    /// Nothing was done, perhaps because of one member.
    private func fail(_ problem: Problem) {
        if members.areSeveral { beginAgain(.alone) } else { end(.failed(problem)) }
    }

    private func succeed() {
        runner.release()
        if !members.areSeveral, !runner.overlay.hasBeenWritten, !body.hasPaused, heldBytes <= RequestBudget.unit,
            runner.overlay.lines.count <= LineSource.maxKeys, let script = body.script
        {
            body.host?.store.readers.set(script, true)
        }
        guard let sweep = runner.overlay.sweep else {
            answerMembers()
            return leaveQueue()
        }
        SweepRemoval(of: sweep, by: service, isBegun: runner.overlay.hasWrites) { [self] problem in
            if let problem { fail(problem) } else { answerMembers() }
        }.begin()
    }

    private func answerMembers() {
        for (member, result) in members.takeResults(&runner.overlay) { member.answer(result) }
    }

    private func end(_ result: CacheResult) {
        defer { leaveQueue() }
        hasEnded = true
        runner.release()
        let runs = members.takeAll()
        for member in runs { member.body.endScript() }
        guard !members.areSeveral, run.listings > 0 || runner.overlay.hasListedMembers && body.script != nil,
            !run.isSweeping, case .failed(let problem) = result, problem.kind == .tooLarge,
            body.transaction.requests.count == 1, body.transaction.checks.isEmpty
        else { return runs.forEach { $0.answer(result) } }
        run.beginSweep()
    }
}
