// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives

/// One convoy, from its departure to its answers: it holds and peeks at the keys, runs the members and commits.
final class ConvoyRun {
    private struct Member {
        let run: TransactionRun
        let keys: [CacheKey]
        /// The function that makes the answer from the outcomes of the convoy's steps.
        let answer: ([StepOutcome]) -> CacheResult
    }

    private var convoy: Convoy
    private let convoys: Convoys
    private let service: CacheService
    private let runner: TransactionRunner
    private var forwarded = JoinedSteps()

    /// The transactions that have yet to run, the first of which may be running, and those that have run.
    private var waiting: ArraySlice<TransactionRun> = []
    private var members: [Member] = []
    private var takenTickets = 0
    private var isWithinMember = false
    /// Those who have left. They go on when this convoy takes nobody in any more.
    private var leavers: [(run: TransactionRun, fate: ConvoyFate)] = []

    /// What becomes of a member that needs a key which a peek has not brought.
    private var unpeeked = LookupTable<CacheKey, ConvoyFate>()
    private var reservation = Reservation()
    /// The moment from which the convoy waits for nothing further.
    private var closesAt = Instant.zero
    private var isWaiting = false

    init(_ convoy: Convoy, of convoys: Convoys, _ service: CacheService) {
        self.convoy = convoy
        self.convoys = convoys
        self.service = service
        runner = TransactionRunner(port: service.port, encryption: service.encryption)
    }

    private var now: Instant { Instant(service.loop.now) }

    func begin() {
        guard !convoy.isLate else { return disband() }
        // Nobody has to wait for a key that the members may only read.
        claim(convoy.keys.filter(convoys.table.isCrowded))
        guard !convoy.held.keys.isEmpty else { return runner.resume(with: [], open) }
        runner.hold(convoy.held.keys, isClusterWide: convoy.isClusterWide, timeout: convoy.holdTime(now: now)) {
            if case .found(let values, _) = $0 { self.open(with: values) } else { self.disband() }
        }
    }

    /// Only those who would wait for Redis themselves may wait behind a commit that does.
    private func claim(_ keys: [CacheKey]) {
        let waits = service.port.waitsForRedis(convoy.key)
        convoys.table.claim(keys.filter { service.port.waitsForRedis($0) == waits }, for: convoy.key)
    }

    private func disband() {
        for run in convoy.tickets.compactMap(convoys.take) {
            convoys.forgetLosses(of: run.body)
            run.goAlone()
        }
        convoys.depart(convoy.key, service)
    }

    private func open(with values: [LineData]) {
        closesAt = now + convoy.patience / 2
        convoys.table.held(&convoy, values, now: now)
        advance()
    }

    // MARK: Members

    private func advance() {
        isWaiting = false
        while !isWaiting {
            guard let body = waiting.first?.body else {
                if takeNewcomers() { continue }
                return commit()
            }

            if convoy.needsValues { perform(body) } else { forward(body) }
        }
    }

    /// Returns false if there are none.
    private func takeNewcomers() -> Bool {
        if now < closesAt { convoys.table.refill(&convoy, now: now) }
        guard takenTickets < convoy.tickets.count else { return false }
        waiting += convoy.tickets[exchange(&takenTickets, with: convoy.tickets.count)...].compactMap(convoys.take)
        if convoy.needsValues { peek(convoy.keys.filter { !runner.overlay.knows($0) && unpeeked[$0] == nil }) }
        return true
    }

    /// Performs the requests behind those of the earlier members, until they end or need a peek.
    private func perform(_ body: TransactionBody) {
        if !exchange(&isWithinMember, with: true) {
            body.restart()
            body.work = 0
            runner.overlay.beginMember()
            if let failed = body.failedCheck(on: &runner.overlay) { return conclude(body, failed: failed) }
        }
        // One copy serves all steps.
        let convoy = convoy
        switch runner.perform(body, knowsKeys: false, while: { convoy.dismissal(for: load(of: body)) == nil }) {
        case .done: conclude(body)
        case .interrupted, .asks: dismiss(body, convoy.dismissal(for: load(of: body)) ?? .alone)
        case .needs(let keys): supply(keys, to: body)
        case .consults(let question): consult(question, for: body)
        }
    }

