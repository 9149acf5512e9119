// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
package import SynclineCacheCore
import SynclineEncryption
import SynclineLoopSupport
package import SynclinePorts
import SynclinePrimitives
package import SynclineScriptCore

/// The part of a `Caller` that leads to the cache.
package final class CacheCaller {
    private let port: any CachePort
    private let service: CacheService
    private let isChecked: Bool
    var accessContext: AccessContext

    init(
        _ accessContext: AccessContext,
        _ cache: CachePorts,
        timeout: Interval,
        loop: any EventLoop,
        budget: RequestBudget
    ) {
        (self.accessContext, self.port) = (accessContext, cache.port)
        service = CacheService(cache, timeout: timeout, loop: loop, budget: budget)
        isChecked = accessContext.login.kind != .unchecked
    }

    /// - Parameter mayFlush: False spares a front end that knows better the look at the request.
    package func perform(
        _ request: CacheRequest,
        as name: @autoclosure () -> String,
        scripts host: ScriptHost? = nil,
        part: ReadPart? = nil,
        isUse: Bool = true,
        mayFlush: Bool = true,
        completion: @escaping (CacheResult) -> Void
    ) {
        // The trail names who has flushed, also without tokens.
        guard isChecked || mayFlush && request.isFlush else {
            return service.perform(
                request,
                scripts: host,
                part: part,
                isUse: isUse,
                completion: completion
            )
        }
        if case .removeAll = request {
            let allowed = DatabaseSet { self.accessContext.login.may(.cache(.admin, .every, in: $0)) }
            return perform(.clear(allowed.isEmpty ? .zero : allowed), as: name(), completion: completion)
        }
        let (accessContext, name, permissions) = (accessContext, name(), request.permissions(of: accessContext.login))
        do { try accessContext.require(permissions, for: name) } catch { return completion(.failed(error)) }
        let isShown = { (key: CacheKey) in accessContext.login.may(.cache(.read, key)) }
        service.perform(request, showing: isShown, scripts: host, part: part, isUse: isUse) { result in
            accessContext.record(name, permissions, ServiceResult.cache(result).problem)
            completion(result)
        }
    }

    /// Begins a blocking command. Returns nil if it is refused.
    package func wait(
        _ request: CollectionRequest,
        as name: String,
        by host: ScriptHost,
        completion: @escaping (CacheResult) -> Void
    ) -> CollectionWait? {
        if let problem = refusal(of: .collections(request), as: name) {
            completion(.failed(problem))
            return nil
        }
        let wait = CollectionWait(request, by: host, service: service, completion: completion)
        wait.begin()
        return wait
    }

    /// It needs no grant, since it undoes a pop that had one.
    package func putBack(_ popped: PoppedMembers) { port.putBack(popped) }

    private func refusal(of request: CacheRequest, as name: String) -> Problem? {
        guard isChecked else { return nil }
        do { try accessContext.require(request.permissions(of: accessContext.login), for: name) } catch { return error }
        return nil
    }

    /// Why the cluster can have no collections, if it cannot.
    package var lackOfCollections: Problem? { port.lackOfCollections.map { Problem($0) } }

    /// Returns false, and does nothing, where callers are checked. Their writes go through `perform`.
    package func writeUnchecked(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheWriteResult) -> Void
    ) -> Bool {
        if !isChecked { service.write(key, operation, options, completion) }
        return !isChecked
    }

    /// Begins a SET without a condition. Returns false, and does nothing, if `perform` has to refuse it.
    package func set(
        _ key: CacheKey,
        to value: [UInt8],
        expiry: ExpiryChange,
        completion: @escaping (CacheWriteResult) -> Void
    ) -> Bool {
        if isChecked {
            let login = accessContext.login
            let isAllowed = key.bytes.withUnsafeBytes {
                login.may(.write, key: CacheKey.name(of: $0), in: key.database.number)
            }
            guard isAllowed, !login.ended.isFired else { return false }
        }
        let expiry = PlantedServiceBug.setLosesExpiry.isPlanted ? .never : expiry
        service.write(
            key,
            .set(value: value, expiry: expiry, condition: .always, wantsOld: false),
            CacheWriteOptions(),
            completion
        )
        return true
    }

    /// The node's figures, or nil unless the caller may read them.
    package var statistics: CacheStatistics? { accessContext.login.may(.node(.read)) ? port.statistics : nil }

    // MARK: Hits

    /// Reads that are answered from the node's own lines. What the caller may not do is no hit, so it goes on to
    /// `perform`, which refuses it.
    package struct Hits {
        fileprivate let port: any CachePort
        /// The login to check, or nil for a caller that may do everything.
        fileprivate let login: Login?
        fileprivate let now: Instant
        fileprivate let database: CacheDatabase

        @inline(__always)
        package func get(_ key: UnsafeRawBufferPointer, isUse: Bool = true, _ body: (CacheHit) -> Void) -> Bool {
            guard login?.may(.read, key: key, in: database.number) != false else { return false }
            guard database.needsMark(key) else { return port.withHit(key, at: now, isUse: isUse, body) }
            return database.withMark(key) { port.withHit($0, at: now, isUse: isUse, body) }
        }

        @inline(__always)
        package func set(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, _ mode: CacheDurability?)
            -> Bool
        {
            guard login?.may(.write, key: key, in: database.number) != false else { return false }
            guard database.needsMark(key) else { return port.setHit(key, value, mode) }
            return database.withMark(key) { port.setHit($0, value, mode) }
        }

        /// Lends a field of a small hash, or nil if the hash lacks it.
        package func field(
            _ name: UnsafeRawBufferPointer,
            of key: UnsafeRawBufferPointer,
            _ body: (UnsafeRawBufferPointer?) -> Void
        ) -> Bool {
            guard login?.may(.read, key: key, in: database.number) != false else { return false }
            var isAnswered = false
            func look(_ stored: UnsafeRawBufferPointer) -> Bool {
                port.withCollectionHit(stored, at: now, isUse: true) {
                    isAnswered = CacheCollection.withField(name, inLine: $0.value, body)
                }
            }
            if database.needsMark(key) ? database.withMark(key, look) : look(key), !isAnswered { discount(1) }
            return isAnswered
        }

        package var sharesLines: Bool { port.sharesLines }

        package func discount(_ count: Int) { port.discount(hits: count) }

        package func stamp(of key: UnsafeRawBufferPointer) -> HitStamp? {
            guard database.needsMark(key) else { return port.stamp(ofHit: key, at: now) }
            return CacheKey(key, in: database).bytes.withUnsafeBytes { port.stamp(ofHit: $0, at: now) }
        }
    }

    /// They serve the commands that have arrived together, and they are nil once the login has ended.
    package func hits(in database: CacheDatabase) -> Hits? {
        if isChecked, accessContext.login.ended.isFired { return nil }
        return Hits(
            port: port,
            login: accessContext.login.mayDoAll ? nil : accessContext.login,
            now: port.hitTime(),
            database: database
        )
    }

    /// Runs a script at once if it only reads, and finds all its keys in the node's lines. Otherwise nothing is done.
    package func runOnLines(_ call: ScriptCall, by host: ScriptHost) -> (
        reply: ScriptReply, calls: Int, lookups: KeyLookups
    )? {
        let login = accessContext.login
        guard !isChecked || !login.ended.isFired && login.may(.someKey(login, in: call.database)) else { return nil }
        guard let program = host.store.reader(for: call), service.budget.hasRoom(for: RequestBudget.unit) else {
            return nil
        }
        return LineSource(port).run(program, call, by: host)
    }

    /// Whether `perform` would not refuse it.
    package func mayPerform(_ request: CacheRequest) -> Bool {
        !isChecked || accessContext.login.mayDoAll
            || request.permissions(of: accessContext.login).allSatisfy(accessContext.login.may)
    }

    /// Whether the script is expected only to read.
    package func onlyReads(_ call: ScriptCall, by host: ScriptHost) -> Bool {
        call.isReadOnly || host.store.reader(for: call) != nil
    }

    /// Whether one leader has all keys, and will most likely run a batch of them.
    package var hasOneLeader: Bool { port.shardForBatch(of: []) != nil }

    package func isLogged(_ key: CacheKey) -> Bool { port.isLogged(key) }

    package func hasLine(of key: CacheKey) -> Bool {
        key.bytes.withUnsafeBytes { port.stamp(ofHit: $0, at: port.hitTime()) != nil }
    }

    package var countedHits: Int { port.countedHits }

    /// Asks for the line of a key that is about to be read. That counts as its miss.
    package func prefetch(_ key: CacheKey, completion: @escaping () -> Void) {
        port.read(key, CacheReadOptions(timeout: service.timeout)) { _ in completion() }
    }

    /// Returns the lookups outside transactions since the last call.
    package func takeLookups() -> KeyLookups { exchange(&service.lookups, with: KeyLookups()) }

    package var hasEncryptedPrefixes: Bool { service.encryption != nil }

    package func isEncrypted(_ key: CacheKey) -> Bool { service.encryption?.covers(key) == true }

    package func count(hits: Int) {
        if accessContext.login.kind == .anonymous { accessContext.authenticator.count(.anonymous, hits) }
    }

    func held(_ key: CacheKey) -> CacheRead? {
        guard mayRead(key), service.budget.hasRoom(for: RequestBudget.unit), let read = port.held(key, isUse: true)
        else {
            return nil
        }
        count(hits: 1)
        return read
    }

    package func mayRead(_ key: CacheKey) -> Bool {
        !isChecked || accessContext.login.may(.cache(.read, key)) && !accessContext.login.ended.isFired
    }

    // MARK: Tracking

    package func track(_ key: CacheKey, _ tracker: any CacheTracker) { if mayRead(key) { port.track(key, tracker) } }

    package func track(
        prefixes: [[UInt8]],
        in database: CacheDatabase,
        _ tracker: any CacheTracker,
        ready: @escaping () -> Void
    ) throws(Problem) {
        let permissions = prefixes.map { Permission(.read, .cache, $0, .every, database: database.number) }
        try accessContext.require(permissions, for: "CLIENT TRACKING")
        port.track(prefixes: prefixes, tracker, ready: ready)
    }

    /// Why there can be no keyspace events, if there cannot.
    package var lackOfKeyEvents: Problem? {
        // Only Redis knows when the keys expire that are left to it.
        let text = "Syncline has no keyspace events while Redis is its backing store"
        return port.lackOfCollections.map { _ in Problem(.unsupported, text) }
    }

    /// It needs no grant, so the tracker must pass on only what the caller `mayRead`.
    func followChanges(under prefixes: [[UInt8]], _ tracker: any CacheTracker, ready: @escaping () -> Void) {
        port.track(prefixes: prefixes, tracker, ready: ready)
    }

    package func untrack(_ tracker: any CacheTracker) { port.untrack(tracker) }
}

extension CacheRequest {
    @inline(never) fileprivate var isFlush: Bool {
        switch self {
        case .removeAll, .clear: true
        default: false
        }
    }
}
