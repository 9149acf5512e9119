// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

/// The ways that need only the node's requestors, and so work beside nodes that know no transactions.
///
/// A consistent read is a double collect: if no key has changed between the two collects, all stood there at the moment
/// between. One key is written by a single write, on condition of its version if the coordinator had to read it first.
extension TransactionCoordinator {
    mutating func call(
        _ job: inout TransactionJob,
        _ place: Int,
        _ kind: CacheCall.Kind,
        _ effects: inout TransactionEffects
    ) {
        let call = CacheCall(token: expect(&job, place), kind: kind, deadline: job.deadline)
        effects.calls.append((job.keys[place], call))
    }

    mutating func collect(_ job: inout TransactionJob, before: [LineData]?, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        job.enter(.collecting(before: before))
        job.values = before ?? Array(repeating: LineData(value: nil, version: .zero), count: job.keys.count)
        job.collected = (0, 0)
        fillWindow(&job, &effects)
        return nil
    }

    private mutating func fillWindow(_ job: inout TransactionJob, _ effects: inout TransactionEffects) {
        while job.collected.keys < job.keys.count, job.awaited < configuration.window {
            if !job.skipsBusyKeys || !job.isBusy[job.collected.keys] { call(&job, job.collected.keys, .read, &effects) }
            job.collected.keys += 1
        }
    }

    mutating func completed(
        _ job: inout TransactionJob,
        _ place: Int,
        _ result: CacheCallResult,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        switch (job.phase, result) {
        case (_, .failed(let failure)): return .failed(failure)
        case (.collecting(let before), .read(let data, _)):
            job.values[place] = data
            job.collected.bytes += data.bytes
            guard job.collected.bytes <= configuration.consistentReadBytes else { return .refused(.tooLarge) }
            fillWindow(&job, &effects)
            return job.awaited == 0 ? compare(&job, with: before, now, &effects) : nil
        case (.writing(let answers), .written(let answer, let version)):
            return written(&job, [CacheOutcome(answer, version)], answers, now, &effects)
        case (.writing(let answers), .run(let outcomes)): return written(&job, outcomes, answers, now, &effects)
        default: invariantFailure("a read was answered as a write, or a write as a read")
        }
    }

    private mutating func compare(
        _ job: inout TransactionJob,
        with before: [LineData]?,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        guard job.keys.count > 1, !leavesOut(.collectOnce) else { return seen(&job, now, &effects) }
        guard let before else { return collect(&job, before: job.values, &effects) }
        if zip(before, job.values).allSatisfy({ $0.isSame(as: $1) }) { return seen(&job, now, &effects) }
        job.isBusy = before.indices.map {
            !before[$0].isSame(as: job.values[$0]) || !job.isBusy.isEmpty && job.isBusy[$0]
        }
        job.skipsBusyKeys = false
        job.misses += 1
        let obstacle = job.obstacle
        if let obstacle, job.misses >= configuration.maxCollects { return .refused(obstacle) }
        if obstacle == nil, job.misses >= configuration.patience { return share(&job, inOrder: false, now, &effects) }
        return now < job.deadline ? collect(&job, before: job.values, &effects) : Self.late
    }

    /// The job's values are those of one moment.
    mutating func seen(_ job: inout TransactionJob, _ now: Instant, _ effects: inout TransactionEffects)
        -> TransactionResult?
    {
        switch job.goal {
        case .consistentRead: return .read(job.askedValues)
        case .hold, .prefix: return .held(TransactionHold(number: job.number), job.askedValues)
        // A change of a collection cannot be sent as a new value.
        case .commit where job.writes && job.values[0].collection != nil: return attempt(&job, now, &effects)
        // Only a home knows the date.
        case .commit where job.writes && job.steps[0].operations.contains(where: \.namesDate):
            return attempt(&job, now, &effects)
        case .commit(let durability) where durability.isLogged && job.changesPart: return attempt(&job, now, &effects)
        case .commit(let durability):
            // The clock of this run stands at zero, so a time to live is a moment in it.
            var run = StepEvaluation(CacheVersion(index: .max), now: 0, origin: 0, wantsCauses: false)
            let currents = job.values.map {
                CacheCurrent(
                    value: $0.value,
                    version: $0.version,
                    expiresAt: $0.remaining.map { max(1, $0) } ?? 0,
                    collection: $0.collection
                )
            }
            for (step, current) in zip(job.steps, currents) {
                switch run.carryOut(step, on: current) {
                case .conflict(let key): return .conflict(key)
                case .some: return .refused(.tooLarge)
                case nil: break
                }
            }
            guard let effect = run.changes.first?.effect, let operation = effect.operation(on: currents[0]) else {
                // A key that has come and gone has had events, which only its home can give.
                if job.writes, job.steps[0].events?.isEmpty == false { return attempt(&job, now, &effects) }
                return .committed(zip(run.outcomes, currents).map { StepOutcome($0.answers, $1.version) })
            }
            job.enter(.writing(answers: run.outcomes[0].answers))
            call(&job, 0, .write(WritePayload(operation, events: job.steps[0].events ?? []), durability), &effects)
            return nil
        }
    }

