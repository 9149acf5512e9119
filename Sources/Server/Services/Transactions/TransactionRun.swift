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
    private let transaction: RequestTransaction
    private var plan = TransactionPlan()
    private let host: ScriptHost?
    private let isUse: Bool
    private let completion: (CacheResult) -> Void
    private var deadline: NIODeadline
    /// The scripts, in the order of the requests, with nil for a request that is no script.
    private var programs: [ScriptStore.Lookup?] = []
    private var programBytes = 0
    private var phase = Phase.beginning
    /// Answers that come at once must not nest.
    private var isDriving = false
    private var attempts = 0
    private var calls = 0
    /// The work done since the last pause.
    private var work = 0
    /// The number of times that the node's scripts had been killed when this one first paused.
    private var kills: Int?
    private var reservation = Reservation()
    /// The loop's convoys, or nil once the transaction has to run alone.
    private var convoys: Convoys?
    /// The keys that a convoy has to hold for it, and the one at which it was last overtaken.
    private var wanted: [CacheKey] = []
    private var lost: CacheKey?
    private var hasMetChecks = false
    /// The number of times that a script has listed keys, and whether it has then begun anew with a `KeySweep`.
    private var listings = 0
    private var isSweeping = false

    // The state of one attempt.
    private var overlay: TransactionOverlay
    private var hold: TransactionHold?
    private var runner: (any ScriptRun)?
    private var results: [CacheResult] = []
    private var resultBytes = 0
    /// All that was read is known to have been so at one moment.
    private var isOneMoment = true

    init(
        _ transaction: RequestTransaction,
        _ service: CacheService,
        host: ScriptHost?,
        isUse: Bool,
        completion: @escaping (CacheResult) -> Void
    ) {
        (self.transaction, self.service, self.host, self.completion) = (transaction, service, host, completion)
        self.isUse = isUse
        overlay = TransactionOverlay(encryption: service.encryption)
        deadline = service.loop.now + .nanoseconds(Int64(clamping: service.timeout.nanoseconds))
    }

    deinit { if reservation.bytes > 0 { host?.store.runningBytes.subtract(reservation.bytes, ordering: .relaxed) } }

    func begin() { survey(from: 0, TransactionPlan.Survey(transaction.checks, encryption: service.encryption)) }

    private func survey(from first: Int, _ earlier: TransactionPlan.Survey) {
        var found = earlier
        let last = min(first + LoopTurns.items, transaction.requests.count)
        for request in transaction.requests[first..<last] { found.add(request) { host?.mayUse($0) == true } }
        guard last == transaction.requests.count || found.isTooLarge else {
            return service.turns.take { [found] in self.survey(from: last, found) }
        }
        plan = TransactionPlan(found, transaction)
        guard plan.named.count <= TransactionLimits.keys else { return end(.failed(.tooLargeTransaction)) }
        if let host, !host.needsVersions, plan.suitsConvoy(transaction.requests, isLogged: service.port.isLogged) {
            convoys = host.loop.convoys
        }
        wanted = plan.named
        if first > 0 { service.turns.take { self.findPrograms() } } else { findPrograms() }
    }

    /// - Parameter counted: The programs whose memory is in `programBytes`.
    private func findPrograms(counted: Set<String> = []) {
        guard let host else { return go(.beginning) }
        host.store.programs(for: transaction.requests[programs.count...], on: service.loop) { [self] found in
            if programs.isEmpty { programs = found } else { programs += found }
            guard programs.count < transaction.requests.count else {
                if programs.allSatisfy({ (try? $0?.get())?.isReadOnly == true }) { convoys = nil }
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
        if attempts > 1, programs.contains(where: { $0 != nil }) { host?.store.metrics.conflicts.increment() }
        endScript()
        (overlay, results, resultBytes) = (TransactionOverlay(encryption: service.encryption), [], 0)
        results.reserveCapacity(transaction.requests.count)
        if isSweeping { overlay.sweep = KeySweep() }
        if joinConvoy(having: used) { return }
        overlay.forward(plan.forwarded)
        isOneMoment = attempts < ConvoyTable.heldAttempt
        guard attempts > 1 else { return read(plan.read, then: check) }
        let keys = Array((plan.named + used).distinct.prefix(TransactionLimits.keys))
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

    private func check() { if let failed = failedCheck() { end(failed) } else { go(.performing) } }

    private func failedCheck() -> CacheResult? {
        for check in transaction.checks where !overlay.meets(check, isFirst: !hasMetChecks) {
            return .checkFailed(check.key)
        }
        hasMetChecks = true
        return nil
    }

    // MARK: Performing

    private var heldBytes: Int { overlay.bytes + resultBytes + (overlay.sweep?.bytes ?? 0) }

    private func perform() {
        guard overlay.lines.count <= TransactionLimits.keys else { return end(.failed(.tooLargeTransaction)) }
        guard heldBytes <= Self.maxBytes else { return end(.failed(.tooManyValues)) }
        guard results.count < transaction.requests.count else { return commit() }
        work += overlay.takeTouchedBytes() / ScriptProgress.bytesPerStep
        if work >= ScriptLimits.stepsPerSlice, let host { return pause(host) }
        switch (step(), runner, host) {
        case (.needs(let keys)?, _, let host?): fetch(keys, host)
        case (.asks(let request)?, let runner?, let host?): ask(request, for: runner, host)
        default: go(.performing)
        }
    }

    /// Takes the next step of the requests. Returns what a script waits for, if anything.
    private func step() -> ScriptProgress? {
        let request = transaction.requests[results.count]
        if let runner {
            switch runner.advance(on: &overlay) {
            case .ended(let reply): add(.scripted(reply))
            case .worked(let steps): work += steps
            case let wait: return wait
            }
        } else if case .script(let call) = request, let host, let program = programs[results.count] {
            switch program {
            case .failure(let mistake): add(.scripted(.error(mistake.line)))
            case .success(let program):
                overlay.save()
                runner = host.start(program, call, host)
            }
        } else {
            add(overlay.perform(request, isUse: !transaction.looks.contains(results.count)))
        }
        return nil
    }

    private func add(_ result: CacheResult) {
        endScript()
        results.append(result)
        resultBytes += result.weight
        work += ScriptProgress.stepsPerCall / 10
    }

    private func fetch(_ keys: [CacheKey], _ host: ScriptHost) {
        guard mayWait(host) else { return }
        guard overlay.lines.count + keys.count <= TransactionLimits.keys else {
            return end(.failed(.tooLargeTransaction))
        }
        // Whoever holds these keys may be waiting for ours. The next attempt holds them all, in their order.
        release()
        isOneMoment = overlay.lines.isEmpty
        read(keys) { self.go(.performing) }
    }

    private func ask(_ request: CacheRequest, for runner: any ScriptRun, _ host: ScriptHost) {
        guard mayWait(host) else { return }
        let mayRead = { (key: CacheKey) in host.accessContext.login.may(.cache(.read, key)) }
        let isShown = { mayRead($0) && !self.overlay.hasRemoved($0) }
        listings += 1
        var request = request
        // COUNT is only a hint, and each page is a round trip within the script's time.
        if listings > Self.shortListings, case .scan(var scan) = request {
            scan.count = max(scan.count, LoopTurns.items)
            request = .scan(scan)
        }
        service.perform(request, showing: isShown) { result in
            self.work += ScriptLimits.stepsPerSlice
            runner.answer(self.overlay.amend(result, to: request, showing: mayRead))
            self.go(.performing)
        }
    }

    /// Ends the run unless there is time left, and room for what it keeps meanwhile.
    private func mayWait(_ host: ScriptHost) -> Bool {
        guard service.loop.now < deadline else {
            let limit = "\(service.timeout.nanoseconds / 1_000_000) ms (request-timeout-ms)"
            if runner != nil { host.store.metrics.failures.increment() }
            let what = runner == nil ? "transaction" : "script"
            end(.failed(Problem(.invalid, "the \(what) ran for more than \(limit); nothing was done")))
            return false
        }
        let before = reservation.bytes
        do {
            try reservation.grow(to: heldBytes + programBytes + (runner?.usedMemory ?? 0), from: service.budget)
        } catch {
            end(.failed(Problem(error)))
            return false
        }
        if reservation.bytes > before { host.store.runningBytes.add(reservation.bytes - before, ordering: .relaxed) }
        return true
    }

    private func pause(_ host: ScriptHost) {
        guard mayWait(host) else { return }
        (work, convoys) = (0, nil)
        if runner != nil, kills == nil {
            kills = host.store.kills.load(ordering: .relaxed)
            host.store.longRuns.wrappingAdd(1, ordering: .relaxed)
        }
        service.turns.take { [self] in
            if let runner, kills != host.store.kills.load(ordering: .relaxed) {
                add(.scripted(runner.abort("ERR Script killed by user with SCRIPT KILL...", on: &overlay)))
                return go(.performing)
            }
            // A script that has seen keys of different moments may be in a loop that it would never enter otherwise.
            guard !isOneMoment, hold == nil else { return go(.performing) }
            commit(overlay.steps.map { TransactionStep($0.key, if: $0.condition) }.filter { $0.condition != .always }) {
                _ in
                self.isOneMoment = true
                self.go(.performing)
            }
        }
    }

    private func endScript() {
        calls += runner?.calls ?? 0
        runner = nil
        if kills != nil { host?.store.longRuns.wrappingSubtract(1, ordering: .relaxed) }
        kills = nil
    }

    // MARK: Committing

    private func commit() {
        guard overlay.hasWrites || !isOneMoment else { return succeed() }
        let steps = overlay.steps
        guard !isSweeping || steps.allSatisfy({ !$0.isWrite || $0.operations == [.delete] }) else {
            return end(.failed(.tooLargeTransaction))
        }
        var written = convoys != nil && steps.count <= ConvoyLimits.memberKeys ? steps.filter(\.isWrite).map(\.key) : []
        // Only those who would wait for Redis themselves may wait behind a commit that does.
        if written.contains(where: service.port.waitsForRedis) { written = written.filter(service.port.waitsForRedis) }
        lost = convoys?.table.occupy(written, until: Instant(deadline))
        guard lost == nil else { return go(.beginning) }
        commit(steps, occupying: written) { [self] outcomes in
            overlay.take(outcomes, of: steps)
            if plan.forwarded.isEmpty { succeed() } else { replay(from: 0) }
        }
    }

    /// Performs the requests again, now with the answers of the homes.
    private func replay(from first: Int) {
        let end = min(first + LoopTurns.items, results.count)
        for place in first..<end { results[place] = overlay.perform(transaction.requests[place], isUse: false) }
        if end == results.count { service.finish(end, succeed) } else { service.turns.take { self.replay(from: end) } }
    }

    private func commit(
        _ steps: [TransactionStep],
        occupying keys: [CacheKey] = [],
        then next: @escaping ([StepOutcome]) -> Void
    ) {
        guard !steps.isEmpty else { return next([]) }
        let hold = hold
        self.hold = nil
        service.port.commit(CacheTransaction(steps), through: hold, CacheWriteOptions(timeout: stepTime)) { result in
            for key in keys { self.convoys?.depart(key, self.service) }
            switch result {
            case .committed(let outcomes): next(outcomes)
            case .conflict(let key): self.tryAgain(after: key)
            case .refused(.needsUpgrade) where !steps.contains(where: \.isWrite): self.go(.beginning)
            // A home copies the whole value for each APPEND, and bounds that work.
            case .refused(.tooLarge)
            where !self.plan.forwarded.isEmpty && CacheTransaction(steps).validate(shardCount: 1) == nil:
                self.plan.stopForwarding()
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
        let done = CacheResult.transacted(overlay.summary(transaction.requests, results, calls: calls))
        guard let sweep = overlay.sweep else { return end(done) }
        release()
        service.remove(sweep, isBegun: overlay.hasWrites) { self.end($0.map { .failed($0) } ?? done) }
    }

    func end(_ result: CacheResult) {
        if isUse { service.port.noteUses(of: overlay.usedKeys) }
        endScript()
        release()
        guard listings > 0, !isSweeping, case .failed(let problem) = result, problem.kind == .tooLarge,
            transaction.requests.count == 1, transaction.checks.isEmpty
        else { return completion(result) }
        (isSweeping, attempts, convoys) = (true, 0, nil)
        deadline = service.loop.now + .nanoseconds(Int64(clamping: service.timeout.nanoseconds))
        go(.beginning)
    }

    // MARK: Convoys

    /// Returns whether a convoy makes this attempt.
    private func joinConvoy(having used: [CacheKey]) -> Bool {
        // Beside older nodes no home holds keys, and what the homes can answer need not lose for ever.
        if attempts > ConvoyTable.heldAttempt, !plan.forwarded.isEmpty { convoys = nil }
        guard let convoys else { return false }
        if !used.isEmpty { wanted = (wanted + used).distinct }
        let admission = convoys.admit(self, lost: lost) {
            ConvoyTicket(
                member: $0,
                keys: wanted,
                deadline: Instant(deadline),
                timeout: service.timeout,
                attempt: attempts
            )
        }
        if admission == .outside { self.convoys = nil }
        if case .departs(let key) = admission { convoys.depart(key, service) }
        return admission != .outside && admission != .uncontended
    }

    /// Performs the requests behind those of the earlier members, and returns the answer to give after the commit. A
    /// member that cannot do so at once and within the bounds changes nothing there, and goes on without the convoy.
    func run(in convoy: inout Convoy, on shared: inout TransactionOverlay) -> CacheResult? {
        (overlay, work) = (shared, 0)
        let failed = failedCheck()
        var fate = convoy.dismissal(for: load)
        while failed == nil, fate == nil, results.count < transaction.requests.count {
            let (running, wait) = (runner, step())
            work += (running?.takeUsedSteps() ?? 0) + overlay.takeTouchedBytes() / ScriptProgress.bytesPerStep
            if case .needs(let keys) = wait { (wanted, fate) = ((wanted + keys).distinct, .again) }
            fate = fate ?? (wait == nil ? convoy.dismissal(for: load) : .alone)
        }
        endScript()
        if fate == nil, overlay.undoesCreation(of: shared) { fate = .again }
        if fate == nil, overlay.changes(where: service.port.waitsForRedis), !service.port.waitsForRedis(convoy.key) {
            fate = .alone
        }
        convoy.count(load, hasLeft: fate != nil)
        var own = exchange(&overlay, with: TransactionOverlay(encryption: service.encryption))
        guard fate == nil else {
            if fate == .again { tryAgain(after: convoy.key) } else { goAlone() }
            return nil
        }
        let answer = failed ?? .transacted(own.summary(transaction.requests, results, calls: calls))
        if isUse { service.port.noteUses(of: own.usedKeys) }
        own.forgetShown()
        shared = own
        return answer
    }

    private var load: Convoy.Load {
        Convoy.Load(steps: work, resultBytes: resultBytes, valueBytes: overlay.usedBytes, keys: overlay.lines.count)
    }

    func tryAgain(after key: CacheKey) {
        lost = key
        // Attempts that fail at once must not follow each other without a pause.
        if isDriving, attempts > ConvoyTable.heldAttempt { return service.turns.take { self.go(.beginning) } }
        go(.beginning)
    }

    /// The attempt that the convoy was to make does not count.
    func goAlone() {
        guard service.loop.now < deadline else { return end(.failed(.lateTransaction)) }
        (convoys, attempts, work) = (nil, attempts - 1, 0)
        go(.beginning)
    }

    /// A transaction that left with only a moment to live would end as unknown on a healthy cluster.
    private var stepTime: Interval {
        max(Interval(nanoseconds: UInt64(clamping: (deadline - service.loop.now).nanoseconds)), service.timeout / 4)
    }
}
