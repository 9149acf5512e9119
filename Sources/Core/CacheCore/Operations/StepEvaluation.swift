// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

/// Works out what the steps of a transaction come to, and changes nothing. Replicas do this when they apply an entry,
/// and a coordinator does it for keys that it has read.
struct StepEvaluation {
    private(set) var outcomes: [StepOutcome] = []
    private(set) var changes: [KeyChange] = []
    /// The events of those changes, or nil if they are not wanted.
    private(set) var events: [ChangedKey]?
    /// The bytes that the changes add to a store.
    private(set) var growth = 0
    private(set) var hasMetLimit = false
    private var answerBytes = 0
    private var producedBytes = 0
    private let version: CacheVersion
    private let now: UInt64
    private let origin: UInt64

    /// - Parameters:
    ///   - version: every key that changes gets it.
    ///   - now: as in `CacheOperation.evaluate`, and so is `origin`.
    init(_ version: CacheVersion, now: UInt64, origin: UInt64, wantsCauses: Bool) {
        self.version = version
        self.now = now
        self.origin = origin
        events = wantsCauses ? [] : nil
    }

    mutating func reserve(steps: Int) {
        outcomes.reserveCapacity(steps)
        changes.reserveCapacity(steps)
        events?.reserveCapacity(steps)
    }

    /// Returns why the whole transaction fails, or nil if the step has its outcome.
    mutating func carryOut(_ step: TransactionStep, on current: CacheCurrent) -> TransactionAnswer? {
        // Others may still read a key that is not written, so it must not be found lapsed here. It had not lapsed when
        // the home took it, and nobody has learnt otherwise since.
        let now = step.isWrite ? self.now : 0
        var current = current
        if step.defersExpiry, current.isExpired(now) { current.expiresAt = now &+ 1 }
        guard step.condition.isMet(by: current, now: now) else { return .conflict(step.key) }
        var run = OperationRun(current, version, now, origin: origin, wantsCauses: events != nil && step.events == nil)
        var isAnnounced = false
        var answers: [CacheAnswer] = []
        answers.reserveCapacity(step.operations.count)
        for (place, operation) in step.operations.enumerated() {
            let before = run.current.version
            let (outcome, causes) = run.carryOut(operation)
            if let causes {
                let isRest = place == 0 && step.continuesCommand
                events?.append(ChangedKey(step.key, causes: isRest ? causes.intersection(ChangeCauses(.del)) : causes))
                isAnnounced = true
            }
            answers.append(outcome.answer)
            if case .collection(.refused(let refusal), _) = outcome.answer, refusal.isLimit { hasMetLimit = true }
            answerBytes += outcome.answer.valueBytes
            if outcome.version != before { producedBytes += run.current.value?.count ?? 0 }
            guard answerBytes <= EntrySize.largest.bytes, producedBytes <= EntrySize.producedBytes else {
                return .refused(.tooLarge)
            }
        }
        let effect = run.effect
        growth += run.current.cost(as: step.key) - current.cost(as: step.key)
        outcomes.append(StepOutcome(answers, effect == .none ? current.version : version))
        if events != nil, !isAnnounced, effect.isChange || step.events?.isEmpty == false {
            events?.append(step.key, causes: step.events ?? [], meeting: current, at: now)
        }
        changes.append(KeyChange(key: step.key, effect: effect))
        return nil
    }
}

package struct KeyChange: Sendable, Equatable {
    var key: CacheKey
    var effect: CacheEffect
}

extension CacheCurrent {
    func cost(as key: CacheKey) -> Int {
        (collection?.cost ?? value?.count).map { key.bytes.count + CacheEntry.overhead + $0 } ?? 0
    }
}

extension CacheAnswer {
    var valueBytes: Int {
        switch self {
        case .value(let value, _): value?.count ?? 0
        case .number(let text): text.count
        case .numbers(let numbers): 8 * numbers.count
        case .collection(let answer, _): answer.bytes
        case .refused(.answerTooLong): EntrySize.largest.bytes + 1
        case .done, .notDone, .count, .refused, .stub, .fenceUnknown: 0
        }
    }
}
