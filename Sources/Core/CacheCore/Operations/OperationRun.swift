// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

/// Operations on one key, one after the other, in one entry of the log.
struct OperationRun {
    private(set) var current: CacheCurrent
    /// The events of each operation of a payload that has any, or that has changed the key.
    private(set) var causes: [ChangeCauses] = []
    private var last = CacheEffect.none
    /// The sum of the changes of a collection, as one element or none.
    private var edited: [CollectionChange] = []
    /// Of the next operation that changes something.
    private var next: CacheVersion
    private let now: UInt64
    private let origin: UInt64
    private let wantsCauses: Bool

    /// The bytes of popped members after which the further operations of a write are left to the next.
    static let sharedAnswerBytes = 1 << 20

    /// - Parameters:
    ///   - version: of the first change; each further one is the next minor.
    ///   - now: as in `evaluate`, and so is `origin`.
    init(_ current: CacheCurrent, _ version: CacheVersion, _ now: UInt64, origin: UInt64, wantsCauses: Bool) {
        self.current = current
        next = version
        self.now = now
        self.origin = origin
        self.wantsCauses = wantsCauses
    }

    /// What all of them together make of the key.
    var effect: CacheEffect {
        guard current.collection != nil, var change = edited.first else { return last }
        change.result = current.collection
        return .edit(change)
    }

    /// Takes the collection in place of its stub, and leaves no second reference to it.
    mutating func swapCollection(with other: inout CacheCollection?) { swap(&current.collection, &other) }

    mutating func carryOut(_ payload: WritePayload) -> (earlier: [CacheOutcome], last: CacheOutcome) {
        let before = wantsCauses && !payload.events.isEmpty ? current : nil
        defer {
            // A key that has come and gone is sent as its removal.
            if let before, last.isChange || payload.operation == .delete {
                causes = payload.events.meeting(before, at: now)
            }
        }
        var room = Self.sharedAnswerBytes
        func outcome(of operation: CacheOperation) -> CacheOutcome {
            guard room >= 0 else { return CacheOutcome(.refused(.answerTooLong), current.version) }
            let (outcome, own) = carryOut(operation)
            if let own { causes.append(own) }
            switch outcome.answer {
            case .collection(.members(let members), _), .collection(.claimed(let members, _, _), _):
                room -= members.bytes
            default: break
            }
            return outcome
        }
        return (payload.earlier.map(outcome), outcome(of: payload.operation))
    }

    /// Also returns its events, if they are wanted and it has any or has changed the key.
    mutating func carryOut(_ operation: CacheOperation) -> (outcome: CacheOutcome, causes: ChangeCauses?) {
        let change = operation.evaluate(current, now: now, origin: origin)
        // It has no collection, which is changed in place only while nobody else refers to it.
        let before =
            wantsCauses ? CacheCurrent(value: current.value, version: .zero, expiresAt: current.expiresAt) : nil
        var sideEffects: ChangeCauses = []
        switch change.effect {
        case .none:
            let hasKey = before?.value != nil && before?.isExpired(now) == false
            let idle = hasKey ? ChangeCauses(ofIdle: operation, answer: change.answer, hasKey: true) : nil
            return (CacheOutcome(change.answer, current.version), idle)
        case .store(let value, let expiresAt):
            current = CacheCurrent(value: value, version: next, expiresAt: expiresAt)
        case .remove: current = CacheCurrent(value: nil, version: next)
        case .edit(var edit):
            edit.inverses = current.apply(edit)
            current.version = next
            if wantsCauses { sideEffects = ChangeCauses(sideEffectsOf: edit.edits, inverses: edit.inverses) }
            if edited.isEmpty { edited = [edit] } else { edited[0].append(edit) }
        }
        last = current.value == nil ? .remove : change.effect
        next.minor += 1
        let outcome = CacheOutcome(change.answer, current.version)
        guard wantsCauses else { return (outcome, nil) }
        let own = ChangeCauses(of: operation, leavesKey: current.value != nil, sideEffects: sideEffects)
        return (outcome, own.meeting(before, at: now))
    }
}