    private func conclude(_ body: TransactionBody, failed: CacheResult? = nil) {
        if let fate = keep(body, failed: failed, on: &runner.overlay) { dismiss(body, fate) }
    }

    /// Keeps a member that has run to its end, or returns why it has to leave. Each look at the property would copy the
    /// overlay.
    @inline(never)
    private func keep(_ body: TransactionBody, failed: CacheResult?, on overlay: inout TransactionOverlay)
        -> ConvoyFate?
    {
        if let fate = convoy.dismissal(for: load(of: body, needing: overlay.needed)) { return fate }
        if case .some = body.exceededLimit { return .alone }
        guard !overlay.undoesCreation else { return .later }
        guard !overlay.hasOwnLine(where: { $0.draft.isChanged && delaysOthers($0.key) }) else { return .alone }
        let answer = failed ?? body.summary(of: &overlay)
        convoys.noteEnd(of: body, on: &overlay)
        keep(
            Member(run: waiting[waiting.startIndex], keys: overlay.ownKeys { _ in true }) { _ in answer },
            using: overlay.usedKeys
        )
        overlay.keepMember()
        return nil
    }

    /// Puts the operations behind those of the earlier members.
    private func forward(_ body: TransactionBody) {
        let own = TransactionRunner(port: service.port, encryption: service.encryption)
        own.overlay.forward(body.plan.forwarded)
        body.restart()
        body.work = 0
        _ = own.perform(body) { true }
        if case .some = body.exceededLimit { return dismiss(body, .alone) }
        let steps = own.overlay.steps
        let needed = (keys: convoy.keys.count, bytes: steps.reduce(forwarded.bytes) { $0 + $1.bytes })
        if let fate = convoy.dismissal(for: load(of: body, needing: needed)) { return dismiss(body, fate) }
        guard !forwarded.mayUndoCreation(steps) else { return dismiss(body, .later) }
        guard !steps.contains(where: { delaysOthers($0.key) }) else { return dismiss(body, .alone) }
        let share = forwarded.append(steps)
        let member = Member(run: waiting[waiting.startIndex], keys: []) { outcomes in
            #if PLANTED_BUGS
                let share = PlantedServiceBug.firstAnswersForAll.isPlanted ? share.movedToFront : share
            #endif
            own.overlay.take(share.outcomes(of: outcomes), of: steps)
            body.replay(body.results.indices, on: &own.overlay)
            return body.summary(of: &own.overlay)
        }
        keep(member, using: own.overlay.usedKeys)
    }

    private func delaysOthers(_ written: CacheKey) -> Bool {
        service.port.waitsForRedis(written) && !service.port.waitsForRedis(convoy.key)
    }

    /// The values count only at a member's end. Until then its steps bound them.
    private func load(of body: TransactionBody, needing needed: (keys: Int, bytes: Int) = (0, 0)) -> Convoy.Load {
        Convoy.Load(steps: body.work, resultBytes: body.resultBytes, valueBytes: needed.bytes, keys: needed.keys)
    }

    private func keep(_ member: Member, using keys: @autoclosure () -> [CacheKey]) {
        if member.run.body.isUse { service.port.noteUses(of: keys()) }
        convoy.count(load(of: member.run.body), hasLeft: false)
        members.append(member)
        waiting.removeFirst()
        isWithinMember = false
    }

    /// The member leaves without a trace.
    private func dismiss(_ body: TransactionBody, _ fate: ConvoyFate) {

        convoy.count(load(of: body), hasLeft: true)
        body.restart()
        runner.overlay.undoMember()
        isWithinMember = false
        leavers.append((waiting.removeFirst(), fate))
    }

    // MARK: Peeks

    private func supply(_ keys: [CacheKey], to body: TransactionBody) {
        let fates = keys.compactMap { unpeeked[$0] }
        guard keys.count <= ConvoyLimits.keys, !fates.contains(.alone) else { return dismiss(body, .alone) }
        guard fates.isEmpty else {
            waiting.first?.unpeeked += keys
            return dismiss(body, .again)
        }
        // The lines of those who have left count too, since each was work.
        let hasRoom = runner.overlay.lines.count + keys.count <= 2 * ConvoyLimits.keys
        if hasRoom, now < closesAt { peek(keys) } else { dismiss(body, convoy.overflow) }
    }

