// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclineCacheCore
import SynclineLoopSupport
package import SynclinePorts
package import SynclinePrimitives
package import SynclineSecrets
package import SynclineTelemetry

/// Encrypts the values under the encrypted prefixes before anything else sees them, and decrypts them for the answers.
package final class EncryptingCachePort: CachePort {
    private let inner: any CachePort
    private let values: CountedCipher
    private let writer: EncryptingWriter
    private let loop: any EventLoop
    private let owner: (CacheKey) -> any EventLoop
    private let port: @Sendable (any EventLoop) -> EncryptingCachePort?
    private lazy var turns = LoopTurns(loop)

    /// - Parameters:
    ///   - decryptedBytes: The memory for values that this loop has decrypted lately.
    ///   - timeout: It applies to writes that name none.
    ///   - owner: All writes of a key go through this loop, so that the loops of a node do not race each other.
    ///   - port: It is called on another loop and returns that loop's port.
    package init(
        _ inner: any CachePort,
        _ cipher: ValueCipher,
        metrics: EncryptionMetrics,
        decryptedBytes: Int,
        timeout: Interval,
        loop: any EventLoop,
        owner: @escaping (CacheKey) -> any EventLoop,
        port: @escaping @Sendable (any EventLoop) -> EncryptingCachePort?
    ) {
        self.inner = inner
        values = CountedCipher(cipher: cipher, metrics: metrics, decrypted: DecryptedValues(bytes: decryptedBytes))
        writer = EncryptingWriter(inner, values, timeout: timeout, loop: loop)
        self.loop = loop
        self.owner = owner
        self.port = port
    }

    /// The length of the longest value that can be encrypted.
    package static var valueBytes: Int { CountedCipher.valueBytes }

    package var isBehindFile: Bool { values.cipher.isBehindFile }

    package func covers(_ key: CacheKey) -> Bool { values.covers(key) }

    /// Returns whether only a node that has decrypted the key's value can carry the operation out.
    package func needsValue(of key: CacheKey, for operation: CacheOperation) -> Bool {
        if case .informed = EncryptedChange(operation) { covers(key) } else { false }
    }

    // MARK: Values

    package func withHit(_ key: UnsafeRawBufferPointer, at now: Instant, isUse: Bool, _ body: (CacheHit) -> Void)
        -> Bool
    {
        guard values.cipher.prefixes.covers(CacheKey.name(of: key)) else {
            return inner.withHit(key, at: now, isUse: isUse, body)
        }
        // The line is copied, because other loops wait for its shard while it is lent.
        let key = CacheKey(Array(key))
        guard let read = inner.held(key, isUse: isUse), read.collection == nil else { return false }
        let exists = read.value != nil
        guard let value = exists ? try? values.open(read.value, key, isFinal: false) : [] else { return false }
        value.withUnsafeBytes {
            body(
                CacheHit(value: $0, exists: exists, version: read.version, state: read.state, remaining: read.remaining)
            )
        }
        return true
    }

    package func withCollectionHit(
        _ key: UnsafeRawBufferPointer,
        at now: Instant,
        isUse: Bool,
        _ body: (CacheHit) -> Void
    ) -> Bool {
        !values.cipher.prefixes.covers(CacheKey.name(of: key))
            && inner.withCollectionHit(key, at: now, isUse: isUse, body)
    }

    package func noteUses(of keys: @autoclosure () -> [CacheKey]) { inner.noteUses(of: keys()) }

    package func setHit(
        _ key: UnsafeRawBufferPointer,
        _ value: UnsafeRawBufferPointer,
        _ durability: CacheDurability?
    ) -> Bool {
        !values.cipher.prefixes.covers(CacheKey.name(of: key)) && inner.setHit(key, value, durability)
    }

    package func read(_ key: CacheKey, _ options: CacheReadOptions, completion: @escaping (CacheReadResult) -> Void) {
        guard covers(key) else { return inner.read(key, options, completion: completion) }
        inner.read(key, options) { result in
            guard case .found(var read) = result else { return completion(result) }
            do throws(CacheFailure) {
                read.value = try self.values.open(read.value, key)
                completion(.found(read))
            } catch {
                completion(.failed(error))
            }
        }
    }

    package func write(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheWriteResult) -> Void
    ) {
        guard covers(key) else { return inner.write(key, operation, options, completion: completion) }
        let isTooLong = operation.storedBytes > CountedCipher.valueBytes
        if let refusal = operation.validate(key: key)
            ?? (operation.addsMembers ? .encrypted : isTooLong ? .tooLong : nil)
        {
            return completion(.answered(.refused(refusal), version: .zero))
        }
        submit(key, EncryptedChange(operation), options, completion)
    }

    /// Answers `done` if the value had to be rewritten. The write is logged whatever the key's durability is, because
    /// the value that it replaces will not open once the old key is gone.
    package func reseal(_ key: CacheKey, completion: @escaping (CacheWriteResult) -> Void) {
        submit(key, .reseal, CacheWriteOptions(durability: .replicated)) { result in
            if case .answered(.done, _) = result { self.values.metrics.resealed.increment() }
            completion(result)
        }
    }

    private func submit(
        _ key: CacheKey,
        _ change: EncryptedChange,
        _ options: CacheWriteOptions,
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        let owner = owner(key)
        guard owner !== loop else { return writer.submit(key, change, options, completion) }
        let caller = NIOLoopBound(completion, eventLoop: loop)
        owner.execute { [port, loop] in
            guard let writer = port(owner)?.writer else { invariantFailure("a loop of the node has no sealed port") }
            writer.submit(key, change, options) { result in loop.execute { caller.value(result) } }
        }
    }

    // MARK: Several keys

    /// A step of an encrypted key must need no decrypted value. `TransactionPlan` sees to that.
    package func commit(
        _ commit: CacheTransaction,
        through hold: TransactionHold?,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheTransactionResult) -> Void
    ) {
        seal(commit, from: 0) { [inner] result in
            switch result {
            case .success(let commit): inner.commit(commit, through: hold, options, completion: completion)
            case .failure(let failure):
                if let hold { inner.release(hold) }
                completion(.failed(failure))
            }
        }
    }

    private func seal(
        _ commit: CacheTransaction,
        from first: Int,
        completion: @escaping (Result<CacheTransaction, CacheFailure>) -> Void
    ) {
        var (commit, slice) = (commit, Slice())
        do throws(CacheFailure) {
            for (place, step) in commit.steps.enumerated().dropFirst(first) where covers(step.key) {
                guard !slice.isFull else {
                    return turns.take { [commit] in self.seal(commit, from: place, completion: completion) }
                }
                guard step.condition.compared == nil else { throw Self.needsOpening }
                for (index, operation) in step.operations.enumerated() {
                    guard case .blind = EncryptedChange(operation) else { throw Self.needsOpening }
                    slice.count(bytes: operation.storedBytes)
                    commit.steps[place].operations[index] = try values.seal(operation, step.key)
                }
            }
        } catch {
            return completion(.failure(error))
        }
        completion(.success(commit))
    }

    private static let needsOpening = CacheFailure.badSeal(reason: "a home cannot look into a sealed value")

    package func consistentRead(
        _ keys: [CacheKey],
        timeout: Interval?,
        completion: @escaping (ConsistentReadResult) -> Void
    ) {
        inner.consistentRead(keys, timeout: timeout) { self.open(keys, $0, completion: completion) }
    }

    package func hold(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (ConsistentReadResult) -> Void) {
        inner.hold(keys, timeout: timeout) { self.open(keys, $0, completion: completion) }
    }

    package func lock(_ prefix: KeyPrefix, timeout: Interval, completion: @escaping (ConsistentReadResult) -> Void) {
        inner.lock(prefix, timeout: timeout, completion: completion)
    }

    package func close(
        _ prefix: TransactionHold,
        timeout: Interval,
        completion: @escaping (ConsistentReadResult) -> Void
    ) {
        inner.close(prefix, timeout: timeout, completion: completion)
    }

    package func peek(_ keys: [CacheKey], maxBytes: Int, timeout: Interval, completion: @escaping ([LineData?]) -> Void)
    {
        inner.peek(keys, maxBytes: maxBytes, timeout: timeout) { [values] found in
            completion(zip(keys, found).map { key, line in line.flatMap { values.opened($0, key) } })
        }
    }

    private func open(
        _ keys: [CacheKey],
        _ result: ConsistentReadResult,
        from first: Int = 0,
        completion: @escaping (ConsistentReadResult) -> Void
    ) {
        guard case .found(var data, let hold) = result else { return completion(result) }
        var slice = Slice()
        do {
            for place in first..<keys.count where covers(keys[place]) {
                guard !slice.isFull else {
                    return turns.take { [data] in
                        self.open(keys, .found(data, hold), from: place, completion: completion)
                    }
                }
                slice.count(bytes: data[place].value?.count ?? 0)
                data[place].value = try values.open(data[place].value, keys[place])
            }
        } catch {
            if let hold { inner.release(hold) }
            return completion(.failed(error))
        }
        completion(.found(data, hold))
    }

    // MARK: Batches

    package func submit(
        _ batch: any Batch,
        to shard: ShardID,
        timeout: Interval,
        completion: @escaping (BatchResult) -> Void
    ) {
        let encrypted = EncryptedBatch(batch, values)
        inner.submit(encrypted, to: shard, timeout: timeout) { completion(encrypted.decrypt($0)) }
    }

    /// Returns what runs the encrypted batches of other nodes.
    package func runner(around plain: @escaping BatchRunner) -> BatchRunner { EncryptedBatch.runner(plain, values) }

    // MARK: What carries no value

    package func release(_ hold: TransactionHold) { inner.release(hold) }

    package func renew(_ hold: TransactionHold, for time: Interval) { inner.renew(hold, for: time) }

    package func shardForBatch(of keys: @autoclosure () -> [CacheKey]) -> ShardID? { inner.shardForBatch(of: keys()) }

    package var maxTransactionKeys: Int { inner.maxTransactionKeys }

    package func isLogged(_ key: CacheKey) -> Bool { inner.isLogged(key) }

    package func suitsPeek(_ key: CacheKey) -> Bool { inner.suitsPeek(key) }

    package var sharesLines: Bool { inner.sharesLines }

    package var takesEvents: Bool { inner.takesEvents }

    package var today: UInt64 { inner.today }

    package var countedHits: Int { inner.countedHits }

    package func discount(hits: Int) { inner.discount(hits: hits) }

    package func stamp(ofHit key: UnsafeRawBufferPointer, at now: Instant) -> HitStamp? {
        inner.stamp(ofHit: key, at: now)
    }

    package func waitsForRedis(_ key: CacheKey) -> Bool { inner.waitsForRedis(key) }

    package var statistics: CacheStatistics { inner.statistics }

    package var lackOfCollections: CacheFailure? { inner.lackOfCollections }
    package var confirmingReplicas: Int { inner.confirmingReplicas }
    package func randomCursor() -> UInt64 { inner.randomCursor() }
    package func hitTime() -> Instant { inner.hitTime() }

    package func consult(_ question: Consultation, timeout: Interval, completion: @escaping (Finding?) -> Void) {
        inner.consult(question, timeout: timeout, completion: completion)
    }

    package func inspect(_ key: CacheKey, completion: @escaping (Result<LineReport, CacheFailure>) -> Void) {
        inner.inspect(key, completion: completion)
    }

    package func flush(everywhere: Bool, completion: @escaping (Result<Int, CacheFailure>) -> Void) {
        inner.flush(everywhere: everywhere, completion: completion)
    }

    package func evict(_ key: CacheKey, completion: @escaping (Result<Bool, CacheFailure>) -> Void) {
        inner.evict(key, completion: completion)
    }

    package func scan(
        cursor: UInt64,
        count: Int,
        in database: CacheDatabase,
        only type: KeyType?,
        completion: @escaping (Result<CachePage, CacheFailure>) -> Void
    ) {
        inner.scan(cursor: cursor, count: count, in: database, only: type, completion: completion)
    }

    package func count(in database: CacheDatabase, completion: @escaping (Result<KeyFigures, CacheFailure>) -> Void) {
        inner.count(in: database, completion: completion)
    }

    package func removeAll(in databases: DatabaseSet, completion: @escaping (CacheFailure?) -> Void) {
        inner.removeAll(in: databases, completion: completion)
    }

    package func putBack(_ popped: PoppedMembers) { inner.putBack(popped) }

    package func track(_ key: CacheKey, _ tracker: any CacheTracker) { inner.track(key, tracker) }

    package func track(prefixes: [[UInt8]], _ tracker: any CacheTracker, ready: @escaping () -> Void) {
        inner.track(prefixes: prefixes, tracker, ready: ready)
    }

    package func untrack(_ tracker: any CacheTracker) { inner.untrack(tracker) }
}
