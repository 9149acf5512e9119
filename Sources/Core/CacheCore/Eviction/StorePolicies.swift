// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The keys that a full store may evict, and their order. The words are those of Redis.
package enum StorePolicy: String, Sendable, CaseIterable {
    case noEviction = "noeviction"
    case volatileLRU = "volatile-lru"
    case allKeysLRU = "allkeys-lru"
    case volatileTTL = "volatile-ttl"
}

/// The policy of each key, by the longest prefix of its name.
package struct StorePolicies: Sendable, Equatable {
    private struct Rule: Equatable {
        var prefix: [UInt8]
        var policy: StorePolicy
    }

    package static var none: StorePolicies { StorePolicies() }

    /// The rules, each before those of its own prefixes.
    private var rules: [Rule] = []
    /// The number by which nodes compare their policies, or zero if no key may be evicted.
    package private(set) var digest: UInt64 = 0

    private init() {}

    /// Reads a list such as `volatile-lru,lock:=noeviction`. Returns nil for an unknown word or a repeated prefix.
    package init?(_ text: String) {
        func trimmed(_ part: Substring) -> String {
            String(part.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
        }
        for item in text.split(separator: ",") {
            let sides = item.split(separator: "=", omittingEmptySubsequences: false).map(trimmed)
            let prefix = Array(sides.dropLast().joined(separator: "=").utf8)
            // A star would be taken as it stands, and leave unprotected the keys that it was meant for.
            guard let policy = StorePolicy(rawValue: sides[sides.count - 1].lowercased()),
                prefix.last != UInt8(ascii: "*"), !rules.contains(where: { $0.prefix == prefix })
            else { return nil }
            rules.append(Rule(prefix: prefix, policy: policy))
        }
        rules.removeAll { $0 == Rule(prefix: [], policy: .noEviction) }
        rules.sort { $1.prefix.lexicographicallyPrecedes($0.prefix) }
        guard rules.contains(where: { $0.policy != .noEviction }) else { return }
        digest = StableHash.fnv1a(rules.flatMap { $0.prefix + "=\($0.policy.rawValue),".utf8 }) | 1
    }

    var text: String {
        rules.map { "\(String(decoding: $0.prefix, as: UTF8.self))=\($0.policy.rawValue)" }.joined(separator: ",")
    }
    package var evicts: Bool { digest != 0 }
    /// The policy of the keys under no prefix.
    package var standard: StorePolicy { rules.last { $0.prefix.isEmpty }?.policy ?? .noEviction }
    package var needsUses: Bool { rules.contains { $0.policy == .allKeysLRU || $0.policy == .volatileLRU } }

    /// Returns `noEviction` for every key that must stay.
    package func policy(of key: UnsafeRawBufferPointer, expires: Bool) -> StorePolicy {
        let name = CacheKey.name(of: key)
        for place in rules.indices where name.starts(with: rules[place].prefix) {
            return expires || rules[place].policy == .allKeysLRU ? rules[place].policy : .noEviction
        }
        return .noEviction
    }

    func policy(of record: StoreRecord) -> StorePolicy { policy(of: record.keyBytes, expires: record.expiresAt != 0) }
}
