// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore
import SynclinePrimitives

/// A draft, which carries out operations on a copy of a key and sums them up as one operation for the key's home.
package struct KeyDraft {
    /// Its clock stands at zero, so its expiry is the time that is left.
    package private(set) var current: CacheCurrent
    package private(set) var isChanged = false
    /// Only the home knows the exact moment of expiry, so it is told the change and not the result.
    private var expiry = ExpiryChange.keep
    /// The operations that have made the key's collection, which are sent in place of a summary, and their bytes.
    private var log = OperationLog()
    private var logBytes = 0
    /// Whether the home can be sent the operations on parts of its string, which it cannot do to ciphertext.
    package var sendsParts: Bool = false
    /// The home's copy with those operations, while the draft has only a stub.
    private var copy: DraftTicket?
    /// Whether it keeps its `effect` in place of its `operations`, as it does at the home itself.
    package var keepsEffect = false
    /// The sum of the changes of a collection, as one element or none.
    private var edited: [CollectionChange] = []
    /// The key with whose stored value it began, if that has not been replaced since.
    private(set) var source: CacheKey?

    package init(
        value: [UInt8]? = nil,
        version: CacheVersion = .zero,
        remaining: UInt64? = nil,
        collection: CacheCollection? = nil
    ) {
        let end = value == nil ? nil : remaining.map { max(1, $0) }
        current = CacheCurrent(value: value, version: version, expiresAt: end ?? 0, collection: collection)
    }

    /// The bytes that its change sends to the home.
    package var changedBytes: Int { !isChanged ? 0 : current.collection == nil ? current.value?.count ?? 0 : logBytes }

    package var operations: [CacheOperation] {
        current.collection == nil && !(sendsParts && isChanged) ? [summary(if: .always)] : log.operations
    }

    /// What the operations have made of the key, with the time that is left in place of its expiry.
    var effect: CacheEffect {
        guard isChanged else { return .none }
        guard let value = current.value else { return .remove }
        guard current.collection != nil, var change = edited.first else {
            return .store(value, expiresAt: current.expiresAt)
        }
        change.result = current.collection
        return .edit(change)
    }

    /// Also returns whether the operation has changed the key, and if they are wanted its events.
    package mutating func carryOut(
        _ operation: CacheOperation,
        valueBytes: Int,
        today: @autoclosure () -> UInt64,
        wantsEvents: Bool = false
    ) -> (answer: CacheAnswer, isChange: Bool, events: ChangeCauses?) {
        let change = evaluate(operation, origin: operation.namesDate ? today() : 0)
        // The home adds what follows from the stored value, which a draft may not know.
        let isNew = isChanged && current.value == nil
        var sideEffects: ChangeCauses = []
        let (answer, isChange) = apply(change, of: operation, valueBytes: valueBytes) { edits, inverses in
            if wantsEvents { sideEffects = ChangeCauses(sideEffectsOf: edits, inverses: inverses) }
        }
        guard wantsEvents else { return (answer, isChange, nil) }
        guard isChange else {
            return (answer, false, ChangeCauses(ofIdle: operation, answer: answer, hasKey: current.value != nil))
        }
        let events = ChangeCauses(of: operation, leavesKey: current.value != nil, sideEffects: sideEffects)
        return (answer, true, isNew ? events.creating : events)
    }

    @inline(__always) private mutating func apply(
        _ change: CacheChange,
        of operation: CacheOperation,
        valueBytes: Int,
        showing show: (_ edits: [CollectionEdit], _ inverses: [CollectionEdit]) -> Void
    ) -> (answer: CacheAnswer, isChange: Bool) {
        switch change.effect {
        case .edit(let edit) where keepsEffect:
            if !edit.isRelative { source = nil }
            show(edit.edits, current.apply(edit))
            if edited.isEmpty { edited = [edit] } else { edited[0].append(edit) }
            isChanged = true
            return (change.answer, true)
        case .edit(let edit):
            sendsParts = false
            if !edit.isRelative {
                log = OperationLog()
                if isChanged { log.append(.delete) }
                logBytes = 0
            }
            show(edit.edits, current.apply(edit))
            note(operation, answered: change.answer)
            return (change.answer, true)
        case .none: return (change.answer, false)
        case .remove: (current.value, current.expiresAt, expiry) = (nil, 0, .never)
        case .store(let value, let end):
            guard value.count <= valueBytes else { return (.refused(.tooLong), false) }
            (current.value, current.expiresAt) = (value, end)
            if case let new = operation.expiryChange, new != .keep { expiry = new }
        }
        if sendsParts { notePart(operation) }
        current.collection = nil
        isChanged = true
        return (change.answer, true)
    }

    /// Notes that it has just been given the value of that key's draft, so that its effect need not carry the value.
    package mutating func derive(from other: KeyDraft, of key: CacheKey) {
        guard keepsEffect else { return }
        guard other.isChanged, current.collection != nil, var change = other.edited.first else {
            return source = other.source ?? key
        }
        guard other.source != nil || change.isRelative else { return }
        change.expiresAt = current.expiresAt
        source = other.source ?? key
        edited = [change]
    }

    private func evaluate(_ operation: CacheOperation, origin: UInt64) -> CacheChange {
        if case .collection(let read) = operation, let collection = current.collection,
            !read.isWrite || collection.isStub
        {
            guard let answer = collection.answer(read) else {
                invariantFailure("a stub was used without a consultation")
            }
            return CacheChange(.collection(answer, isChange: false))
        }
        var standing = current
        // A changed value has no version until the home gives it one, so no condition on a version holds of it.
        if isChanged { standing.version = CacheVersion(index: .max, minor: .max) }
        return operation.evaluate(standing, now: 0, origin: origin)
    }

    /// Each replica copies the string for each operation, so many of them cost more than its new value.
    private static let mostParts: Int = 32

    /// Keeps a small change of a long string. After any other, the home is sent the whole value.
    private mutating func notePart(_ operation: CacheOperation) {
        let length = current.value?.count ?? 0
        logBytes += operation.argumentBytes + 32
        sendsParts =
            length >= StringPatch.shortestValue && logBytes < length / 2 && log.operations.count < Self.mostParts
        switch operation {
        case .append, .setRange, .bitField, .raise: if sendsParts { log.append(operation) }
        // The home's clock must not judge the condition again.
        case .expire(let new, _, _): if sendsParts { log.append(.expire(new, condition: .always, wantsValue: false)) }
        default: sendsParts = false
        }
    }

    /// Notes a change of the collection.
    private mutating func note(_ operation: CacheOperation, answered answer: CacheAnswer) {
        // The answers of many pops would not fit into that of one entry.
        if case .collection(let found, _) = answer, case .collection(let inner) = operation,
            let short = inner.withShortAnswer(than: found)
        {
            return note(.collection(short), answered: .done)
        }
        isChanged = true
        logBytes += operation.argumentBytes + 32
        guard current.collection != nil else { return expiry = .never }
        guard case .expire(let new, _, _) = operation else {
            if case .setCollection(_, let new) = operation { expiry = new }
            return log.append(operation)
        }
        // The home's clock must not judge the condition again.
        log.append(.expire(new, condition: .always, wantsValue: false))
        expiry = new
    }

    package func summary(if condition: CacheCondition) -> CacheOperation {
        guard let value = current.value else { return .remove(condition: condition, wantsOld: false) }
        return .set(value: value, expiry: expiry, condition: condition, wantsOld: false)
    }
}

/// A draft of which only the stub is known.
extension KeyDraft {
    /// Returns what has to be asked to carry the operation out, or without one to have the whole collection.
    package func consultation(for operation: CollectionOperation?, of key: CacheKey) -> Consultation? {
        guard let stub = current.collection, stub.isStub, operation.flatMap(stub.answer) == nil else { return nil }
        return Consultation(key, at: current.version, operation: operation, copy: copy)
    }

    /// Returns the operation's answer, or nil if the draft has the members now and can carry it out.
    package mutating func take(_ finding: Finding, for operation: CollectionOperation?) -> CacheAnswer? {
        switch finding {
        case .whole(var collection):
            for case .collection(let earlier) in log.operations {
                for edit in earlier.evaluate(on: collection.value).edits { _ = collection.apply(edit) }
            }
            current.collection = collection
            return nil
        case .fromHome(let found):
            current.collection = found.collection
            copy = found.copy
            if found.collection == nil { current = CacheCurrent(value: nil, version: current.version) }
            guard let operation else { return nil }
            let answer = CacheAnswer.collection(found.answer, isChange: found.isChange)
            if found.isChange { note(.collection(operation), answered: answer) }
            return answer
        }
    }
}
