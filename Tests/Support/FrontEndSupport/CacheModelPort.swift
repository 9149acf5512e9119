// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

@testable import SynclineCacheCore
@testable import SynclinePorts

/// A cache of one node in memory: what a front end meets when nothing goes wrong, and what a test makes go wrong.
final class CacheModelPort: CachePort {
    /// It is that of older nodes, so that a test can exceed it quickly.
    var maxTransactionKeys = EntrySize.largest.keys
    private(set) var renewals = 0
    var uses: [CacheKey] = []
    struct Entry {
        var value: [UInt8]
        var version: CacheVersion
        var expiresAt: UInt64
        var collection: CacheCollection?
    }

    /// A call whose completion waits. What it does was done when it was submitted.
    struct Held {
        var text: String
        var finish: () -> Void
    }

    struct Tracking {
        weak var tracker: (any CacheTracker)?
        var prefix: [UInt8]?
        var key: CacheKey?
    }

    /// Milliseconds, for expiry.
    var clock: () -> UInt64
    /// Whether keys that are there, or known to be absent, are hits.
    var hasHits = false
    /// The keys that have become hits by being read, or nil if none do.
    var lines: Set<CacheKey>?
    /// Whether this node owns every line in a mode that is not logged.
    var isOwner = false
    var throughKeys: Set<CacheKey> = []
    /// What peeks find in place of the truth, with nil for a key that they cannot read.
    var peeked: [CacheKey: LineData?] = [:]
    var holds = false
    var failure: CacheFailure?
    var snapshotRefusal: TransactionRefusal?
    /// Of writes of single keys.
    var failures: [CacheKey: CacheFailure] = [:]
    var refusals: [CacheKey: CacheRefusal] = [:]
    var refusal: CacheRefusal?
    var held: [Held] = []
    /// Calls in their order, such as `read a`.
    var calls: [String] = []
    var hits = 0
    var figures = CacheStatistics()
    var report = LineReport(shard: ShardID(3), home: "node-1", epoch: 7, nodes: [])
    /// Where the next page begins, if not where this one ended.
    var next: UInt64?
    private(set) var entries: [CacheKey: Entry] = [:] {
        didSet { sorted = nil }
    }
    /// For walks over many keys.
    private var sorted: [CacheKey]?
    private(set) var options: [CacheWriteOptions] = []
    private(set) var trackings: [Tracking] = []
    private var index: UInt64 = 0
    /// An absent key has the version of its removal.
    private var removals: [CacheKey: CacheVersion] = [:]
    var commitRefusal: TransactionRefusal?
    var commitFailure: CacheFailure?
    var holdFailure: CacheFailure?
    var arePopsLate = false
    /// Other clients do this just before each commit.
    var beforeCommit: () -> Void = {}
    /// Returns what the sender of a batch is told, in its order. Without it there are no batches.
    var leader: ((any Batch) -> [BatchResult])?
    private(set) var commits: [CacheTransaction] = []
    private(set) var lockedPrefixes: [KeyPrefix] = []
    private(set) var openHolds: Set<TransactionHold> = []

    init(clock: @escaping () -> UInt64 = { 1_000_000 }) { self.clock = clock }

    private func current(_ key: CacheKey) -> Entry? {
        guard let entry = entries[key] else { return nil }
        return Expiry.hasCome(entry.expiresAt, at: clock()) ? nil : entry
    }

    private func deliver(_ text: String, _ finish: @escaping () -> Void) {
        calls.append(text)
        if holds { held.append(Held(text: text, finish: finish)) } else { finish() }
    }

    /// Completes the held call that was submitted as number `position` of those still held.
    func complete(_ position: Int = 0) { held.remove(at: position).finish() }

    func completeAll() { while !held.isEmpty { complete() } }

    // MARK: Hits

    var takesEvents = false
    var wantsEvents: Bool { false }

    var today: UInt64 { clock() }

    func hitTime() -> Instant { .zero }

    /// Other clients do this just before each second look.
    var beforeStamp: () -> Void = {}
    var sharesLines: Bool { true }

    private func isHit(_ key: UnsafeRawBufferPointer) -> Bool {
        hasHits || lines?.contains(CacheKey([UInt8](key))) == true
    }

    var countedHits: Int { hits }