    private func consult(_ question: Consultation, for body: TransactionBody) {
        guard unpeeked[question.key] == nil else { return supply([question.key], to: body) }
        guard now < closesAt else { return dismiss(body, convoy.overflow) }
        runner.consult(question, timeout: convoy.patience) { [self, end = wait()] isAnswered in
            if !isAnswered { noteUnpeeked([question.key], due: end) }
            advance()
        }
    }

    private func peek(_ keys: [CacheKey]) {
        guard !keys.isEmpty else { return }
        let room = max(0, ConvoyLimits.bytes - runner.peekedBytes)
        runner.peek(keys, maxBytes: room, timeout: convoy.patience) { [self, end = wait()] missing in
            noteUnpeeked(missing, due: end)
            if (try? reservation.grow(to: runner.overlay.bytes, from: service.budget)) == nil { closesAt = .zero }
            advance()
        }
    }

    /// Stops the members, and returns the end of their patience.
    private func wait() -> Instant {
        isWaiting = true
        return now + convoy.patience
    }

    /// A shard that has not answered in time would hold up the next convoy too.
    private func noteUnpeeked(_ keys: [CacheKey], due: Instant) {
        for key in keys { unpeeked[key] = now < due ? .again : .alone }
    }

    // MARK: The commit

    private func commit() {

        var transaction = CacheTransaction(convoy.needsValues ? runner.overlay.steps : forwarded.steps)
        let steps = transaction.steps
        let written = steps.compactMap { $0.isWrite ? $0.key : nil }
        claim(written)
        convoy.written = written
        for (run, fate) in leavers {
            if fate == .alone { run.goAlone() } else { run.tryAgain(after: convoy.key, counts: fate == .again) }
        }
        let needsConfirmation = convoy.needsConfirmation || runner.hasPeeked
        guard !steps.isEmpty, !written.isEmpty || needsConfirmation || !convoy.needsValues else {
            runner.release()
            return end(.committed([], []))
        }
        if !convoy.isCommon(steps.map { $0.key }) { transaction.patience = convoy.patience }
        #if PLANTED_BUGS
            if convoys.table.leavesOut(.answeredBeforeCommit), convoy.needsValues { answer { $0.answer([]) } }
            for place in steps.indices
            where convoys.table.leavesOut(.peekIsNoCondition) && !convoy.held.contains(steps[place].key) {
                transaction.steps[place].condition = .always
            }
        #endif
        runner.commit(transaction, timeout: convoy.commitTime(now: now)) { [self] in
            switch $0 {
            case .committed(let outcomes): end(.committed(steps, outcomes), outcomes: outcomes)
            case .conflict(let key): end(.conflict(key, isLogged: service.port.isLogged(key)))
            case .failed(.unknown(let reason)), .failed(.partly(let reason)): end(.unknown, reason: reason)
            case .refused, .failed: end(.refused)
            }
        }
    }

    private func end(_ ending: ConvoyTable.Ending, outcomes: [StepOutcome] = [], reason: String = "") {
        let fate = convoys.table.end(convoy, ending)
        // Those who try again belong in the next convoy. A client's next request must not find the key busy in vain.
        if fate == .again, case .conflict(let key, _) = ending {
            for member in members {
                if member.keys.contains(key) { convoys.noteLoss(of: member.run.body, at: key, service) }
                member.run.usedKeys = member.keys
                member.run.tryAgain(after: convoy.key)
            }
        }
        convoys.depart(convoy.key, service, isBehindMessages: runner.overlay.hasPublished)
        switch fate {
        case .answered: answer { $0.answer(outcomes) }
        case .unknown: answer { _ in .failed(.unknownTransaction(reason)) }
        case .alone: for member in members { member.run.goAlone() }
        case .again, .later: break
        }
    }

    private func answer(_ result: (Member) -> CacheResult) {
        for member in exchange(&members, with: []) { member.run.answer(result(member)) }
    }
}
