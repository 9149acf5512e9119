// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import SynclineAccessCore
import SynclineCacheCore
import SynclineCollectionCore
import SynclineEncryption
import SynclineLoopSupport
package import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore

/// The bounds of what a leader runs in one go. A transaction that exceeds one of them runs on held keys.
package enum BatchLimits {
    package static let requests: Int = 4_096
    /// The bytes of the requests, and those of the results, which the log may have to carry.
    package static let bytes: Int = 1 << 20
    /// What a key is taken to cost beyond its name.
    static let keyBytes: Int = 32
    /// The steps that take about 10 ms, for which the leader's loop does nothing else.
    static let steps: Int = 250_000
    /// The most comparisons of bytes that the pattern of one listing could need. Usual patterns need a small part.
    static let comparisons: Int = 16 << 20
}

/// A transaction as a batch for the leader of its keys, where it runs on the newest values and meets no conflict.
///
/// A run changes nothing outside its overlay, so it can be dropped and repeated. Only the leader says which one counts.
final class LeaderAttempt: Batch {
    private let body: TransactionBody
    private let needsVersions: Bool
    private let encryption: EncryptingCachePort?
    /// The result of the last run in this process.
    private var result: CacheResult?

    private init(_ body: TransactionBody, needsVersions: Bool, encryption: EncryptingCachePort?) {
        self.body = body
        self.encryption = encryption
        self.needsVersions = needsVersions
    }

    // MARK: At the client's node

    /// Returns nil if the transaction is not for a leader.
    static func shard(for body: TransactionBody, on port: any CachePort, isReader: Bool) -> ShardID? {
        suitsLeader(body, isReader: isReader) ? port.shardForBatch(of: body.transaction.namedKeys) : nil
    }

    /// Call it on the shard's loop. `completion` gets the result, or nil if the leader has declined.
    static func begin(
        _ body: TransactionBody,
        at shard: ShardID,
        by service: CacheService,
        completion: @escaping (CacheResult?) -> Void
    ) {
        if !body.transaction.checks.isEmpty { body.meetChecks(onLinesOf: service.port) }
        let attempt = LeaderAttempt(
            body,
            needsVersions: body.host?.needsVersions ?? true,
            encryption: service.encryption
        )
        var hasEnded = false
        service.port.submit(attempt, to: shard, timeout: service.timeout) { ending in
            let result = attempt.result(of: ending)
            guard exchange(&hasEnded, with: true) else { return completion(result) }
            guard case .transacted(let done) = result else { return }
            for popped in body.transaction.popped(in: done.results) { service.port.putBack(popped) }
        }
    }

    /// What only reads keys by their names is better off with the node's lines, which make its next run a hit. A
    /// pipeline of such reads has tried that.
    private static func suitsLeader(_ body: TransactionBody, isReader: Bool) -> Bool {
        let transaction = body.transaction
        guard transaction.requests.count + transaction.checks.count <= BatchLimits.requests,
            !isReader || !transaction.commandEnds.isEmpty || transaction.hasListings,
            body.host != nil || !transaction.hasScripts,
            !body.programs.contains(where: { if case .failure? = $0 { true } else { false } })
        else { return false }
        var bytes = 0
        for place in transaction.requests.indices {
            guard let size = transaction.requests[place].bytesInBatch else { return false }
            bytes += size
        }
        return bytes <= BatchLimits.bytes
    }

    var hasPops: Bool { !body.transaction.lonePops.isEmpty }

    func encoded() -> [UInt8] {
        var writer = ByteWriter(capacity: 256)
        let login = body.host?.accessContext.login
        let grants = login?.kind == .unchecked || login?.mayDoAll == true ? nil : login?.grants
        writer.put(body.isUse, needsVersions, grants)
        body.transaction.encode(into: &writer, hasMetChecks: body.hasMetChecks)
        return writer.bytes
    }

    static func decode(_ bytes: [UInt8]) throws(DecodingError) -> (
        isUse: Bool, needsVersions: Bool, grants: [Grant]?, transaction: RequestTransaction
    ) {
        var reader = ByteReader(bytes)
        return try (reader.bool(), reader.bool(), reader.read(), RequestTransaction(decoding: &reader))
    }

    private func result(of ending: BatchResult) -> CacheResult? {
        switch ending {
        case .declined: return nil
        case .failed(.unknown(let reason)), .late(let reason): return .failed(.unknownTransaction(reason))
        case .failed(.busy(let reason)): return .failed(Problem(CacheFailure.busy(reason: reason)))
        case .failed(.unavailable(let reason)), .failed(.backingStoreDown(let reason)):
            return .failed(Problem(CacheFailure.unavailable(reason: reason)))
        case .ran(let answer):
            var reader = ByteReader(answer)
            let found = answer.isEmpty ? result : try? CacheResult(&reader, answering: body.transaction.requests)
            return found ?? .failed(.unanswered)
        }
    }

    // MARK: At the leader

    func run(on keys: any LeaderKeys) -> BatchOutcome? { run(on: keys, encodes: false) }

