// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// A connection's client-side cache, which is one more level of sharers. What the client reads is tracked, and it is
/// told when its copy is no longer vouched for.
final class KeyTracker: CacheTracker {
    /// The connection, which releases this object when it ends its tracking.
    private let connection: any PushTarget
    private let registry: ClientRegistry
    private let caller: Caller
    private let cache: CacheCaller
    private let budget: TrackingBudget
    private var tracking: ClientTracking
    private var hasEnded = false
    /// Whether the client may have copies, which it has not before its first `BCAST` is answered.
    private var hasBegun = false

    init(_ connection: any PushTarget, _ services: RESPServices, _ caller: Caller) {
        (self.connection, self.caller, cache) = (connection, caller, caller.cache)
        (registry, budget) = (services.registry, services.tracking)
        tracking = ClientTracking(TrackingTerms())
    }

    var terms: TrackingTerms { tracking.terms }
    var redirect: Int { Int(terms.redirect) }
    /// Returns whether `CLIENT CACHING` has made the command in that slot an exception.
    func isSpecial(_ slot: UInt64) -> Bool { tracking.tracksReads(of: slot) != tracking.tracksReads(of: .max) }

    private var headNumber: UInt64 { connection.headNumber }

    // MARK: CLIENT CACHING and TRACKINGINFO

    static let cachingRefusal = RedisError(
        "CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
    )

    // The head of the queue has moved on from the command that calls these to the next.
    func keepCaching() { tracking.keepCaching(past: headNumber - 1) }

    func changeCaching(_ word: String) throws(RedisError) {
        guard terms.isOptIn || terms.isOptOut else { throw Self.cachingRefusal }
        guard word == "YES" || word == "NO" else { throw .syntax }
        let (isFitting, mode) = word == "YES" ? (terms.isOptIn, "OPTIN") : (terms.isOptOut, "OPTOUT")
        guard isFitting else {
            throw RedisError("CLIENT CACHING \(word) is only valid when tracking is enabled in \(mode) mode.")
        }
        tracking.setCaching(word == "YES", slot: headNumber)
    }

    static func describe(_ tracker: KeyTracker?, into writer: inout RESPWriter) {
        var flags = [tracker == nil ? "off" : "on"]
        if let tracker {
            let (terms, isCaching) = (tracker.terms, tracker.tracking.caching?.slot == tracker.headNumber)
            if terms.isBroadcast { flags.append("bcast") }
            if terms.isOptIn { flags += ["optin"] + (isCaching ? ["caching-yes"] : []) }
            if terms.isOptOut { flags += ["optout"] + (isCaching ? ["caching-no"] : []) }
            if terms.isNoLoop { flags.append("noloop") }
            if tracker.tracking.isRedirectBroken { flags.append("broken_redirect") }
        }
        writer.map(3)
        writer.bulk("flags")
        writer.set(flags.count)
        for flag in flags { writer.bulk(flag) }
        writer.bulk("redirect")
        writer.integer(tracker?.redirect ?? -1)
        writer.bulk("prefixes")
        let prefixes = tracker?.terms.prefixes ?? []
        writer.array(prefixes.count)
        for prefix in prefixes { writer.bulk(prefix) }
    }

    // MARK: Reads and writes of this connection

    /// Runs before the reads begin, so that no change is missed.
    func trackReads(_ keys: [CacheKey], slot: UInt64, askedAt: UInt64) {
        let isCounted = tracking.tracksReads(of: askedAt)
        guard isCounted || terms.isBroadcast else { return }
        for key in keys where cache.mayRead(key) {
            tracking.noteRead(key, slot: slot, written: headNumber)
            guard isCounted else { continue }
            // What cannot be tracked must not be kept: the client is told so behind the reply.
            guard reserve(key) else {
                tracking.delay(key, written: headNumber)
                continue
            }
            cache.track(key, self)
        }
    }

