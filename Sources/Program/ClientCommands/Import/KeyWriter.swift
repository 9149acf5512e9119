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

    func write() async throws {
        switch content.value {
        case .string(let bytes): try await target.withLink { try await $0.send([setting(bytes)]) }
        case .collection: try await target.withLink { try await replace(over: $0, isWatched: false) }
        }
    }

    /// Makes the collection appear in one step. Returns false, and changes nothing, if the connection watches the key
    /// and a client has written it.
    func replace(over link: ImportLink, isWatched: Bool) async throws -> Bool {
        guard let collection = content.collection, content.isLarge else {
            return try await link.send(transaction).last?.elements != nil
        }
        var isReplaced = false
        try await uninterrupted {
            try await build(collection, over: link)
            isReplaced = try await renameDraft(over: link, isWatched: isWatched)
        }
        return isReplaced
    }

    /// Returns false, and changes nothing, if the key exists, even if a client creates it meanwhile.
    func create() async throws -> Bool {
        switch content.value {
        case .string(let bytes):
            return try await target.withLink { try await $0.send([setting(bytes) + RedisWords("NX")])[0].string != nil }
        case .collection where !content.isLarge: return try await target.withLink(createByTransaction)
        case .collection(let collection):
            var isCreated = false
            try await uninterrupted {
                isCreated = try await target.withLink { try await create(byDraftOf: collection, over: $0) }
            }
            return isCreated
        }
    }

    /// Throws if a collection's key is under an encrypted prefix, which a transaction would say only after it has
    /// deleted the old value. No read tells, so this is a write whose condition never holds.
    func requirePlace() async throws {
        guard content.collection != nil else { return }
        do {
            try await target.withLink { try await $0.ask("ZADD", key: key, then: "XX GT -inf none") }
        } catch let refusal as ImportRefusal where refusal.isOfRequest && refusal.code != "UNSUPPORTED" {
            return
        }
    }

    func writeExpiry() async throws { try await target.withLink { try await $0.send([expiry(of: key)]) } }

    private func setting(_ bytes: [UInt8]) -> RedisWords {
        RedisWords("SET", key: key) + [bytes] + RedisWords(content.remaining.map { "PX \($0)" } ?? "")
    }

    private var transaction: [RedisWords] {
        let building = [RedisWords("MULTI"), RedisWords("DEL", key: key)] + content.batches(building: key).joined()
        return building + [expiry(of: key), RedisWords("EXEC")]
    }

    private func uninterrupted(_ body: () async throws -> Void) async rethrows {
        Console.status("writing a large collection; Ctrl-C takes effect after it")
        try await Signals.postponingTermination(during: body)
    }

    private func createByTransaction(over link: ImportLink) async throws -> Bool {
        guard try await link.send([RedisWords("WATCH", key: key), RedisWords("EXISTS", key: key)])[1].int == 0 else {
            try await link.ask("UNWATCH")
            return false
        }
        guard try await link.send(transaction).last?.elements != nil else {
            // The next attempt sees whether the key is still there.
            throw ImportRefusal(reason: "BUSY clients keep changing a key that is to be restored")
        }
        return true
    }

    private func create(byDraftOf collection: CollectionValue, over link: ImportLink) async throws -> Bool {
        // A killed run may have left its draft.
        guard try await link.send([RedisWords("DEL", key: draft), RedisWords("EXISTS", key: key)])[1].int == 0 else {
            return false
        }
        try await build(collection, over: link)
        do {
            if try await link.send([RedisWords("RENAMENX") + [draft, key]])[0].int == 1 { return true }
        } catch let refusal as ImportRefusal where refusal.isOfRequest {
            try await link.ask("DEL", key: draft)
            throw refusal
        }
        try await link.ask("DEL", key: draft)
        return false
    }

    /// It begins like the key, for grants and policies. It is the same in each run, which so removes what a killed
    /// one has left.
    private var draft: [UInt8] {
        let suffix = Array(":syncline-import:\(CacheKey(key).hash)".utf8)
        return key.prefix(CacheLimits.keyBytes - suffix.count) + suffix
    }

    private func renameDraft(over link: ImportLink, isWatched: Bool) async throws -> Bool {
        let rename = RedisWords("RENAME") + [draft, key]
        do {
            let answers = try await link.send(isWatched ? [RedisWords("MULTI"), rename, RedisWords("EXEC")] : [rename])
            if answers.last?.isNull == false { return true }
        } catch let refusal as ImportRefusal where refusal.isOfRequest {
            try await link.ask("DEL", key: draft)
            // A token that may only write cannot rename, and a hosted Redis may lack the command.
            guard !isWatched, ["NOPERM", "ERR"].contains(refusal.code) else { throw refusal }
            return try await link.send(transaction).last?.elements != nil
        }
        try await link.ask("DEL", key: draft)
        return false
    }

    /// Under its own name, clients would take jobs from a half, and their own would be lost if it had to begin anew.
    private func build(_ collection: CollectionValue, over link: ImportLink) async throws {
        let draft = draft
        do {
            try await link.ask("DEL", key: draft)
            for batch in content.batches(building: draft) { try await link.send(batch) }
            try await requireWhole(collection, as: draft, over: link)
            try await link.send([expiry(of: draft)])
        } catch {
            _ = try? await link.ask("DEL", key: draft)
            throw error
        }
    }

    private func requireWhole(_ collection: CollectionValue, as name: [UInt8], over link: ImportLink) async throws {
        do {
            guard try await link.ask(collection.type.commands.count, key: name).int == Int64(collection.count) else {
                throw ImportRefusal(reason: "it was evicted or changed in \(target.name) while it was written")
            }
        } catch let refusal as ImportRefusal where refusal.code == "NOPERM" {
            // A token that may only write gets a warning at the end.
        }
    }

    private func expiry(of name: [UInt8]) -> RedisWords {
        content.remaining.map { RedisWords("PEXPIRE", key: name, then: "\($0)") } ?? RedisWords("PERSIST", key: name)
    }
}
