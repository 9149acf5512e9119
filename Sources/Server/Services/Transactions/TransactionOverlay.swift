// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineCollectionCore
import SynclineEncryption
package import SynclinePorts
import SynclinePrimitives

/// The keys of a transaction as its requests see them, from which the steps of a `CacheTransaction` are made.
///
/// A key that was looked at becomes a condition, and a key that was changed becomes one operation. The operations of a
/// *forwarded* key go to its home as they are, so they meet no conflict. Their answers are known only after that has
/// committed, when the requests are performed a second time.
package struct TransactionOverlay {
    var lines: [Line] = []
    /// The bytes of the values that were read and of those that were changed.
    private(set) var bytes = 0
    /// Those among them of the largest collection that has got another name, which may exceed every other limit.
    var renamedBytes = 0
    private var touchedBytes = 0
    /// Whether the request that is being performed keeps its keys from eviction.
    private var isUse = false
    /// The removals that are no part of the transaction, if the script is allowed any.
    var sweep: KeySweep?
    private var unchanged: Set<CacheKey> = []
    private(set) var places = KeyIndex()
    /// The drafts as they were at the savepoint.
    private var saved: [Int: KeyDraft]?
    /// The lines that the round's running member has used, as they were before.
    private var journal: [(place: Int, before: Line)]?
    /// The bytes of the operations that go to their homes.
    private(set) var forwardedBytes = 0
    /// Whether any request has written.
    private(set) var hasBeenWritten = false
    /// Whether the transaction or the round's running member has written, and whether any began by needing room.
    private var hasMemberWritten = false
    var beginsByAdding = false
    /// The bytes that the lines take beside their values.
    private(set) var lineBytes = 0
    /// The changes of collections that the drafts keep for the commit.
    private(set) var editCount = 0
    let encryption: EncryptingCachePort?
    /// The messages that leave after the commit, and their number at the savepoint.
    private var messages: [ChannelMessage] = []
    private var savedMessages = 0
    var events: EventLog
    /// Their number at the savepoint, and when the round's running member began.
    private var savedEvents = (script: 0, member: 0)
    var consultations = Consultations()
    /// Whether a request has been given the members of a collection, which may be the names of keys.
    var hasListedMembers = false
    /// Those of the transaction or of the round's running member.
    private(set) var lookups = KeyLookups()
    /// Whether the homes have answered, so that only the reads of forwarded keys are new.
    private var hasOutcomes = false
    /// The source from which it takes each key when that is first needed. Without one, it has to `learn` them.
    private var source: (any KeySource)?
    /// Whether the source has lacked a key.
    private var hasMissed = false

    /// The wall clock, unless the source has it.
    private var clock: (any DateSource)?

    init(encryption: EncryptingCachePort?, clock: (any DateSource)? = nil, wantsEvents: Bool = false) {
        events = EventLog(isOn: wantsEvents)
        self.encryption = encryption
        self.clock = clock
    }

    init(on source: any KeySource, keys: Int, encryption: EncryptingCachePort? = nil, wantsEvents: Bool = false) {
        events = EventLog(isOn: wantsEvents)
        self.encryption = encryption
        self.source = source
        lines.reserveCapacity(keys)
    }

    /// Whether it has needed more than its source has, so that nothing of what it has performed counts.
    var lacksKey: Bool { hasMissed || !consultations.unanswered.isEmpty }

    /// The source, if the transaction runs at its leader.
    package var leader: (any LeaderKeys)? { source as? any LeaderKeys }

    var today: UInt64 { source?.today ?? clock?.today ?? 0 }

    var keys: [CacheKey] { places.keys }
    var usedKeys: [CacheKey] { ownKeys { $0.isUsed } }

    /// Shows the places of the transaction's lines, without those that only other members of its round have used.
    @inline(__always) private func visitOwnPlaces(_ body: (Int) -> Void) {
        for number in 0..<(journal?.count ?? lines.count) { body(journal?[number].place ?? number) }
    }

    @inline(__always) func ownKeys(where isWanted: (Line) -> Bool) -> [CacheKey] {
        var found: [CacheKey] = []
        visitOwnPlaces { if isWanted(lines[$0]) { found.append(lines[$0].key) } }
        return found
    }

    @inline(__always) func hasOwnLine(where isWanted: (Line) -> Bool) -> Bool {
        var isFound = false
        visitOwnPlaces { if !isFound { isFound = isWanted(lines[$0]) } }
        return isFound
    }

    // MARK: What is known

    private mutating func place(_ key: CacheKey) -> Int {
        let place = places.insert(key)
        guard place == lines.count else { return place }
        lines.append(Line(key: key))
        lines[place].draft.keepsEffect = source != nil
        lineBytes += key.bytes.count + MemoryLayout<Line>.stride
        return place
    }

    mutating func touch(_ key: CacheKey) -> Int {
        let place = place(key)
        if journal != nil, !lines[place].isTouched {
            let before = lines[place]
            journal?.append((place, before))
            lines[place].isTouched = true
        }
        return place
    }

    func knows(_ key: CacheKey) -> Bool {
        places[key].map { lines[$0].base?.version != nil || lines[$0].draft.isChanged } ?? false
    }

    /// Returns the key's line, if it has one.
    func line(of key: CacheKey) -> Line? { places[key].map { lines[$0] } }

    func forwards(_ key: CacheKey) -> Bool { places[key].flatMap { lines[$0].forwarded } != nil }

    mutating func learn(_ keys: [CacheKey], _ reads: [LineData]) {
        for (key, read) in zip(keys, reads) { learn(key, read) }
    }

    mutating func learn(_ key: CacheKey, _ read: LineData) { learn(read, at: place(key)) }

    @inline(__always) private mutating func fetch(at place: Int) {
        guard let source, lines[place].base?.version == nil, !lines[place].draft.isChanged else { return }
        if let read = source.value(of: lines[place].key) { learn(read, at: place) } else { hasMissed = true }
    }

    private mutating func learn(_ read: LineData, at place: Int) {
        bytes += read.bytes
        if source == nil, read.collection?.isStub == true { consultations.hasStubs = true }
        lines[place].base = read
        var draft = KeyDraft(
            value: read.value,
            version: read.version,
            remaining: read.remaining,
            collection: read.collection
        )
        draft.keepsEffect = source != nil
        draft.sendsParts = source == nil && read.collection == nil && encryption?.covers(lines[place].key) != true
        if sweep?.isRemoved(lines[place].key) == true { draft = KeyDraft() }
        // A rollback must not bring back the draft from before the key was known.
        if saved?.isEmpty == false, saved?[place]?.isChanged == false { saved?[place] = draft }
        if !lines[place].draft.isChanged { lines[place].draft = draft }
    }

    mutating func forward(_ keys: [CacheKey]) {
        lines.reserveCapacity(keys.count)
        for key in keys { lines[place(key)].forwarded = [] }
    }

    /// Returns the keys that must be learned before the request can be performed.
    package func missing(for request: CacheRequest) -> [CacheKey] {
        guard source == nil else { return [] }
        if case .read(let key) = request { return knows(key) ? [] : [key] }
        let (keys, isRemoval) = (request.consultedKeys, sweep != nil && request.isRemoval)
        if keys.count == 1, !isRemoval { return knows(keys[0]) ? [] : keys }
        return keys.filter { !(isRemoval && sweep?.isListed($0) == true) && !knows($0) }.distinct
    }

    /// A key that an earlier member of a round has changed is no longer as it was watched.
    mutating func meets(_ check: CacheCheck, isFirst: Bool) -> Bool {
        let place = touch(check.key)
        fetch(at: place)
        guard !lines[place].draft.isChanged else { return false }
        lines[place].isSeen = true
        return lines[place].base.map { check.holds(of: $0, isFirst: isFirst) } ?? false
    }

    func hasRemoved(_ key: CacheKey) -> Bool {
        sweep?.isRemoved(key) == true
            || places[key].map { lines[$0].draft.isChanged && lines[$0].draft.current.value == nil } == true
    }

    /// Counts work that takes as long as to copy so many bytes.
    package mutating func count(bytes: Int) { touchedBytes += bytes }

    /// Returns how many bytes of values the requests have handled since the last call.
    mutating func takeTouchedBytes() -> Int {
        defer { touchedBytes = 0 }
        return touchedBytes
    }

    // MARK: Savepoints

    mutating func save() {
        saved = [:]
        savedMessages = messages.count
        savedEvents.script = events.count
    }

    /// What was seen since the savepoint stays a condition, because the error that follows depends on it.
    package mutating func rollBack() {
        for (place, draft) in saved ?? [:] {
            bytes += draft.changedBytes - lines[place].draft.changedBytes
            lines[place].draft = draft
        }
        (saved, sweep) = (nil, nil)
        events.drop(since: savedEvents.script)
        messages.removeLast(messages.count - savedMessages)
        consultations.dropRequest()
    }

    // MARK: Rounds

    /// - Parameter messages: What it has published, if it is performed a second time.
    mutating func beginMember(messages: [ChannelMessage] = []) {
        journal = []
        savedEvents.member = events.count
        hasMemberWritten = false
        lookups = KeyLookups()
        self.messages = messages
        consultations.dropRequest()
    }

    /// Whether a key that the earlier members have created is gone again, which would hide it from those who watch it.
    var undoesCreation: Bool { (journal ?? []).contains { lines[$0.place].undoesCreation(in: $0.before) } }

    /// Keeps what the member has done. The next one is told only of the keys that are returned to it.
    mutating func keepMember() {
        for (place, _) in journal.take() ?? [] {
            lines[place].isShown = false
            lines[place].isUsed = false
            lines[place].isTouched = false
        }
    }

    mutating func undoMember() {
        if journal != nil { events.drop(since: savedEvents.member) }
        for (place, before) in journal.take() ?? [] {
            bytes += before.draft.changedBytes - lines[place].draft.changedBytes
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
        case .merge(let merge): return perform(merge)
        case .collections(let asked): return perform(asked)
        case .publish(let message):
            messages.append(message)
            bytes += message.bytes
            hasBeenWritten = true
            return .announced(message.topic)
        default: return .failed(Problem(.invalid, "this request cannot be a part of a transaction"))
        }
    }

    /// Returns why one of the writes would be refused, so that none of them is begun.
    private func refusal(of writes: [KeyWrite]) -> CacheResult? {
        writes.contains { isTooLong($0.operation, for: $0.key) } ? .failed(Problem(CacheRefusal.tooLong)) : nil
    }

    private func isTooLong(_ operation: CacheOperation, for key: CacheKey) -> Bool {
        !operation.isOfCollection && operation.storedBytes > valueBytes(key)
    }

    static func result(_ written: CacheWritten) -> CacheResult {
        if case .refused(let refusal) = written.answer { return .failed(Problem(refusal)) }
        return .written(written.answer, version: written.version)
    }

    private func valueBytes(_ key: CacheKey) -> Int {
        encryption?.covers(key) == true ? EncryptingCachePort.valueBytes : CacheLimits.valueBytes
    }

    private mutating func show(_ key: CacheKey) -> CacheRead {
        let place = touch(key)
        lines[place].isShown = true
        let read = look(at: place)
        if hasOutcomes == (lines[place].forwarded != nil) { lookups.count(isFound: read.value != nil) }
        return read
    }

    /// A command may take several reads of one collection, so only the first counts. One that the transaction also
    /// writes at its home counts as found.
    private mutating func showCollection(at place: Int) {
        guard !exchange(&lines[place].isShown, with: true) else { return }
        lookups.count(isFound: lines[place].forwarded != nil || lines[place].draft.current.value != nil)
    }

    mutating func look(_ key: CacheKey) -> CacheRead { look(at: touch(key)) }

    private mutating func look(at place: Int) -> CacheRead {
        fetch(at: place)
        if isUse { lines[place].isUsed = true }
        guard lines[place].forwarded == nil else {
            let written = forward(.get, place)
            if case .stub(let stub) = written.answer {
                return CacheRead(LineData(value: [], version: written.version, collection: stub), .invalid)
            }
            let value = if case .value(let value, _) = written.answer { value } else { [UInt8]?.none }
            return CacheRead(value: value, version: written.version, remaining: nil, state: .invalid)
        }
        if !lines[place].draft.isChanged { lines[place].isSeen = true }
        let current = lines[place].draft.current
        touchedBytes += current.value?.count ?? 0
        let remaining = current.expiresAt == 0 ? nil : current.expiresAt
        return CacheRead(
            value: current.value,
            version: current.version,
            remaining: remaining,
            state: .invalid,
            collection: current.collection
        )
    }

    mutating func write(_ key: CacheKey, _ operation: CacheOperation) -> CacheWritten {
        if encryption?.covers(key) == true, operation.addsMembers { return CacheWritten(.refused(.encrypted), .zero) }
        if let refusal = operation.validateInPieces(key: key) ?? (isTooLong(operation, for: key) ? .tooLong : nil) {
            return CacheWritten(.refused(refusal), .zero)
        }
        if sweep?.isListed(key) == true, operation == .delete, !knows(key), let answer = sweep?.remove(key) {
            return CacheWritten(answer, .zero)
        }
        let place = touch(key)
        if operation.needsCurrent { fetch(at: place) }
        if case .collection(let inner) = operation, !inner.isWrite {
            showCollection(at: place)
        } else {
            noteWrite(needsRoom: operation.storesValue)
        }
        if isUse { lines[place].isUsed = true }
        guard lines[place].forwarded == nil else { return forward(operation, place) }
        if operation.needsCurrent, !lines[place].draft.isChanged { lines[place].isSeen = true }
        if PlantedServiceBug.membersAreNoCondition.isPlanted, case .collection = operation {
            lines[place].isSeen = false
        }
        if saved != nil, saved?[place] == nil { saved?.updateValue(lines[place].draft, forKey: place) }
        // Each look at a draft in the array would copy it.
        var draft = exchange(&lines[place].draft, with: KeyDraft())
        defer { swap(&lines[place].draft, &draft) }
        let before = draft.changedBytes
        let answer: CacheAnswer
        if draft.current.collection?.isStub == true, case .collection(let inner) = operation,
            let told = consultations.settle(inner, of: key, in: &draft)
        {
            answer = told
            if events.isOn { noteEvents(of: inner, answered: told, at: place, leavesKey: draft.current.value != nil) }
        } else {
            let done = draft.carryOut(operation, valueBytes: valueBytes(key), today: today, wantsEvents: events.isOn)
            answer = done.answer
            if let causes = done.events { events.note(causes, of: key) }
        }
        bytes += draft.changedBytes - before
        touchedBytes += draft.current.value?.count ?? 0
        if case .collection(let found, let isChange) = answer, case .collection(let inner) = operation {
            if isChange { editCount += 1 }
            touchedBytes += inner.work(answering: found, on: draft.current.collection)
            if inner.returnsMembers { hasListedMembers = true }
        }
        return CacheWritten(answer, draft.current.version)
    }

    private mutating func noteWrite(needsRoom: @autoclosure () -> Bool) {
        hasBeenWritten = true
        // Only a script has a savepoint.
        if !exchange(&hasMemberWritten, with: true) || saved == nil, needsRoom() { beginsByAdding = true }
    }

    private mutating func forward(_ operation: CacheOperation, _ place: Int) -> CacheWritten {
        if let answer = lines[place].outcome?.answers.popFirst(), let version = lines[place].outcome?.version {
            return CacheWritten(answer, version)
        }
        let capacity = lines[place].forwarded?.capacity ?? 0
        lines[place].forwarded?.append(operation)
        forwardedBytes += operation.argumentBytes
        // Keys that are written in turns all outgrow their lists within one slice.
        touchedBytes += ((lines[place].forwarded?.capacity ?? 0) - capacity) * MemoryLayout<CacheOperation>.stride
        return CacheWritten(.done, .zero)
    }

    // MARK: Committing

    /// A pipeline's commands are no script, so none of them may finish in a full store because of another.
    mutating func forbidOverdraft() { beginsByAdding = true }

    /// As in Redis, a script that has begun by removing may finish in a full store, so that workers can drain it.
    var beginsByRemoving: Bool { hasBeenWritten && !beginsByAdding }

    var hasWrites: Bool { hasBeenWritten && lines.contains { !$0.operations.isEmpty } }

    /// Returns nil if nothing has to be committed. It is mutating only so that the overlay is not copied.
    mutating func steps(evenWithoutWrites: Bool) -> [TransactionStep]? {
        guard hasBeenWritten || evenWithoutWrites else { return nil }
        let all = steps
        return evenWithoutWrites || all.contains { !$0.operations.isEmpty } ? all : nil
    }

    var conditionsOnAllReads: [TransactionStep] {
        lines.compactMap { line in line.base.map { TransactionStep(line.key, if: $0.condition) } }
    }

    /// From now on the requests get the homes' answers for the forwarded keys.
    mutating func take(_ outcomes: [StepOutcome], of steps: [TransactionStep]) {
        hasOutcomes = true
        for (step, outcome) in zip(steps, outcomes) where !step.operations.isEmpty {
            lines[place(step.key)].outcome = (outcome.answers[...], outcome.version)
            if !zip(step.operations, outcome.answers).contains(where: { $0.mayHaveChanged(answering: $1) }) {
                unchanged.insert(step.key)
            }
        }
    }

    /// - Parameter given: The version that the leader gives to the changed keys, if the caller needs those.
    func summary(_ requests: [CacheRequest], _ results: [CacheResult], calls: Int, given: CacheVersion? = nil)
        -> CacheTransacted
    {
        var summary = CacheTransacted(
            requests: requests,
            results: results,
            unchanged: unchanged,
            lookups: lookups,
            calls: calls,
            messages: messages,
            hasWritten: hasBeenWritten
        )
        if !lines.isEmpty, lines[0].outcome?.version != nil { summary.versions.reserveCapacity(lines.count) }
        visitOwnPlaces { place in
            if let version = lines[place].outcome?.version { summary.versions[lines[place].key] = version }
            if let given, lines[place].draft.isChanged { summary.versions[lines[place].key] = given }
            guard lines[place].isShown else { return }
            let isWritten =
                source != nil
                ? lines[place].draft.isChanged
                : lines[place].outcome?.version != nil || hasBeenWritten && !lines[place].operations.isEmpty
            summary.shown.append(.init(key: lines[place].key, version: isWritten ? nil : lines[place].base?.version))
        }
        return summary
    }
}