    func discount(hits count: Int) { hits -= count }

    func stamp(ofHit key: UnsafeRawBufferPointer, at now: Instant) -> HitStamp? {
        beforeStamp()
        let entry = current(CacheKey([UInt8](key)))
        return isHit(key) ? HitStamp(version: entry?.version ?? .zero, exists: entry != nil) : nil
    }

    func withHit(_ key: UnsafeRawBufferPointer, at now: Instant, isUse: Bool, _ body: (CacheHit) -> Void) -> Bool {
        guard isHit(key) else { return false }
        hits += 1
        guard let entry = current(CacheKey([UInt8](key))) else {
            let none = UnsafeRawBufferPointer(start: nil, count: 0)
            body(CacheHit(value: none, exists: false, version: .zero, state: .shared, remaining: nil))
            return true
        }
        entry.value.withUnsafeBytes {
            body(CacheHit(value: $0, exists: true, version: entry.version, state: .shared, remaining: nil))
        }
        return true
    }

    func withCollectionHit(_ key: UnsafeRawBufferPointer, at now: Instant, isUse: Bool, _ body: (CacheHit) -> Void)
        -> Bool
    { false }

    var lackOfCollections: CacheFailure?

    func consult(_ question: Consultation, timeout: Interval, completion: @escaping (Finding?) -> Void) {
        completion(nil)
    }

    func setHit(
        _ key: UnsafeRawBufferPointer,
        _ value: UnsafeRawBufferPointer,
        _ durability: CacheDurability?
    ) -> Bool {
        guard isOwner else { return false }
        hits += 1
        store(CacheKey([UInt8](key)), [UInt8](value), expiresAt: 0)
        return true
    }

    // MARK: Reads and writes

    func read(_ key: CacheKey, _ options: CacheReadOptions, completion: @escaping (CacheReadResult) -> Void) {
        let read = CacheRead(data(key), .shared)
        let failure = failure
        guard lines?.contains(key) != true else { return completion(.found(read)) }
        deliver("read \(key)") { [self] in
            lines?.insert(key)
            completion(failure.map { .failed($0) } ?? .found(read))
        }
    }

