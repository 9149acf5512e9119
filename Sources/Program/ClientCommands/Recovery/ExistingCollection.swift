// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclineCommandSupport
import SynclineRESP

/// A collection of a backup whose key exists in the cluster, perhaps only because a client has made it anew.
struct ExistingCollection {
    /// Up to this size the missing members are added in place, which works however busy the key is.
    private static let addedMembers = 250_000
    private static let addedBytes = 64 << 20
    /// A list is read at once if it can be, since workers would move its elements from one page to another.
    private static let listPage = 1 << 20
    private static let maxAttempts = 5

    let key: [UInt8]
    let old: CollectionValue
    let oldGroups: StreamGroups
    /// Where the missing members go, or nil if they are only reported.
    let end: ListEnd?
    let takesLarge: Bool
    let isDryRun: Bool
    let target: LinkPool

    /// Returns nil if the key has gone meanwhile.
    func complete() async throws -> KeyRecovery.Outcome? {
        for _ in 0..<Self.maxAttempts {
            do { return try await target.withLink { try await attempt(over: $0) } } catch is Overtaken {}
        }
        return .incomplete("clients keep changing it; stop them, and run this command again")
    }

    private struct Overtaken: Error {}

    private func attempt(over link: ImportLink) async throws -> KeyRecovery.Outcome? {
        guard end != nil, !isDryRun else { return try await mend(over: link) }
        try await link.ask("WATCH", key: key)
        do {
            let outcome = try await mend(over: link)
            try await link.ask("UNWATCH")
            return outcome
        } catch {
            // The next key gets this connection.
            _ = try? await link.ask("UNWATCH")
            throw error
        }
    }

    private func mend(over link: ImportLink) async throws -> KeyRecovery.Outcome? {
        var reader = KeyReader(key: key, link: link, isOriginal: false, takesLarge: takesLarge)
        if old.type == .list {
            // Many keys are read side by side, so a long list has to wait for its turn.
            let bytes = takesLarge ? 0 : try await link.ask("MEMORY USAGE", key: key).int ?? 0
            guard bytes <= CollectionValue.batchBytes else { throw KeyReader.TooLarge() }
            reader.pageMembers = Self.listPage
        }
        guard let present = try await reader.read() else { return nil }
        guard let value = present.collection, value.type == old.type else {
            return .incomplete("it exists with another type now; rename it, or overwrite it with --replace")
        }
        let gap = try CollectionGap(between: (old, oldGroups), and: (value, present.groups), end: end ?? .right)
        guard !gap.isEmpty else { return .kept }
        guard !gap.hasReusedIDs else {
            return .incomplete("its ids stand for other entries now; rename it, or overwrite it with --replace")
        }
        guard end != nil else {
            let lacked =
                gap.missing.count > 0
                ? "\(gap.missing.count) of the backup's \(counted(old.count, "member"))"
                : "\(counted(gap.missingGroups.count, "consumer group")) of the backup"
            return .incomplete("it exists, but lacks \(lacked); add them with --merge, or overwrite it with --replace")
        }
        if isDryRun { return .merged }
        let isSure = old.type != .list || value.count < Self.listPage && value.bytes <= Self.addedBytes
        if old.type != .stream, isSure, gap.missing.count <= Self.addedMembers, gap.missing.bytes <= Self.addedBytes {
            try await link.send(
                [RedisWords("UNWATCH"), RedisWords("MULTI")] + gap.additions(to: key) + [RedisWords("EXEC")]
            )
            return .merged
        }
        let union = try gap.union(life: present.remaining)
        if union.isLarge, !takesLarge { throw KeyReader.TooLarge() }
        let writer = KeyWriter(key: key, content: union, target: target)
        guard try await writer.replace(over: link, isWatched: true) else { throw Overtaken() }
        return .merged
    }
}
