// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineCommandSupport
import SynclineRESP

/// Replaces one key of the target, so that it never stays with a part of its new value.
struct KeyWriter {
    let key: [UInt8]
    let content: KeyContent
    let target: LinkPool

    /// - Parameter isTaken: Whether the key may have a value that a failure must not destroy.
    func write(isTaken: Bool) async throws {
        switch content.value {
        case .string(let bytes):
            try await target.withLink { link in
                let expiry = RedisWords(content.remaining.map { "PX \($0)" } ?? "")
                try await link.send([RedisWords("SET", key: key) + [bytes] + expiry])
            }
        case .collection where !content.isLarge:
            let building =
                [RedisWords("MULTI"), RedisWords("DEL", key: key)] + content.batches(building: key).joined()
            try await target.withLink { try await $0.send(building + [expiry(of: key), RedisWords("EXEC")]) }
        case .collection(let collection):
            Console.status("writing a large collection; Ctrl-C takes effect after it")
            try await Signals.postponingTermination {
                // Even a draft that is too large for RENAME shows that the store takes the value.
                let needsDraft = isTaken || collection.bytes <= CollectionLimits().writeBytes
                if needsDraft, try await target.withLink({ try await replace(byDraftOf: collection, over: $0) }) {
                    return
                }
                try await target.withLink { try await build(collection, as: key, over: $0) }
            }
        }
    }

    func writeExpiry() async throws { try await target.withLink { try await $0.send([expiry(of: key)]) } }

    /// It begins like the key, for grants and policies. It is the same in each run, which so removes what a killed
    /// one has left.
    private var draft: [UInt8] {
        let suffix = Array(":syncline-import:\(CacheKey(key).hash)".utf8)
        return key.prefix(CacheLimits.keyBytes - suffix.count) + suffix
    }

    /// Returns false if the target cannot rename the draft.
    private func replace(byDraftOf collection: CollectionValue, over link: ImportLink) async throws -> Bool {
        try await build(collection, as: draft, over: link)
        let renamed = try await unlessRefused { try await link.send([RedisWords("RENAME") + [draft, key]]) }
        if renamed == nil { try await link.ask("DEL", key: draft) }
        return renamed != nil
    }

    private func build(_ collection: CollectionValue, as name: [UInt8], over link: ImportLink) async throws {
        do {
            try await link.ask("DEL", key: name)
            for batch in content.batches(building: name) { try await link.send(batch) }
            try await requireWhole(collection, as: name, over: link)
            try await link.send([expiry(of: name)])
        } catch {
            // A part of a collection would pass for the whole.
            _ = try? await link.ask("DEL", key: name)
            throw error
        }
    }

    private func requireWhole(_ collection: CollectionValue, as name: [UInt8], over link: ImportLink) async throws {
        do {
            guard try await link.ask(collection.type.commands.count, key: name).int == Int64(collection.count) else {
                throw ImportRefusal(reason: "it was evicted or changed in Syncline while it was written")
            }
        } catch let refusal as ImportRefusal where refusal.code == "NOPERM" {
            // A token that may only write gets a warning at the end.
        }
    }

    private func expiry(of name: [UInt8]) -> RedisWords {
        content.remaining.map { RedisWords("PEXPIRE", key: name, then: "\($0)") } ?? RedisWords("PERSIST", key: name)
    }
}
