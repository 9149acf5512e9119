// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineRESP

/// One key at both sides, and what each pass does with it.
struct KeyPair: KeyJob {
    /// What is remembered of a key after its value has been let go.
    struct Summary {
        let bytes: Int
        let storeBytes: Int
        let isCollection: Bool
        let isHyperLogLog: Bool
        /// The bytes of the old value that stays beside the new one until that is whole.
        var overlap = 0

        init(of content: KeyContent, as key: CacheKey) {
            bytes = key.name.count + content.bytes
            storeBytes = content.storeBytes(as: key)
            isCollection = content.collection != nil
            isHyperLogLog = content.isHyperLogLog
        }
    }

    /// The milliseconds before its expiry in which one side may have dropped a key already.
    static let lastMoments: Int64 = 2_000
    /// The milliseconds by which two expiries may differ, since a write may be on its way for so long.
    private static let expiryTolerance: Int64 = 60_000

    let key: CacheKey
    let source: LinkPool
    let target: LinkPool
    var takesLarge = false

    /// Finds the obstacles of `copy` without writing. Both return nil if the key has expired meanwhile.
    func check() async throws -> Summary? {
        guard let original = try await readOriginal() else { return nil }
        var summary = Summary(of: original, as: key)
        guard original.collection != nil else { return summary }
        try await KeyWriter(key: key.name, content: original, target: target).requirePlace()
        if original.isLarge {
            summary.overlap = Int(
                try await target.withLink { try await $0.ask("MEMORY USAGE", key: key.name) }.int ?? 0
            )
        }
        return summary
    }

    func copy() async throws -> Summary? {
        guard let original = try await readOriginal(needsRest: true) else { return nil }
        let writer = KeyWriter(key: key.name, content: original, target: target)
        let summary = Summary(of: original, as: key)
        guard let collection = original.collection else {
            try await writer.write()
            return summary
        }
        // A repeated import needs neither time nor room for what has arrived. A stream may differ in its last id.
        let held = try await heldMembers(of: collection.type)
        if held == collection.count, collection.type != .stream, try await readCopy()?.hasValue(of: original) == true {
            try await writer.writeExpiry()
        } else {
            if held != 0 { try await writer.requirePlace() }
            try await writer.write()
        }
        return summary
    }

    /// Throws a refusal that says how the copy differs.
    func compare() async throws {
        // In this order a key that expires between the two reads is no difference.
        let copy = try await readCopy()
        guard let original = try await readOriginal() else { return }
        guard let copy else {
            if original.remaining ?? .max <= Self.lastMoments { return }
            throw ImportRefusal(reason: "it is missing in \(target.name)")
        }
        guard copy.groups.matches(original.groups) else {
            throw ImportRefusal(reason: "its consumer groups or their progress differ in \(target.name)")
        }
        guard copy.hasValue(of: original) else { throw ImportRefusal(reason: "it has another value in \(target.name)") }
        guard abs((copy.remaining ?? .max) - (original.remaining ?? .max)) <= Self.expiryTolerance else {
            throw ImportRefusal(reason: "it has another time to live in \(target.name)")
        }
    }

    private func readOriginal(needsRest: Bool = false) async throws -> KeyContent? {
        try await source.withLink {
            try await KeyReader(key: key.name, link: $0, isOriginal: true, takesLarge: takesLarge, needsRest: needsRest)
                .read()
        }
    }

    private func readCopy() async throws -> KeyContent? {
        try await target.withLink {
            try await KeyReader(key: key.name, link: $0, isOriginal: false, takesLarge: takesLarge).read()
        }
    }

    /// Returns nil if the target has another type there, or may not be read.
    private func heldMembers(of type: CollectionType) async throws -> Int? {
        do {
            return try await target.withLink { try await $0.ask(type.commands.count, key: key.name) }.int.map(Int.init)
        } catch let refusal as ImportRefusal where ["WRONGTYPE", "NOPERM"].contains(refusal.code) {
            return nil
        }
    }
}
