// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineEncryption
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives

/// Carries out requests of one event loop on its cache port: several keys become several calls, a pattern becomes a
/// walk over all keys.
package final class CacheService {
    /// The most keys that `KEYS` returns, and the most bytes of them.
    static let listedKeys = 100_000
    static let listedBytes = 16 << 20
    /// The most bytes of values that one request for several keys returns.
    package static let readBytes = TransactionLimits.bytes
    /// Reads of one request that are in flight together, so that large values do not all arrive at once.
    package static let readWindow = 64

    let port: any CachePort
    let encryption: EncryptingCachePort?
    let router: TransactionRouter?
    let timeout: Interval
    let loop: any EventLoop
    let budget: RequestBudget
    var lookups = KeyLookups()
    private(set) lazy var turns = budget.turns(on: loop)

    init(_ cache: CachePorts, timeout: Interval, loop: any EventLoop, budget: RequestBudget) {
        (self.port, self.timeout, self.loop, self.budget) = (cache.port, timeout, loop, budget)
        encryption = cache.encryption
        router = cache.router
    }

    /// `completion` is called exactly once, possibly before this returns. Lists have only the keys that are shown.
    ///
    /// - Parameter part: What the caller wants of the values that are read. The result may have more than that.
    /// - Parameter isUse: Whether the keys that are read are kept from eviction.
    /// - Parameter isLookup: Whether a client has asked for the read, which a pop's own look is not.
    func perform(
        _ request: CacheRequest,
        showing isShown: @escaping (CacheKey) -> Bool = { _ in true },
        scripts host: ScriptHost? = nil,
        part: ReadPart? = nil,
        isUse: Bool = true,
        isLookup: Bool = true,
        completion: @escaping (CacheResult) -> Void
    ) {
        switch request {
        case .read(let key): read(key, part, isUse: isUse, isLookup: isLookup, completion)
        case .write(let key, let operation, let options): write(key, operation, options) { completion(CacheResult($0)) }
        case .readMany(let keys):
            consistentRead(keys, part == nil) { [self] result in
                if case .reads(let reads) = result {
                    if isUse { port.noteUses(of: zip(keys, reads).filter { $1.value != nil }.map(\.0)) }
                    for read in reads where isLookup { lookups.count(isFound: read.value != nil) }
                }
                completion(result)
            }
        case .watch(let keys): ReadBatch(self, keys, completion).begin()
        case .setAll(let writes, onlyIfNew: false), .writeMany(let writes): perform(request, of: writes, completion)
        case .setAll, .move, .merge, .script:
            run(RequestTransaction(requests: [request]), host, isUse: isUse, completion)
        case .transaction(let transaction): run(transaction, host, isUse: isUse, completion)
        case .scan(let scan): page(scan, isShown, completion)
        case .collections(let asked): perform(asked, by: host, isUse: isUse, completion: completion)
        case .publish(let message):
            guard let hub = host?.channels else { return completion(.failed(.unanswered)) }
            hub.publish(message, on: loop, completion: completion)
        case .subscriptions(let question):
            guard let host, let hub = host.channels else { return completion(.failed(.unanswered)) }
            hub.ask(question, for: host.accessContext.login, on: loop, completion: completion)
        case .keys(let pattern, let database): KeyWalk(self, database, KeyFilter(pattern, isShown), completion).next(0)
        case .randomKey(let database): anyKey(CacheScan(cursor: port.randomCursor(), in: database), isShown, completion)
        case .count(let database): port.count(in: database) { completion(Self.result($0) { .figures($0) }) }
        case .removeAll: perform(.clear(.all), completion: completion)
        case .clear(let databases):
            port.removeAll(in: databases) { completion($0.map { .failed(Problem($0)) } ?? .removedAll) }
        case .replicate:
            let count = UInt64(port.confirmingReplicas)
            port.flush(everywhere: false) { completion(Self.result($0) { _ in .count(count) }) }
        case .inspect(let key): port.inspect(key) { completion(Self.result($0) { .line($0) }) }
        case .statistics: completion(.statistics(port.statistics))
        case .flush(let everywhere): port.flush(everywhere: everywhere) { completion(Self.result($0) { .flushed($0) }) }
        case .evict(let key): port.evict(key) { completion(Self.result($0) { .evicted($0) }) }
        case .reseal(let cursor, let count):
            guard let encryption else {
                return completion(.failed(Problem(.invalid, "this node seals no values; set cache-sealed first")))
            }
            ResealWalk(encryption, completion).begin(cursor: cursor, count: count)
        }
    }

    private func read(
        _ key: CacheKey,
        _ part: ReadPart?,
        isUse: Bool,
        isLookup: Bool,
        _ completion: @escaping (CacheResult) -> Void
    ) {
        if let part, let (result, exists) = port.held(part, of: key) {
            return completion(admit(result, of: key, part, exists: exists, isUse: isUse, isLookup: isLookup))
        }
        port.read(key, CacheReadOptions(timeout: timeout)) { [self] result in
            switch result {
            case .found(let read):
                let found = part?.extract(from: .read(read)) ?? .read(read)
                completion(admit(found, of: key, part, exists: read.value != nil, isUse: isUse, isLookup: isLookup))
            case .failed(let failure): completion(.failed(Problem(failure)))
            }
        }
    }

    /// Counts a read, unless the node has no room for its result.
    @inline(__always) private func admit(
        _ result: CacheResult,
        of key: CacheKey,
        _ part: ReadPart?,
        exists: Bool,
        isUse: Bool,
        isLookup: Bool
    ) -> CacheResult {
        if part?.needsRoom ?? true, case let bytes = result.weight, !budget.hasRoom(for: bytes) {
            return .failed(Problem(budget.shortfall(of: bytes)))
        }
        if isUse, exists { port.noteUses(of: [key]) }
        if isLookup { lookups.count(isFound: exists) }
        return result
    }

    /// Ends a request in a turn of its own if it has so many keys or commands that its answer takes a while.
    func finish(_ count: Int, _ end: @escaping () -> Void) {
        if count > LoopTurns.items { turns.take(end) } else { end() }
    }

    func write(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        var options = options
        options.timeout = options.timeout ?? timeout
        guard !operation.needsPieces else { return writeInPieces(key, operation, options, completion) }
        port.write(key, operation, options, completion: completion)
    }

    @inline(never) private func writeInPieces(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        let refuse = { completion(.answered(.refused($0), version: .zero)) }
        if encryption?.covers(key) == true, operation.addsMembers { return refuse(.encrypted) }
        if let refusal = operation.validateInPieces(key: key) { return refuse(refusal) }
        port.commit(CacheTransaction([TransactionStep(key, [operation])]), through: nil, options) {
            completion(CacheWriteResult(ofOnlyStep: $0))
        }
    }

    func run(
        _ transaction: RequestTransaction,
        _ host: ScriptHost?,
        isUse: Bool = false,
        _ completion: @escaping (CacheResult) -> Void
    ) {
        TransactionRun(transaction, self, host: host, isUse: isUse, completion: completion).begin()
    }

    /// MGET, MSET and DEL go key by key where no transaction can take them, because they did so before there were
    /// transactions.
    private func consistentRead(_ keys: [CacheKey], _ keepsValues: Bool, _ completion: @escaping (CacheResult) -> Void)
    {
        let oneByOne = { ReadBatch(self, keys, keepsValues: keepsValues, completion).begin() }
        guard (2...port.maxTransactionKeys).contains(keys.count) else { return oneByOne() }
        guard keys.count <= EntrySize.largest.keys else {
            // A transaction of so many keys goes through the log, and takes them from the nodes that own them.
            let transact = { [self] in
                run(RequestTransaction(requests: [.readMany(keys)]), nil) { result in
                    switch result {
                    case .transacted(let done):
                        let fits = result.weight <= Self.readBytes || !keepsValues
                        completion(fits ? done.results[0] : .failed(.tooManyReadBytes))
                    case .failed(let problem) where problem.kind == .tooLarge: oneByOne()
                    default: completion(result)
                    }
                }
            }
            return ReadBatch(self, keys, keepsValues: keepsValues, ifChanged: transact, completion).begin()
        }
        port.consistentRead(keys, timeout: timeout) { result in
            switch result {
            case .refused: oneByOne()
            case .failed(let failure): completion(.failed(Problem(failure)))
            case .found(let data, _):
                let reads = CacheResult.reads(
                    data.map { CacheRead($0, .invalid) }
                )
                completion(reads.weight <= Self.readBytes ? reads : .failed(.tooManyReadBytes))
            }
        }
    }

    private func perform(_ request: CacheRequest, of writes: [KeyWrite], _ completion: @escaping (CacheResult) -> Void)
    {
        var keys = KeyIndex()
        let limit = port.maxTransactionKeys
        if writes.count > limit, writes.contains(where: { keys.insert($0.key) == limit }) {
            return CacheWriteBatch(writes, self, completion).begin()
        }
        run(RequestTransaction(requests: [request]), nil) { [self] result in
            guard case .failed(let problem) = result, problem.kind == .tooLarge else { return completion(result) }
            CacheWriteBatch(writes, self, completion).begin()
        }
    }

    private func page(
        _ scan: CacheScan,
        _ isShown: @escaping (CacheKey) -> Bool,
        _ completion: @escaping (CacheResult) -> Void
    ) {
        port.scan(cursor: scan.cursor, count: scan.count, in: scan.database, only: scan.type) { result in
            guard case .success(let page) = result else { return completion(Self.result(result) { .page($0) }) }
            KeyFilter(scan.pattern, isShown).apply(to: scan.isNothing ? [] : page.keys[...], self) {
                completion(.page(CachePage(keys: $0, next: page.next)))
            }
        }
    }

    /// Answers with one key of the first page that has any. It begins again once when the pass ends.
    private func anyKey(
        _ scan: CacheScan,
        wraps: Bool = true,
        _ isShown: @escaping (CacheKey) -> Bool,
        _ completion: @escaping (CacheResult) -> Void
    ) {
        page(scan, isShown) { [self] result in
            guard case .page(let page) = result else { return completion(result) }
            guard page.keys.isEmpty, page.next != 0 || wraps else {
                return completion(.keys(page.keys.randomElement().map { [$0] } ?? []))
            }
            var next = scan
            (next.cursor, next.count) = (page.next, min(2 * scan.count, LoopTurns.items))
            turns.take { [next] in self.anyKey(next, wraps: wraps && page.next != 0, isShown, completion) }
        }
    }

    private static func result<Value>(
        _ result: Result<Value, CacheFailure>,
        _ body: (Value) -> CacheResult
    ) -> CacheResult {
        switch result {
        case .success(let value): body(value)
        case .failure(let failure): .failed(Problem(failure))
        }
    }
}

extension CachePort {
    /// Returns nil unless the node has a line of the key, and that is no collection.
    fileprivate func held(_ part: ReadPart, of key: CacheKey) -> (result: CacheResult, exists: Bool)? {
        var found: (CacheResult, Bool)?
        _ = key.bytes.withUnsafeBytes { name in
            withHit(name, at: hitTime(), isUse: false) { found = (part.extract(from: $0), $0.exists) }
        }
        return found
    }
}

extension Problem {
    package static let tooManyReadBytes = Problem(
        .tooLarge,
        "the values are more than \(CacheService.readBytes) bytes together; ask for fewer keys"
    )
}