    /// - Parameter answers: those that the coordinator worked out, if the write was on condition of what it had read.
    private mutating func written(
        _ job: inout TransactionJob,
        _ outcomes: [CacheOutcome],
        _ answers: [CacheAnswer]?,
        _ now: Instant,
        _ effects: inout TransactionEffects
    ) -> TransactionResult? {
        guard let last = outcomes.last else { invariantFailure("a write was answered without an outcome") }
        switch last.answer {
        case .refused(.outOfMemory): return .refused(.outOfMemory)
        case .refused(.tooDirty): return .refused(.tooDirty)
        case .refused(.answerTooLong): return .refused(.tooLarge)
        case .refused(.backingStoreDown): return .refused(.backingStoreDown)
        default: break
        }
        guard let answers else { return .committed([StepOutcome(outcomes.map(\.answer), last.version)]) }
        if last.answer == .done || last.answer == .count(1) { return .committed([StepOutcome(answers, last.version)]) }
        if job.steps[0].condition == job.values[0].condition { return .conflict(job.keys[0]) }
        guard now < job.deadline else { return Self.late }
        job.misses += 1
        let isContended = job.misses >= configuration.patience
        return isContended ? attempt(&job, now, &effects) : collect(&job, before: nil, &effects)
    }
}

extension TransactionJob {
    /// Whether its one step is much shorter than the string that it changes.
    fileprivate var changesPart: Bool {
        writes && values[0].value?.count ?? 0 >= max(StringPatch.shortestValue, 2 * steps[0].bytes)
    }

    /// The transaction as one write, if it has one key, no condition, and operations that may share an entry.
    var singleWrite: WritePayload? {
        guard steps.count == 1, let step = steps.first, step.condition == .always, step.isWrite,
            let last = step.operations.last, step.operations.count <= CacheWrite.maxOperations,
            // A home would refuse all of them for one that is not valid.
            step.operations.allSatisfy({ $0.validate(key: step.key) == nil })
        else { return nil }
        guard step.operations.count > 1 else { return WritePayload(last, events: step.events ?? []) }
        let bytes = step.operations.reduce(0) { $0 + ($1.sharedBytes ?? $1.storedBytes) }
        guard max(bytes, step.bytes) <= CacheWrite.maxGroupBytes, step.operations.count(where: \.returnsContent) <= 1,
            // Long answers would make the entry leave out what follows them.
            !step.operations.dropLast().contains(where: { $0.isOfCollection && $0.returnsContent }),
            !last.isOfCollection || last.sharedBytes != nil || !last.returnsContent
        else {
            return nil
        }
        return WritePayload(earlier: step.operations.dropLast(), last, events: step.events ?? [])
    }
}

extension CacheEffect {
    /// Returns the operation that has this effect as long as the key is unchanged, or nil if none is needed.
    fileprivate func operation(on current: CacheCurrent) -> CacheOperation? {
        let condition = LineData(value: current.value, version: current.version).condition
        switch self {
        case .none: return nil
        case .edit: invariantFailure("a change of a collection has not gone to its home")
        case .remove: return current.value == nil ? nil : .remove(condition: condition, wantsOld: false)
        case .store(let value, let end):
            let expiry: ExpiryChange =
                end == 0 ? .never : end == current.expiresAt ? .keep : .after(Int64(clamping: end))
            return .set(value: value, expiry: expiry, condition: condition, wantsOld: false)
        }
    }
}