    /// A transaction learns only on its way what it reads, and a home may send values without a line for this node. So
    /// each key is tracked and read again, and the client is told if the node cannot vouch for what it was given.
    func confirmReads(_ request: CacheRequest, _ result: CacheResult, slot: UInt64, askedAt: UInt64) {
        guard tracking.tracksReads(of: askedAt) else { return }
        let shown: [CacheTransacted.Shown]
        switch (request, result) {
        case (_, .transacted(let done)):
            shown = done.shown
            trackReads(shown.map(\.key), slot: slot, askedAt: askedAt)
        case (.readMany(let keys), .reads(let reads)):
            shown = zip(keys, reads).filter { $1.state == .invalid }.map { .init(key: $0, version: $1.version) }
        default: return
        }
        for one in shown {
            cache.perform(.read(one.key), as: "CLIENT TRACKING") { result in
                if case .read(let read) = result, read.version == one.version, read.state != .invalid { return }
                guard self.tracking.remove(one.key) else { return }
                self.budget.giveBack(1)
                self.announce(one.key)
            }
        }
    }

    /// Makes room for a key in the table; false when there is none.
    private func reserve(_ key: CacheKey) -> Bool {
        guard !tracking.keys.contains(key) else { return true }
        if tracking.keys.count >= budget.connectionLimit { dropTracked() }
        if !budget.take() {
            dropTracked()
            guard budget.take() else { return false }
        }
        // Telling a slow reader that the table was dropped may have ended its connection.
        guard !hasEnded else {
            budget.giveBack(1)
            return false
        }
        _ = tracking.insert(key)
        return true
    }

    /// The table is full: the client starts anew.
    private func dropTracked() {
        guard !tracking.keys.isEmpty else { return }
        cache.untrack(self)
        budget.giveBack(tracking.removeAllKeys())
        tell(nil)
        tracking.delay(nil, written: headNumber)
    }

    func beginOwnWrites(_ request: CacheRequest, slot: UInt64) {
        for key in request.writtenKeys { tracking.noteWrite(key, slot: slot, written: headNumber) }
        guard terms.isNoLoop else { return }
        for key in request.writtenKeys { tracking.beginWrite(key) }
    }

    func endOwnWrites(_ request: CacheRequest, _ result: CacheResult) {
        guard terms.isNoLoop else { return }
        let keys = request.writtenKeys
        let versions = result.changedVersions(by: request)
        for (index, key) in keys.enumerated() {
            let version = index < versions.count ? versions[index] : nil
            if tracking.endWrite(key, version: version) { decide(key) }
        }
    }

    // MARK: Invalidations

    func invalidate(_ key: CacheKey) {
        guard !hasEnded, !terms.isBroadcast || cache.mayRead(key) else { return }
        if !terms.isBroadcast {
            guard tracking.remove(key) else { return }
            budget.giveBack(1)
        }
        guard terms.isNoLoop else { return announce(key) }
        decide(key)
    }

    func invalidateAll() {
        guard !hasEnded, !terms.isBroadcast || hasBegun else { return }
        budget.giveBack(tracking.removeAllKeys())
        announce(nil)
    }

    /// Under NOLOOP: a change is this connection's own if the key still has the version that it made. Reading that
    /// also tells of a change by another that followed so soon that one invalidation covers both.
    private func decide(_ key: CacheKey) {
        switch tracking.cause(of: key) {
        case .other: announce(key)
        case .undecided: break
        case .own(let version):
            // The client keeps what it wrote, so the key stays tracked.
            if !terms.isBroadcast {
                guard reserve(key) else { return announce(key) }
                cache.track(key, self)
            }
            cache.perform(.read(key), as: "CLIENT TRACKING") { result in
                if case .read(let read) = result, read.version == version, read.state != .invalid { return }
                self.tracking.forgetOwnWrite(key)
                self.announce(key)
            }
        }
    }

    /// Tells the client now, or behind the reply to its own write of the key; and again when a reply on its way, which
    /// may carry the old value, has been written.
    private func announce(_ key: CacheKey?) {
        if let key, let slot = tracking.waitForOwnWrite(key, written: headNumber) {
            // That reply may be held up by others before it, and the client would use its old copy meanwhile.
            connection.eventLoop?.assumeIsolated().scheduleTask(in: Self.longestWaitForOwnWrite) {
                if self.headNumber <= slot { self.tell(key) }
            }
        } else {
            tell(key)
        }
        tracking.delay(key, written: headNumber)
    }

    private static let longestWaitForOwnWrite = TimeAmount.milliseconds(50)