    private func run(on keys: any LeaderKeys, encodes: Bool) -> BatchOutcome? {
        // Room for more keys than are needed would soon be one of the allocator's large and slow blocks.
        let expected = min(body.transaction.requests.count + (body.programs.isEmpty ? 0 : 3), 1_024)
        var overlay = TransactionOverlay(
            on: keys,
            keys: expected,
            encryption: encryption,
            wantsEvents: keys.wantsEvents
        )
        body.restart()
        body.work = 0
        result = body.failedCheck(on: &overlay)
        guard !overlay.lacksKey, result != nil || perform(on: &overlay) else { return nil }
        let ending = result ?? summary(of: &overlay, version: needsVersions ? keys.version : nil)
        result = ending
        var writer = ByteWriter()
        if encodes { ending.encode(asAnswerInto: &writer) }
        let events = overlay.events.isOn ? overlay.allEvents : nil
        return BatchOutcome(keys: overlay.keysForLeader(), answer: writer.bytes, events: events)
    }

    /// A pipeline ends early where it has used half of a bound, so that its next command still fits.
    private func perform(on overlay: inout TransactionOverlay) -> Bool {
        let body = body
        let hasEnded = body.performAtOnce(on: &overlay) { _ in
            body.work <= BatchLimits.steps && body.resultBytes <= BatchLimits.bytes
        } until: { overlay in
            2 * body.work >= BatchLimits.steps || 2 * body.resultBytes >= BatchLimits.bytes
                || 2 * overlay.lines.count >= EntrySize.largest.keys
        }
        guard case .none = body.exceededLimit else { return false }
        return hasEnded && body.host?.needsOwnNode != true
    }

    @inline(never) private func summary(of overlay: inout TransactionOverlay, version: CacheVersion?) -> CacheResult {
        let requests = body.isDone ? body.transaction.requests : Array(body.transaction.requests[..<body.results.count])
        return .transacted(overlay.summary(requests, body.results, calls: body.calls, given: version))
    }

    fileprivate static func run(_ bytes: [UInt8], on keys: any LeaderKeys, for guests: GuestBatches) -> BatchOutcome? {
        guard let (isUse, needsVersions, grants, transaction) = try? decode(bytes) else { return nil }
        let body = TransactionBody(
            transaction,
            host: transaction.hasScripts || transaction.hasListings ? guests.host(with: grants) : nil,
            isUse: isUse
        )
        if let store = body.host?.store {
            guard let programs = store.knownPrograms(for: transaction.requests, on: guests.loop) else { return nil }
            body.programs = programs
        }
        return LeaderAttempt(body, needsVersions: needsVersions, encryption: guests.encryption).run(
            on: keys,
            encodes: true
        )
    }
}

/// Runs the batches that other nodes send to the leaders of one loop.
package final class GuestBatches {
    fileprivate let loop: any EventLoop
    fileprivate let encryption: EncryptingCachePort?
    private let authenticator: Authenticator
    private let makeHost: (AccessContext) -> ScriptHost
    private let unchecked = Login(.unchecked, "", [.all])

    package init(
        on loop: any EventLoop,
        _ authenticator: Authenticator,
        cache: CachePorts? = nil,
        makeHost: @escaping (AccessContext) -> ScriptHost
    ) {
        self.loop = loop
        encryption = cache?.encryption
        self.authenticator = authenticator
        self.makeHost = makeHost
    }

    package var runner: BatchRunner {
        let plain: BatchRunner = { LeaderAttempt.run($0, on: $1, for: self) }
        return encryption?.runner(around: plain) ?? plain
    }

    /// The client's node has checked the keys that the requests name, and the calls of scripts are checked here.
    /// - Parameter grants: They are nil for a caller who may do everything.
    fileprivate func host(with grants: [Grant]?) -> ScriptHost {
        var accessContext = AccessContext(authenticator)
        accessContext.login = grants.map { Login(.principal, "", $0) } ?? unchecked
        let host = makeHost(accessContext)
        host.isGuest = true
        return host
    }
}

extension TransactionOverlay {
    /// The keys with what has become of them. It is mutating only so that the overlay is not copied.
    fileprivate mutating func keysForLeader() -> [UsedKey] {
        lines.indices.map { place in
            let draft = exchange(&lines[place].draft, with: KeyDraft())
            return UsedKey(lines[place].key, draft, isUse: lines[place].isUsed)
        }
    }
}

extension RequestTransaction {
    fileprivate var namedKeys: [CacheKey] {
        checks.map(\.key) + requests.flatMap { $0.consultedKeys + $0.writtenKeys }
    }
}

extension CacheRequest {
    /// About what it takes in a batch, or nil if it cannot be a part of one.
    fileprivate var bytesInBatch: Int? {
        func bytes(_ keys: [CacheKey]) -> Int { keys.reduce(0) { $0 + $1.bytes.count + BatchLimits.keyBytes } }
        switch self {
        case .read(let key): return key.bytes.count
        case .readMany(let keys): return bytes(keys)
        case .write(let key, let operation, _): return key.bytes.count + operation.argumentBytes
        case .writeMany(let writes), .setAll(let writes, _):
            return writes.reduce(0) { $0 + $1.key.bytes.count + $1.operation.argumentBytes + BatchLimits.keyBytes }
        case .move(let move): return bytes([move.source, move.target])
        case .merge(let merge): return bytes(merge.sources)
        case .publish(let message): return message.bytes
        case .keys(let pattern, _): return pattern.bytes.count
        case .scan(let scan): return scan.pattern?.bytes.count ?? 0
        case .count: return 0
        case .collections(let request): return request.program.encodedBytes.map { $0 + bytes(request.keys) }
        case .script(let call):
            let text = if case .source(let source) = call.body { source.count } else { 0 }
            return call.arguments.reduce(call.keys.reduce(text) { $0 + $1.count + 1 }) { $0 + $1.count + 1 }
        default: return nil
        }
    }
}
