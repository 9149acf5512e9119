// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineEncryption
import SynclinePorts
import SynclinePrimitives

/// The keys of a transaction as its requests see them, from which the steps of a `CacheTransaction` are made.
///
/// A key that was looked at becomes a condition, and a key that was changed becomes one operation. The operations of a
/// *forwarded* key go to its home as they are, so they meet no conflict. Their answers are known only after that has
/// committed, when the requests are performed a second time.
package struct TransactionOverlay {
    struct Line {
        let key: CacheKey
        /// What was read, or nil for a key that was not read.
        var base: LineData?
        var draft = KeyDraft()
        /// An answer or a change depends on `base`.
        var isSeen = false
        /// A read has returned the key.
        var isShown = false
        /// Whether a request has done more than to look at the key.
        var isUsed = false
        /// Whether the convoy's running member has used the key.
        var isTouched = false
        /// The operations for the key's home, or nil unless the key is forwarded.
        var forwarded: [CacheOperation]?
        /// The home's result, known once the transaction has committed. Each answer is taken from it when its request
        /// is performed.
        var outcome: (answers: ArraySlice<CacheAnswer>, version: CacheVersion)?

        /// Whether the key is a part of the commit, and its bytes if so.
        var isNeeded: Bool { isSeen || draft.isChanged }
        var neededBytes: Int { isNeeded ? (base?.value?.count ?? 0) + weight(draft) : 0 }

        /// The line's operations in the `CacheTransaction`.
        var operations: [CacheOperation] {
            if let forwarded { return forwarded }
            let staysAbsent = isSeen && base?.value == nil && draft.current.value == nil
            return draft.isChanged && !staysAbsent ? [draft.summary(if: .always)] : []
        }
    }

    private(set) var lines: [Line] = []
    /// The bytes of the values that were read and of those that were changed.
    private(set) var bytes = 0
    private var touchedBytes = 0
    /// Whether the request that is being performed keeps its keys from eviction.
    private var isUse = false
    /// The removals that are no part of the transaction, if the script is allowed any.
    var sweep: KeySweep?
    private var unchanged: Set<CacheKey> = []
    private var places = KeyIndex()
    /// The drafts as they were at the savepoint.
    private var saved: [Int: KeyDraft]?
    /// The lines that the convoy's running member has used, as they were before.
    private var journal: [(place: Int, before: Line)]?
    /// The keys and the bytes that the earlier members need.
    private var earlier = (keys: 0, bytes: 0)
    /// Whether any request has written.
    private(set) var hasBeenWritten = false
    private let encryption: EncryptingCachePort?

    init(encryption: EncryptingCachePort?) { self.encryption = encryption }

    var keys: [CacheKey] { places.keys }
    var usedKeys: [CacheKey] { ownLines.compactMap { $0.isUsed ? $0.key : nil } }

    /// The lines of the transaction, without those that only other members of its convoy have used.
    var ownLines: [Line] { journal?.map { lines[$0.place] } ?? lines }

    // MARK: What is known

    private mutating func place(_ key: CacheKey) -> Int {
        let place = places.insert(key)
        if place == lines.count { lines.append(Line(key: key)) }
        return place
    }

    private mutating func touch(_ key: CacheKey) -> Int {
        let place = place(key)
        if journal != nil, !lines[place].isTouched {
            let before = lines[place]
            journal?.append((place, before))
            lines[place].isTouched = true
        }
        return place
    }

    func knows(_ key: CacheKey) -> Bool {
        places[key].map { lines[$0].base != nil || lines[$0].draft.isChanged } ?? false
    }

    mutating func learn(_ keys: [CacheKey], _ reads: [LineData]) {
        for (key, read) in zip(keys, reads) { learn(key, read) }
    }

    mutating func learn(_ key: CacheKey, _ read: LineData) {
        let place = place(key)
        bytes += read.value?.count ?? 0
        lines[place].base = read
        lines[place].draft = KeyDraft(value: read.value, version: read.version, remaining: read.remaining)
        if sweep?.isRemoved(key) == true { lines[place].draft = KeyDraft() }
        // A rollback must not bring back the draft from before the key was known.
        if saved?.isEmpty == false { saved?[place] = nil }
    }

    mutating func forward(_ keys: [CacheKey]) {
        lines.reserveCapacity(keys.count)
        for key in keys { lines[place(key)].forwarded = [] }
    }

    /// Returns the keys that must be learned before the request can be performed.
    package func missing(for request: CacheRequest) -> [CacheKey] {
        if case .read(let key) = request { return knows(key) ? [] : [key] }
        return request.consultedKeys.filter { [isRemoval = sweep != nil && request.isRemoval] key in
            if isRemoval, sweep?.isListed(key) == true { return false }
            return !knows(key)
        }.distinct
    }

    /// A key that an earlier member of a convoy has changed is no longer as it was watched.
    mutating func meets(_ check: CacheCheck, isFirst: Bool) -> Bool {
        let place = touch(check.key)
        guard !lines[place].draft.isChanged else { return false }
        lines[place].isSeen = true
        return lines[place].base.map { check.holds(of: $0, isFirst: isFirst) } ?? false
    }

    func hasRemoved(_ key: CacheKey) -> Bool {
        sweep?.isRemoved(key) == true
            || places[key].map { lines[$0].draft.isChanged && lines[$0].draft.current.value == nil } == true
    }

    /// Notes a list of the cluster's keys for the sweep, and adds the created keys to the answer to KEYS.
    mutating func amend(_ result: CacheResult, to request: CacheRequest, showing isShown: (CacheKey) -> Bool)
        -> CacheResult
    {
        if case .page(let page) = result { sweep?.note(page.keys) }
        guard case .keys(let pattern, let database) = request, case .keys(let keys) = result else { return result }
        sweep?.note(keys)
        let written = lines.filter { $0.draft.isChanged && $0.draft.current.value != nil }.map(\.key)
            .filter { $0.database == database && pattern.matches($0.name) && isShown($0) }
        return written.isEmpty ? result : .keys((keys + written).distinct)
    }

    /// Returns how many bytes of values the requests have handled since the last call.
    mutating func takeTouchedBytes() -> Int {
        defer { touchedBytes = 0 }
        return touchedBytes
    }

    // MARK: Savepoints

    mutating func save() { saved = [:] }

    /// What was seen since the savepoint stays a condition, because the error that follows depends on it.
    package mutating func rollBack() {
        for (place, draft) in saved ?? [:] {
            bytes += Self.weight(draft) - Self.weight(lines[place].draft)
            lines[place].draft = draft
        }
        (saved, sweep) = (nil, nil)
    }

    private static func weight(_ draft: KeyDraft) -> Int { draft.isChanged ? draft.current.value?.count ?? 0 : 0 }

    // MARK: Convoys

    mutating func beginMember() { journal = [] }

    /// The keys and the bytes that the members so far need.
    var needed: (keys: Int, bytes: Int) {
        (journal ?? []).reduce(into: earlier) { sum, entry in
            if lines[entry.place].isNeeded, !entry.before.isNeeded { sum.keys += 1 }
            sum.bytes += lines[entry.place].neededBytes - entry.before.neededBytes
        }
    }

    /// Whether a key that the earlier members have created is gone again, which would hide it from those who watch it.
    var undoesCreation: Bool {
        (journal ?? []).contains {
            lines[$0.place].draft.current.value == nil && $0.before.draft.current.value != nil
                && $0.before.base?.value == nil
        }
    }

    /// Keeps what the member has done. The next one is told only of the keys that are returned to it.
    mutating func keepMember() {
        earlier = needed
        for (place, _) in journal.take() ?? [] {
            lines[place].isShown = false
            lines[place].isUsed = false
            lines[place].isTouched = false
        }
    }

    mutating func undoMember() {
        for (place, before) in journal.take() ?? [] {
            bytes += Self.weight(before.draft) - Self.weight(lines[place].draft)
            lines[place] = before
        }
    }

    // MARK: Requests

    package mutating func perform(_ request: CacheRequest, isUse: Bool = true) -> CacheResult {
        self.isUse = isUse
        switch request {
        case .read(let key): return .read(show(key))
        case .readMany(let keys): return .reads(keys.map { show($0) })
        case .write(let key, let operation, _): return Self.result(write(key, operation))
        case .writeMany(let writes):
            return refusal(of: writes) ?? .writes(writes.map { write($0.key, $0.operation) })
        case .setAll(let writes, let onlyIfNew):
            if let refusal = refusal(of: writes) { return refusal }
            let isRefused = onlyIfNew && writes.contains { look($0.key).value != nil }
            if !isRefused { for one in writes { _ = write(one.key, one.operation) } }
            return .written(isRefused ? .notDone : .done, version: .zero)
        case .move(let move): return perform(move)
        default: return .failed(Problem(.invalid, "this request cannot be a part of a transaction"))
        }
    }

    /// Returns why one of the writes would be refused, so that none of them is begun.
    private func refusal(of writes: [KeyWrite]) -> CacheResult? {
        let isTooLong = writes.contains { $0.operation.storedBytes > valueBytes($0.key) }
        return isTooLong ? .failed(Problem(CacheRefusal.tooLong)) : nil
    }

    private mutating func perform(_ move: CacheMove) -> CacheResult {
        let source = look(move.source)
        guard source.value != nil || move.keepsSource || move.source.database != move.target.database else {
            return .failed(Problem(.invalid, "no such key"))
        }
        guard let value = source.value, move.source != move.target else {
            return .written(source.value != nil && move.replacesTarget ? .done : .notDone, version: .zero)
        }
        let expiry = source.remaining.map { ExpiryChange.after(Int64(clamping: $0)) } ?? .never
        let condition: CacheCondition = move.replacesTarget ? .always : .absent
        let written = write(move.target, .set(value: value, expiry: expiry, condition: condition, wantsOld: false))
        if written.answer == .done, !move.keepsSource {
            _ = write(move.source, .remove(condition: .always, wantsOld: false))
        }
        return Self.result(written)
    }

    private static func result(_ written: CacheWritten) -> CacheResult {
        if case .refused(let refusal) = written.answer { return .failed(Problem(refusal)) }
        return .written(written.answer, version: written.version)
    }

    private func valueBytes(_ key: CacheKey) -> Int {
        encryption?.covers(key) == true ? EncryptingCachePort.valueBytes : CacheLimits.valueBytes
    }

    private mutating func show(_ key: CacheKey) -> CacheRead {
        let place = touch(key)
        lines[place].isShown = true
        return look(at: place)
    }

    private mutating func look(_ key: CacheKey) -> CacheRead { look(at: touch(key)) }

    private mutating func look(at place: Int) -> CacheRead {
        if isUse { lines[place].isUsed = true }
        guard lines[place].forwarded == nil else {
            let written = forward(.get, place)
            let value = if case .value(let value, _) = written.answer { value } else { [UInt8]?.none }
            return CacheRead(value: value, version: written.version, remaining: nil, state: .invalid)
        }
        if !lines[place].draft.isChanged { lines[place].isSeen = true }
        let current = lines[place].draft.current
        touchedBytes += current.value?.count ?? 0
        let remaining = current.expiresAt == 0 ? nil : current.expiresAt
        return CacheRead(value: current.value, version: current.version, remaining: remaining, state: .invalid)
    }

    private mutating func write(_ key: CacheKey, _ operation: CacheOperation) -> CacheWritten {
        if let refusal = operation.validate(key: key) ?? (operation.storedBytes > valueBytes(key) ? .tooLong : nil) {
            return CacheWritten(.refused(refusal), .zero)
        }
        if sweep?.isListed(key) == true, operation == .delete, !places.contains(key), let answer = sweep?.remove(key) {
            return CacheWritten(answer, .zero)
        }
        let place = touch(key)
        hasBeenWritten = true
        if isUse { lines[place].isUsed = true }
        guard lines[place].forwarded == nil else { return forward(operation, place) }
        let before = lines[place].draft
        if operation.needsCurrent, !before.isChanged { lines[place].isSeen = true }
        if saved != nil, saved?[place] == nil { saved?[place] = before }
        let answer = lines[place].draft.carryOut(operation, valueBytes: valueBytes(key)).answer
        bytes += Self.weight(lines[place].draft) - Self.weight(before)
        touchedBytes += Self.weight(lines[place].draft)
        return CacheWritten(answer, before.current.version)
    }

    private mutating func forward(_ operation: CacheOperation, _ place: Int) -> CacheWritten {
        if let answer = lines[place].outcome?.answers.popFirst(), let version = lines[place].outcome?.version {
            return CacheWritten(answer, version)
        }
        let capacity = lines[place].forwarded?.capacity ?? 0
        lines[place].forwarded?.append(operation)
        // Keys that are written in turns all outgrow their lists within one slice.
        touchedBytes += ((lines[place].forwarded?.capacity ?? 0) - capacity) * MemoryLayout<CacheOperation>.stride
        return CacheWritten(.done, .zero)
    }

    // MARK: Committing

    var hasWrites: Bool { hasBeenWritten && lines.contains { !$0.operations.isEmpty } }

    var steps: [TransactionStep] {
        lines.compactMap { line in
            let operations = line.operations
            guard line.isSeen, let base = line.base else {
                return operations.isEmpty ? nil : TransactionStep(line.key, operations)
            }
            return TransactionStep(line.key, if: base.value == nil ? .absent : .version(base.version), operations)
        }
    }

    /// From now on the requests get the homes' answers for the forwarded keys.
    mutating func take(_ outcomes: [StepOutcome], of steps: [TransactionStep]) {
        for (step, outcome) in zip(steps, outcomes) where !step.operations.isEmpty {
            lines[place(step.key)].outcome = (outcome.answers[...], outcome.version)
            if !outcome.answers.contains(where: \.mayHaveChanged) { unchanged.insert(step.key) }
        }
    }

    func summary(_ requests: [CacheRequest], _ results: [CacheResult], calls: Int) -> CacheTransacted {
        var summary = CacheTransacted(requests: requests, results: results, unchanged: unchanged, calls: calls)
        if lines.first?.outcome != nil { summary.versions.reserveCapacity(lines.count) }
        for line in ownLines {
            if let outcome = line.outcome { summary.versions[line.key] = outcome.version }
            guard line.isShown else { continue }
            let isWritten = line.outcome != nil || hasBeenWritten && !line.operations.isEmpty
            summary.shown.append(.init(key: line.key, version: isWritten ? nil : line.base?.version))
        }
        return summary
    }
}
