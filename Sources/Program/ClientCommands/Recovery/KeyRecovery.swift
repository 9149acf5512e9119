// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineCommandSupport
import SynclineFormats
import SynclinePrimitives
import SynclineRESP

/// Writes the chosen keys of a backup into a running cluster, as any client would.
struct KeyRecovery: Sendable {
    enum Outcome {
        case created, replaced, merged, kept, expired
        /// A collection that stays as it is, though it lacks a part of the backup's.
        case incomplete(String)
    }

    private struct Job: KeyJob {
        let key: CacheKey
        var takesLarge = false
    }

    private static let pageKeys = 2_048

    let outcomes: BackupOutcomes
    let decryption: BackupDecryption
    let pattern: KeyPattern
    let targets: [(database: CacheDatabase, links: LinkPool)]
    let replaces: Bool
    /// Where existing lists get what they lack, or nil if no collection does.
    let mergesAt: ListEnd?
    let isDryRun: Bool

    func restore(_ shard: BackupShards.Shard, into report: inout KeyRecoveryReport) async throws {
        let store = outcomes.store(of: shard)
        for (database, links) in targets {
            var progress = KeyProgress(
                label: "shard \(shard.id.rawValue), database \(database.number)",
                total: store.figures(of: database).count
            )
            var cursor: UInt64 = 0
            repeat {
                let page = store.scan(cursor: cursor, count: Self.pageKeys, now: 0, in: database)
                let chosen = page.keys.filter { outcomes.isHome(shard.id, of: $0) && pattern.matches($0.name) }
                try await chosen.map { Job(key: $0) }.perform(
                    { try await restore($0, from: store, of: shard, to: links) },
                    collect: { report.count($0, as: $1) }
                )
                progress.advance(by: page.keys.count)
                cursor = page.next
            } while cursor != 0
        }
    }

    private func restore(_ job: Job, from store: CacheStore, of shard: BackupShards.Shard, to links: LinkPool)
        async throws -> Outcome
    {
        guard let stored = store.current(job.key) else { return .expired }
        let life = stored.expiresAt == 0 ? nil : shard.time(until: Expiry.time(of: stored.expiresAt))
        guard stored.expiresAt == 0 || life != nil else { return .expired }
        let exists = try await links.withLink { try await $0.ask("EXISTS", key: job.key.name) }.int != 0
        // A key that stays needs no decryption. A large collection may have a draft to remove.
        if exists, !replaces, stored.collection == nil { return .kept }
        let content = try content(of: stored, as: job.key, life: life)
        if content.isLarge, !job.takesLarge { throw KeyReader.TooLarge() }
        let writer = KeyWriter(key: job.key.name, content: content, target: links)
        if replaces || !exists { try await writer.requirePlace() }
        if replaces {
            if !isDryRun { try await writer.write() }
            return exists ? .replaced : .created
        }
        if isDryRun ? !exists : try await writer.create() { return .created }
        guard let collection = content.collection else { return .kept }
        let existing = ExistingCollection(
            key: job.key.name,
            old: collection,
            oldGroups: content.groups,
            end: mergesAt,
            takesLarge: job.takesLarge,
            isDryRun: isDryRun,
            target: links
        )
        if let outcome = try await existing.complete() { return outcome }
        // Workers have emptied it meanwhile.
        if isDryRun ? true : try await writer.create() { return .created }
        return .incomplete("clients keep removing and creating it; stop them, and run this command again")
    }

    private func content(of stored: CacheCurrent, as key: CacheKey, life: Int64?) throws -> KeyContent {
        guard let collection = stored.collection?.value else {
            return KeyContent(value: .string(try decryption.value(stored: stored.value ?? [], of: key)), life: life)
        }
        let groups = StreamGroups(storedIn: collection, now: UInt64(clamping: WallClock.milliseconds))
        return KeyContent(value: .collection(collection), life: life, groups: groups)
    }
}

/// What became of the chosen keys, or would become of them.
struct KeyRecoveryReport: SnakeCaseReport {
    let taken: String
    let dryRun: Bool
    private(set) var created = 0
    private(set) var replaced = 0
    private(set) var merged = 0
    private(set) var kept = 0
    private(set) var incomplete = 0
    private(set) var expired = 0
    private(set) var refused = 0
    /// Only these make the command fail.
    var problems: [String] = []
    var warnings: [String] = []

    init(taken: String, dryRun: Bool) {
        self.taken = taken
        self.dryRun = dryRun
    }

    var isEmpty: Bool { created + replaced + merged + kept + incomplete + expired + refused == 0 }

    mutating func count(_ key: CacheKey, as verdict: Result<KeyRecovery.Outcome, ImportRefusal>) {
        switch verdict {
        case .success(.created): created += 1
        case .success(.replaced): replaced += 1
        case .success(.merged): merged += 1
        case .success(.kept): kept += 1
        case .success(.incomplete(let reason)):
            incomplete += 1
            problems.append("\(key.quoted): \(reason)")
        case .success(.expired): expired += 1
        case .failure(let refusal):
            refused += 1
            problems.append("\(key.quoted): \(refusal.reason)")
        }
    }

    var text: String {
        let count = created + replaced + merged
        let done = dryRun ? "\(counted(count, "key")) would be restored" : counted(count, "key", were: "restored")
        let details = [
            ("replacing a newer value", replaced), ("merged with newer members", merged),
            ("left alone because they exist", kept), ("left alone, but without all members of the backup", incomplete),
            ("expired since the backup", expired), ("refused", refused),
        ]
        return "\(done) from the backup of \(taken)" + details.filter { $1 > 0 }.map { "\n\($0): \($1)" }.joined()
    }
}
