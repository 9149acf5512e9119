// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The undeclared keys at which each script has lately been overtaken. Its next calls queue there, since each would
/// otherwise run once only to find them.
package struct LostKeys: Sendable {
    static let maxScripts = 256
    static let keysPerScript = 4

    private var keys = LookupTable<String, [CacheKey]>()

    package init() {}

    package var isEmpty: Bool { keys.isEmpty }

    package subscript(script: String) -> [CacheKey] { keys[script] ?? [] }

    package mutating func note(_ key: CacheKey, of script: String) {
        guard !self[script].contains(key) else { return }
        if keys.count == Self.maxScripts { keys = LookupTable() }
        keys[script] = self[script].suffix(Self.keysPerScript - 1) + [key]
    }

    /// Forgets the keys that a call has done without, such as that of a job which is long done.
    package mutating func keep(of script: String, where isUsed: (CacheKey) -> Bool) {
        guard let kept = keys[script]?.filter(isUsed) else { return }
        keys[script] = kept.isEmpty ? nil : kept
    }
}
