// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

// `CLIENT TRACKING` and its kin, with Redis' replies.

extension RESPConnectionHandler {
    func changeTracking(_ command: RESPCommand) {
        do throws(RedisError) {
            let terms = try trackingTerms(command)
            switch command.text(2).uppercased() {
            case "ON":
                try check(terms)
                try beginTracking(terms)
            case "OFF": endTracking()
            default: throw .syntax
            }
            if tracker?.pendingAnswer == nil { writer.simple("OK") }
        } catch {
            writeError(error.line)
        }
    }

    private func beginTracking(_ terms: TrackingTerms) throws(RedisError) {
        guard let cache else { throw RedisError(line: cacheRefusal) }
        let changed = tracker ?? KeyTracker(self, cache)
        try changed.change(to: terms)
        tracker = changed
        noteTracking()
    }

    func endTracking() {
        guard let ended = tracker.take() else { return }
        ended.end()
        noteTracking()
    }

    private func noteTracking() {
        notePlainCommands()
        let redirect = tracker.map { Int($0.terms.redirect) }
        entry?.description.withLock {
            $0.isTracking = redirect != nil
            $0.redirect = redirect ?? -1
        }
    }

    private func trackingTerms(_ command: RESPCommand) throws(RedisError) -> TrackingTerms {
        var terms = TrackingTerms()
        var index = 3
        while index < command.count {
            let hasMore = index + 1 < command.count
            switch command.text(index).uppercased() {
            case "REDIRECT" where hasMore:
                guard terms.redirect == 0 else {
                    throw RedisError("A client can only redirect to a single other client")
                }
                index += 1
                guard let id = StrictInteger.parse([UInt8](buffer: command.argument(index))) else {
                    throw .notInteger
                }
                guard let target = UInt64(exactly: id), let other = services.registry.entry(target) else {
                    throw RedisError("The client ID you want redirect to does not exist")
                }
                guard isOwn(other) else {
                    throw RedisError(
                        line: "NOPERM invalidations can be redirected only to a connection of the same principal"
                    )
                }
                terms.redirect = target
            case "BCAST": terms.isBroadcast = true
            case "OPTIN": terms.isOptIn = true
            case "OPTOUT": terms.isOptOut = true
            case "NOLOOP": terms.isNoLoop = true
            case "PREFIX" where hasMore:
                index += 1
                terms.prefixes.append([UInt8](buffer: command.argument(index)))
            default: throw .syntax
            }
            index += 1
        }
        return terms
    }

    /// Checks that the options fit each other and the tracking that is already on.
    private func check(_ terms: TrackingTerms) throws(RedisError) {
        guard terms.isBroadcast || terms.prefixes.isEmpty else {
            throw RedisError("PREFIX option requires BCAST mode to be enabled")
        }
        let again = "before disabling tracking for this client, and then re-enabling it with a different mode."
        if let known = tracker?.terms, known.isBroadcast != terms.isBroadcast {
            throw RedisError("You can't switch BCAST mode on/off \(again)")
        }
        guard !terms.isBroadcast || !(terms.isOptIn || terms.isOptOut) else {
            throw RedisError("OPTIN and OPTOUT are not compatible with BCAST")
        }
        guard !(terms.isOptIn && terms.isOptOut) else {
            throw RedisError("You can't specify both OPTIN mode and OPTOUT mode")
        }
        if let known = tracker?.terms,
            terms.isOptIn && known.isOptOut || terms.isOptOut && known.isOptIn
        {
            throw RedisError("You can't switch OPTIN/OPTOUT mode \(again)")
        }
        try checkPrefixes(terms.prefixes)
    }

    private func checkPrefixes(_ prefixes: [[UInt8]]) throws(RedisError) {
        let limit = RequestLimits.watches
        guard prefixes.count <= limit, prefixes.allSatisfy({ $0.count <= CacheLimits.keyBytes }) else {
            throw .limit("a client may track \(limit) prefixes of at most \(CacheLimits.keyBytes) bytes")
        }
        let only = "Prefixes for a single client must not overlap."
        func overlap(_ first: [UInt8], _ second: [UInt8]) -> Bool {
            first.starts(with: second) || second.starts(with: first)
        }
        func text(_ prefix: [UInt8]) -> String { String(decoding: prefix, as: UTF8.self) }
        for (index, prefix) in prefixes.enumerated() {
            for known in tracker?.terms.prefixes ?? [] where overlap(prefix, known) {
                throw RedisError("Prefix '\(text(prefix))' overlaps with an existing prefix '\(text(known))'. \(only)")
            }
            for other in prefixes[(index + 1)...] where overlap(prefix, other) {
                throw RedisError(
                    "Prefix '\(text(prefix))' overlaps with another provided prefix '\(text(other))'. \(only)"
                )
            }
        }
    }

    func changeCaching(_ word: String) {
        guard let terms = tracker?.terms, terms.isOptIn || terms.isOptOut else {
            return writeError(
                "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode "
                    + "enabled"
            )
        }
        switch word {
        case "YES":
            guard terms.isOptIn else {
                return writeError("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
            }
        case "NO":
            guard terms.isOptOut else {
                return writeError("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
            }
        default: return writeError(RedisError.syntax.line)
        }
        tracker?.setCaching(word == "YES")
        writer.simple("OK")
    }

    func describeTracking() {
        var flags = [tracker == nil ? "off" : "on"]
        if let tracker {
            let (terms, isCaching) = (tracker.terms, tracker.isCaching)
            if terms.isBroadcast { flags.append("bcast") }
            if terms.isOptIn { flags += ["optin"] + (isCaching ? ["caching-yes"] : []) }
            if terms.isOptOut { flags += ["optout"] + (isCaching ? ["caching-no"] : []) }
            if terms.isNoLoop { flags.append("noloop") }
            if tracker.isRedirectBroken { flags.append("broken_redirect") }
        }
        writer.map(3)
        writer.bulk("flags")
        writer.set(flags.count)
        for flag in flags { writer.bulk(flag) }
        writer.bulk("redirect")
        writer.integer(tracker.map { Int($0.terms.redirect) } ?? -1)
        writer.bulk("prefixes")
        let prefixes = tracker?.terms.prefixes ?? []
        writer.array(prefixes.count)
        for prefix in prefixes { writer.bulk(prefix) }
    }
}
