// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// Checks and counts the front ends' transactions, and gives those that the lines cannot answer to `LoopTransactions`.
extension LoopCache {
    func commit(
        _ commit: CacheTransaction,
        through hold: TransactionHold?,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheTransactionResult) -> Void
    ) {
        var refusal = refusal(of: commit.steps.map(\.key))
        if let lack = lackOfCollections,
            commit.steps.contains(where: { $0.operations.contains(where: \.isOfCollection) })
        {
            refusal = refusal ?? lack
        }
        if let refusal {
            if let hold { release(hold) }
            return completion(.failed(refusal))
        }
        let durability = commit.steps.first.map { step in
            step.operations.contains { $0.isOfCollection }
                ? .replicated : cache.durability(options.durability, of: step.key)
        }
        guard !commit.hasPops else { return commitPops(commit, through: hold, options, completion: completion) }
        let deadline = deadline(after: options.timeout)
        let writes = commit.steps.count(where: \.isWrite)
        counts.writes += UInt64(writes)
        var task = commit
        task.hasEvents = takesEvents
        task.lacksLines = writes == 0 && lacksManyLines(of: commit.steps)
        transactions.begin(.commit(task, durability ?? .replicated, through: hold), deadline) { result in
            self.discardLater(commit)
            switch result {
            case .committed(let outcomes): self.awaitStore(commit, outcomes, options, deadline, completion)
            case .conflict(let key): completion(.conflict(key))
            case .refused(let refusal): completion(.refused(refusal))
            case .failed(let failure): completion(.failed(CacheFailure(failure)))
            case .read, .held: invariantFailure("a commit was answered as a read")
            }
        }
    }

    /// A collect would fetch a line for each, window after window, where shared holds take two round trips.
    private func lacksManyLines(of steps: [TransactionStep]) -> Bool {
        let (window, now) = (loop.context.configuration.cache.transactions.window, hitTime())
        return steps.count > window
            && steps.count { $0.key.bytes.withUnsafeBytes { stamp(ofHit: $0, at: now) } == nil } > window
    }

    /// To free a million operations at once would take most of an election's timeout.
    private func discardLater(_ commit: CacheTransaction) {
        for place in commit.steps.indices where commit.steps[place].operations.count > LoopTurns.items {
            loop.context.budget.turns(on: loop.loop).discard(commit.steps[place].operations)
        }
    }

    func consistentRead(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (ConsistentReadResult) -> Void) {
        if let refusal = refusal(of: keys) { return completion(.failed(refusal)) }
        if let values = consistentReadOfLines(keys) { return completion(.found(values, nil)) }
        countReads(keys)
        transactions.begin(.consistentRead(keys), deadline(after: timeout)) { completion(ConsistentReadResult($0)) }
    }

    func hold(_ keys: [CacheKey], timeout: Interval?, completion: @escaping (ConsistentReadResult) -> Void) {
        if let refusal = refusal(of: keys) { return completion(.failed(refusal)) }
        countReads(keys)
        transactions.begin(.hold(keys), deadline(after: timeout)) { completion(.init($0)) }
    }

    func lock(_ prefix: KeyPrefix, timeout: Interval, completion: @escaping (ConsistentReadResult) -> Void) {
        guard loop.isUpgraded else { return completion(.found([], nil)) }
        transactions.begin(.lockPrefix(prefix), deadline(after: timeout)) { completion(.init($0)) }
    }

    func close(_ prefix: TransactionHold, timeout: Interval, completion: @escaping (ConsistentReadResult) -> Void) {
        transactions.begin(.closePrefix(prefix), deadline(after: timeout)) { completion(.init($0)) }
    }

    func release(_ hold: TransactionHold) { transactions.release(hold) }

    func renew(_ hold: TransactionHold, for time: Interval) { transactions.renew(hold, for: time) }

    var takesEvents: Bool { loop.isUpgraded && loop.backingStore == nil }

    var maxTransactionKeys: Int { transactions.coordinator.configuration.maxKeys }

    func isLogged(_ key: CacheKey) -> Bool { cache.durability(nil, of: key).isLogged }

    func waitsForRedis(_ key: CacheKey) -> Bool {
        loop.backingStore != nil && cache.durability(nil, of: key) == .through
    }

    /// The bytes of values that are copied without the coordinator, which reads in slices.
    private static let lookedBytes = 2 << 20

    /// Does the double collect at once if all keys are lines of this node, which spares the coordinator most consistent
    /// reads.
    private func consistentReadOfLines(_ keys: [CacheKey]) -> [LineData]? {
        var values: [LineData] = []
        values.reserveCapacity(keys.count)
        var bytes = 0
        for key in keys {
            guard bytes <= Self.lookedBytes, let (data, _) = line(of: key) else { return nil }
            bytes += data.bytes
            guard loop.context.budget.hasRoom(for: bytes) else { return nil }
            values.append(data)
        }
        // The moment is that of the last key's look, so that key needs no second one.
        let now = hitTime()
        for (key, data) in zip(keys, values.dropLast()) where sharesLines {
            let found = key.bytes.withUnsafeBytes { stamp(ofHit: $0, at: now) }
            guard found == HitStamp(version: data.version, exists: data.value != nil) else { return nil }
        }
        counts.hits += UInt64(keys.count)
        return values
    }

    /// Reads a line without counting a hit, because a key counts once however often it is collected.
    func line(of key: CacheKey) -> (LineData, LineState)? {
        guard let read = held(key) else { return nil }
        counts.hits -= 1
        return (read.data, read.state)
    }

    private func countReads(_ keys: [CacheKey]) {
        let now = hitTime()
        for key in keys where !key.bytes.withUnsafeBytes({ withHit($0, at: now, isUse: false) { _ in } }) {
            if key.bytes.withUnsafeBytes({ stamp(ofHit: $0, at: now) }) == nil {
                counts.misses += 1
            } else {
                counts.hits += 1
            }
        }
    }

    private func deadline(after timeout: Interval?) -> Instant {
        clock.now() + (timeout ?? loop.router.configuration.requestTimeout)
    }

    /// A transaction is answered once Redis has each of its keys of mode `through`.
    private func awaitStore(
        _ commit: CacheTransaction,
        _ outcomes: [StepOutcome],
        _ options: CacheWriteOptions,
        _ deadline: Instant,
        _ completion: @escaping (CacheTransactionResult) -> Void
    ) {
        guard loop.backingStore != nil else { return completion(.committed(outcomes)) }
        let awaited = zip(commit.steps, outcomes).filter { step, outcome in
            step.isWrite && outcome.answers.contains(where: \.isCarriedOut)
                && cache.durability(options.durability, of: step.key) == .through
        }
        var (left, result) = (awaited.count, CacheTransactionResult.committed(outcomes))
        guard left > 0 else { return completion(result) }
        for (step, outcome) in awaited {
            let shard = layout.shard(of: step.key.hash)
            awaitStore(step.key, shard, .done, outcome.version, deadline) { stored in
                if case .failed(let failure) = stored { result = .failed(failure) }
                left -= 1
                if left == 0 { completion(result) }
            }
        }
    }
}

extension ConsistentReadResult {
    fileprivate init(_ result: TransactionResult) {
        switch result {
        case .read(let values): self = .found(values, nil)
        case .held(let hold, let values): self = .found(values, hold)
        case .refused(let refusal): self = .refused(refusal)
        case .failed(let failure): self = .failed(CacheFailure(failure))
        case .committed, .conflict: invariantFailure("a read was answered as a commit")
        }
    }
}
