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

/// What a connection has asked for by `CLIENT TRACKING ON`.
struct TrackingTerms: Equatable {
    var isBroadcast = false
    var isOptIn = false
    var isOptOut = false
    var isNoLoop = false
    /// The connection that is told instead; zero: this one.
    var redirect: UInt64 = 0
    var prefixes: [[UInt8]] = []
}

// The errors are those of Redis.
extension TrackingTerms {
    /// Reads the options behind ON or OFF.
    init(_ command: RESPCommand, of login: Login, among registry: ClientRegistry) throws(RedisError) {
        self.init()
        var index = 3
        while index < command.count {
            let hasMore = index + 1 < command.count
            switch command.text(index).uppercased() {
            case "REDIRECT" where hasMore:
                guard redirect == 0 else {
                    throw RedisError("A client can only redirect to a single other client")
                }
                index += 1
                guard let id = StrictInteger.parse([UInt8](buffer: command.argument(index))) else {
                    throw .notInteger
                }
                guard let target = UInt64(exactly: id), let other = registry.entry(target) else {
                    throw RedisError("The client ID you want redirect to does not exist")
                }
                guard other.description.withLock(\.user) == login.name else {
                    throw RedisError(
                        line: "NOPERM invalidations can be redirected only to a connection of the same principal"
                    )
                }
                redirect = target
            case "BCAST": isBroadcast = true
            case "OPTIN": isOptIn = true
            case "OPTOUT": isOptOut = true
            case "NOLOOP": isNoLoop = true
            case "PREFIX" where hasMore:
                index += 1
                prefixes.append([UInt8](buffer: command.argument(index)))
            default: throw .syntax
            }
            index += 1
        }
    }

    /// Checks that the options fit each other and the tracking that is already on.
    func check(against known: TrackingTerms?) throws(RedisError) {
        guard isBroadcast || prefixes.isEmpty else {
            throw RedisError("PREFIX option requires BCAST mode to be enabled")
        }
        let again = "before disabling tracking for this client, and then re-enabling it with a different mode."
        if let known, known.isBroadcast != isBroadcast {
            throw RedisError("You can't switch BCAST mode on/off \(again)")
        }
        guard !isBroadcast || !(isOptIn || isOptOut) else {
            throw RedisError("OPTIN and OPTOUT are not compatible with BCAST")
        }
        guard !(isOptIn && isOptOut) else {
            throw RedisError("You can't specify both OPTIN mode and OPTOUT mode")
        }
        if let known, isOptIn && known.isOptOut || isOptOut && known.isOptIn {
            throw RedisError("You can't switch OPTIN/OPTOUT mode \(again)")
        }
        try checkPrefixes(against: known?.prefixes ?? [])
    }

    private func checkPrefixes(against existing: [[UInt8]]) throws(RedisError) {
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
            for known in existing where overlap(prefix, known) {
                throw RedisError("Prefix '\(text(prefix))' overlaps with an existing prefix '\(text(known))'. \(only)")
            }
            for other in prefixes[(index + 1)...] where overlap(prefix, other) {
                throw RedisError(
                    "Prefix '\(text(prefix))' overlaps with another provided prefix '\(text(other))'. \(only)"
                )
            }
        }
    }
}
