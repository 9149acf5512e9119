// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore

/// The rules that choose a key's durability when the writer names none.
package struct DurabilityRules: Sendable {
    package let standard: CacheDurability
    /// The durability by prefix, the longest prefix first.
    let namespaces: [(prefix: [UInt8], durability: CacheDurability)]

    package init(
        standard: CacheDurability = .replicated,
        namespaces: [(prefix: [UInt8], durability: CacheDurability)] = []
    ) {
        self.standard = standard
        self.namespaces = namespaces
    }

    /// Reads `prefix=mode,…`; nil when it is something else. A prefix may hold neither comma nor equals sign.
    package static func namespaces(_ text: String) -> [(prefix: [UInt8], durability: CacheDurability)]? {
        var found: [(prefix: [UInt8], durability: CacheDurability)] = []
        for part in text.split(separator: ",") {
            let sides = part.split(separator: "=", omittingEmptySubsequences: false)
            guard sides.count == 2, !sides[0].isEmpty, let mode = CacheDurability(word: String(sides[1])) else {
                return nil
            }
            found.append((Array(sides[0].utf8), mode))
        }
        return found.sorted { $0.prefix.count > $1.prefix.count }
    }

    /// - Parameter key: The stored form.
    package var areAllLogged: Bool { standard.isLogged && namespaces.allSatisfy { $0.1.isLogged } }

    package func durability(of key: UnsafeRawBufferPointer) -> CacheDurability {
        for (prefix, durability) in namespaces where CacheKey.name(of: key).starts(with: prefix) { return durability }
        return standard
    }

}