    func write(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheWriteResult) -> Void
    ) {
        self.options.append(options)
        if let failure = failure ?? failures[key] {
            return deliver("write \(key)") { completion(.failed(failure)) }
        }
        if let refusal = refusal ?? refusals[key] {
            return deliver("write \(key)") { completion(.answered(.refused(refusal), version: .zero)) }
        }
        let answer = carryOut(operation, key)
        let version = entries[key]?.version ?? CacheVersion(index: index)
        deliver("write \(key)") { completion(.answered(answer, version: version)) }
    }

    private func data(_ key: CacheKey) -> LineData {
        guard let found = current(key) else { return LineData(value: nil, version: removals[key] ?? .zero) }
        let remaining = found.expiresAt == 0 ? nil : Expiry.left(until: found.expiresAt, at: clock())
        return LineData(value: found.value, version: found.version, remaining: remaining, collection: found.collection)
    }

    private func standing(_ key: CacheKey) -> CacheCurrent {
        guard let found = current(key) else { return CacheCurrent(value: nil, version: .zero) }
        return CacheCurrent(
            value: found.value,
            version: found.version,
            expiresAt: found.expiresAt,
            collection: found.collection
        )
    }

    private func evaluate(_ operation: CacheOperation, _ key: CacheKey) -> CacheChange {
        operation.evaluate(standing(key), now: clock())
    }

    private func carryOut(_ operation: CacheOperation, _ key: CacheKey) -> CacheAnswer {
        let change = evaluate(operation, key)
        switch change.effect {
        case .none: break
        case .store(let value, let expiresAt): store(key, value, expiresAt: expiresAt)
        case .remove: remove(key)
        case .edit(let edit):
            var changed = standing(key)
            changed.apply(edit)
            if changed.collection == nil { remove(key) } else { store(key, [], expiresAt: changed.expiresAt) }
            entries[key]?.collection = changed.collection
        }
        return change.answer
    }

    func putBack(_ popped: PoppedMembers) { for write in popped.restorations { _ = carryOut(write, popped.key) } }

    // MARK: Several keys

    func commit(
        _ commit: CacheTransaction,
        through hold: TransactionHold?,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheTransactionResult) -> Void
    ) {
        beforeCommit()
        commits.append(commit)
        if let hold { openHolds.remove(hold) }
        let result = carryOut(commit)
        if commit.hasPops, arePopsLate { deliver("timeout") { completion(.failed(.unknown(reason: "it is late"))) } }
        deliver(Self.text("commit", commit.steps.map(\.key))) { completion(result) }
    }

    private func carryOut(_ commit: CacheTransaction) -> CacheTransactionResult {
        if let refusal = commit.validate() ?? commitRefusal { return .refused(refusal) }
        if let failure = failure ?? commitFailure { return .failed(failure) }
        for step in commit.steps where evaluate(.put("", if: step.condition), step.key).answer != .done {
            return .conflict(step.key)
        }
        return .committed(
            commit.steps.map { step in
                StepOutcome(step.operations.map { carryOut($0, step.key) }, data(step.key).version)
            }
        )
    }

    func noteUses(of keys: @autoclosure () -> [CacheKey]) { uses += keys() }

    func consistentRead(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (ConsistentReadResult) -> Void) {
        let result: ConsistentReadResult =
            failure.map { .failed($0) } ?? snapshotRefusal.map { .refused($0) } ?? .found(keys.map(data), nil)
        deliver(Self.text("snapshot", keys)) { completion(result) }
    }

    /// It keeps nobody out, as if every hold were lost.
    func hold(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (ConsistentReadResult) -> Void) {
        if let holdFailure { return deliver("hold") { completion(.failed(holdFailure)) } }
        let hold = TransactionHold(number: UInt64(calls.count))
        openHolds.insert(hold)
        let values = keys.map(data)
        deliver(Self.text("hold", keys)) { completion(.found(values, hold)) }
    }

    func lock(_ prefix: KeyPrefix, timeout: Interval, completion: @escaping (ConsistentReadResult) -> Void) {
        lockedPrefixes.append(prefix)
        let hold = TransactionHold(number: .max - UInt64(lockedPrefixes.count))
        openHolds.insert(hold)
        completion(.found([], hold))
    }

    func close(_ prefix: TransactionHold, timeout: Interval, completion: @escaping (ConsistentReadResult) -> Void) {
        completion(.found([], prefix))
    }

    func release(_ hold: TransactionHold) { openHolds.remove(hold) }

    func renew(_ hold: TransactionHold, for time: Interval) { renewals += 1 }

    func isLogged(_ key: CacheKey) -> Bool { !isOwner }

    func shardForBatch(of keys: @autoclosure () -> [CacheKey]) -> ShardID? { leader == nil ? nil : ShardID(0) }

    func submit(_ batch: any Batch, to _: ShardID, timeout _: Interval, completion: @escaping (BatchResult) -> Void) {
        for ending in leader?(batch) ?? [] { deliver("batch") { completion(ending) } }
    }

    func suitsPeek(_ key: CacheKey) -> Bool { !isOwner }

    func peek(_ keys: [CacheKey], maxBytes: Int, timeout: Interval, completion: @escaping ([LineData?]) -> Void) {
        let found = keys.map { key in peeked[key] ?? (data(key).value?.count ?? 0 <= maxBytes ? data(key) : nil) }
        deliver(Self.text("peek", keys)) { completion(found) }
    }

    func waitsForRedis(_ key: CacheKey) -> Bool { throughKeys.contains(key) }

    private static func text(_ call: String, _ keys: [CacheKey]) -> String {
        ([call] + keys.prefix(8).map(\.description)).joined(separator: " ")
    }

    // MARK: Other clients

    /// As another client would.
    func store(_ key: CacheKey, _ value: [UInt8], expiresAt: UInt64 = 0) {
        index += 1
        entries[key] = Entry(value: value, version: CacheVersion(index: index), expiresAt: expiresAt)
        changed(key)
    }

    func remove(_ key: CacheKey) {
        index += 1
        entries[key] = nil
        removals[key] = CacheVersion(index: index)
        changed(key)
    }

    // MARK: The node

    func inspect(_ key: CacheKey, completion: @escaping (Result<LineReport, CacheFailure>) -> Void) {
        let report = report
        deliver("inspect \(key)") { completion(.success(report)) }
    }

    var statistics: CacheStatistics { figures }

    func flush(everywhere: Bool, completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        let failure = failure
        deliver("flush \(everywhere)") { completion(failure.map { .failure($0) } ?? .success(everywhere ? 9 : 4)) }
    }

    func evict(_ key: CacheKey, completion: @escaping (Result<Bool, CacheFailure>) -> Void) {
        let isHeld = current(key) != nil
        let failure = failure
        deliver("evict \(key)") { completion(failure.map { .failure($0) } ?? .success(isHeld)) }
    }

    /// The cursor is a place in the order of the keys.
    var confirmingReplicas: Int { 1 }
    /// The answers to subscriptions that the test holds back, or nil if they come at once.
    var subscribing: [() -> Void]?

    func randomCursor() -> UInt64 { UInt64(entries.count / 2) }

    func scan(
        cursor: UInt64,
        count: Int,
        in database: CacheDatabase,
        only type: KeyType?,
        completion: @escaping (Result<CachePage, CacheFailure>) -> Void
    ) {
        guard type ?? .string == .string else { return completion(.success(CachePage(keys: [], next: 0))) }
        let all = sorted ?? entries.keys.sorted()
        sorted = all
        let start = min(Int(clamping: cursor), all.count)
        let end = min(start + count, all.count)
        let keys = all[start..<end].filter { $0.database == database && current($0) != nil }
        let page = CachePage(keys: keys, next: next ?? (end == all.count ? 0 : UInt64(end)))
        let failure = failure
        deliver("scan \(cursor) \(count)") { completion(failure.map { .failure($0) } ?? .success(page)) }
    }

    func count(in database: CacheDatabase, completion: @escaping (Result<KeyFigures, CacheFailure>) -> Void) {
        let count = entries.keys.count { $0.database == database && current($0) != nil }
        let failure = failure
        deliver("count") { completion(failure.map { .failure($0) } ?? .success(KeyFigures(count: UInt64(count)))) }
    }

    func removeAll(in databases: DatabaseSet, completion: @escaping (CacheFailure?) -> Void) {
        let failure = failure
        if failure == nil {
            entries = entries.filter { !databases.has($0.key.database) }
            tellAll()
        }
        deliver("removeAll") { completion(failure) }
    }

    // MARK: Trackers

    func track(_ key: CacheKey, _ tracker: any CacheTracker) {
        guard !trackings.contains(where: { $0.key == key && $0.tracker === tracker }) else { return }
        trackings.append(Tracking(tracker: tracker, key: key))
    }

    func track(prefixes: [[UInt8]], _ tracker: any CacheTracker, ready: @escaping () -> Void) {
        trackings += prefixes.map { Tracking(tracker: tracker, prefix: $0) }
        if subscribing == nil { ready() } else { subscribing?.append(ready) }
    }

    func untrack(_ tracker: any CacheTracker) { trackings.removeAll { $0.tracker === tracker } }

    private func changed(_ key: CacheKey) {
        let told = trackings.filter { $0.key == key || $0.prefix.map { key.name.starts(with: $0) } == true }
        trackings.removeAll { $0.key == key }
        for tracking in told { tracking.tracker?.invalidate(key) }
    }

    /// As when the node lost its lease.
    func tellAll() {
        var told: [any CacheTracker] = []
        for tracker in trackings.compactMap(\.tracker) where !told.contains(where: { $0 === tracker }) {
            told.append(tracker)
        }
        trackings.removeAll { $0.key != nil }
        for tracker in told { tracker.invalidateAll() }
    }
}

extension CacheModelPort: LeaderKeys {
    var version: CacheVersion { CacheVersion(index: index + 1) }

    func value(of key: CacheKey) -> LineData? { data(key) }

    func count(in database: CacheDatabase) -> KeyFigures? {
        keys(in: database).map { KeyFigures(count: UInt64($0.count)) }
    }

    func keys(in database: CacheDatabase) -> [CacheKey]? {
        entries.keys.filter { $0.database == database && current($0) != nil }.sorted()
    }

    func page(from cursor: UInt64, count: Int, in database: CacheDatabase, only type: KeyType?) -> CachePage? {
        keys(in: database).map { CachePage(keys: $0, next: 0) }
    }
}