    func tellDelayed() {
        for key in tracking.takeDelayed(written: headNumber) { tell(key) }
        if connection.hasAnsweredAll { tracking.allWritten() }
    }

    private func tell(_ key: CacheKey?) {
        guard !hasEnded, connection.takesPushes else { return }
        let redirect = terms.redirect
        if redirect == 0 {
            if connection.version == .three { connection.push(invalidated: key) }
        } else if let target = registry.entry(redirect) {
            let event = ConnectionEvent.invalidated(key, principal: caller.login.name)
            target.channel.pipeline.fireUserInboundEventTriggered(event)
        } else {
            tracking.isRedirectBroken = true
            guard connection.version == .three else { return }
            connection.push("invalidations") { writer in
                writer.push(2)
                writer.bulk("tracking-redir-broken")
                writer.integer(redirect)
            }
        }
    }

    // MARK: On and off

    /// Prefixes add to those that it has. Returns a future if the answer has to wait for the homes.
    func change(to wanted: TrackingTerms, in database: CacheDatabase) throws(RedisError) -> EventLoopFuture<String>? {
        invariant(!hasEnded, "a tracker that has ended is turned on")
        var changed = wanted
        var pending: EventLoopFuture<String>?
        if wanted.isBroadcast {
            // No prefix means every key, which is one that is empty.
            let new = (wanted.prefixes.isEmpty ? [[]] : wanted.prefixes).filter { !terms.prefixes.contains($0) }
            guard terms.prefixes.count + new.count <= RequestLimits.watches else {
                throw RedisError(line: "LIMIT a connection may track \(RequestLimits.watches) prefixes")
            }
            do { pending = try follow(new, in: database) } catch { throw RedisError(line: error.line) }
            changed.prefixes = (terms.prefixes + new).sorted { $0.lexicographicallyPrecedes($1) }
        }
        (tracking.terms, tracking.isRedirectBroken) = (changed, false)
        return pending
    }

    private static let longestWaitForHomes = TimeAmount.seconds(1)

    /// The command is answered when all homes report their changes. If one is late, the client is answered all the
    /// same, and told to drop its copies when that home has come.
    private func follow(_ prefixes: [[UInt8]], in database: CacheDatabase) throws(Problem) -> EventLoopFuture<String>? {
        guard !prefixes.isEmpty, let loop = connection.eventLoop else { return nil }
        var (isAnswered, promise): (Bool, EventLoopPromise<String>?) = (false, nil)
        func answer() {
            (isAnswered, hasBegun) = (true, true)
            promise.take()?.succeed("OK")
        }
        try cache.track(prefixes: prefixes, in: database, self) {
            if isAnswered { self.invalidateAll() } else { answer() }
        }
        guard !isAnswered else { return nil }
        promise = loop.makePromise()
        loop.assumeIsolated().scheduleTask(in: Self.longestWaitForHomes) { answer() }
        return promise?.futureResult
    }

    func end() {
        hasEnded = true
        cache.untrack(self)
        budget.giveBack(tracking.removeAllKeys())
    }
}

extension PushTarget {
    /// RESP2 has no pushes, so there it is a message on a channel of SUBSCRIBE.
    func push(invalidated key: CacheKey?) {
        push("invalidations") { writer in
            if writer.version == .three {
                writer.push(2)
                writer.bulk("invalidate")
            } else {
                writer.array(3)
                writer.bulk("message")
                writer.bulk(Topic.invalidations)
            }
            guard let key else { return writer.null() }
            writer.array(1)
            writer.bulk(key.name)
        }
    }
}

extension CacheResult {
    /// Returns the versions that the writes of a request made, in its order; nil for one that made none.
    fileprivate func changedVersions(by request: CacheRequest) -> [CacheVersion?] {
        switch (self, request) {
        case (.written(let answer, let version), .write(_, let operation, _)):
            [operation.mayHaveChanged(answering: answer) ? version : nil]
        case (.transacted(let done), _):
            request.writtenKeys.map { done.unchanged.contains($0) ? nil : done.versions[$0] }
        case (.writes(let done), .writeMany(let asked)), (.writes(let done), .setAll(let asked, _)):
            zip(asked, done).map { $0.operation.mayHaveChanged(answering: $1.answer) ? $1.version : nil }
        default: []
        }
    }
}
