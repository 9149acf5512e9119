// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineFormats
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

/// Ends the transactions and the moves of keys that a backup has caught under way, as a restored cluster would. That
/// takes a look at all shards, which also shows that the file is whole before anything is written.
struct BackupOutcomes {
    private(set) var warnings: [String] = []
    private var ledgers: [TransactionLedger] = []
    private var layout: KeyLayout
    /// What a backup without a quorum needs in addition.
    private var repairs: [[CacheCommand]] = []
    private let position: LogIndex

    init(path: String) throws {
        var shards = try BackupShards(path: path)
        let header = shards.header
        guard !header.usesRedis else {
            throw BackupError(
                "the backup's cluster kept its keys in a backing Redis, so the backup lacks most of them",
                "start a Redis from that one's own backup, and take the keys from there"
            )
        }
        let now = UInt64(clamping: WallClock.milliseconds / 1_000)
        guard let point = RestorePoint(time: max(now, header.time) + 1) else {
            throw BackupError("the date of this machine or of the backup is not plausible", "check the clock")
        }
        position = point.index
        layout = KeyLayout(slots: Int(header.shardCount))
        var repair = TransactionRepair()
        while let shard = try shards.next() {
            let cache = shard.state.cache
            ledgers.append(cache.transactions)
            for place in cache.slots?.layout.places ?? [] { layout.learn(place) }
            if header.isSalvaged { repair.add(cache, stamp: shard.state.stamp) }
        }
        guard header.isSalvaged else { return }
        repairs = repair.plan(after: position).commands
        warnings.append("the backup had no quorum, so it may lack the last writes")
    }

    /// Whether this shard's copy of the key is the one that counts.
    func isHome(_ shard: ShardID, of key: CacheKey) -> Bool { layout.shard(of: key.hash) == shard }

    func store(of shard: BackupShards.Shard) -> CacheStore {
        var cache = shard.state.cache
        cache.follow(.newest)
        cache.restore(at: position)
        var index = position
        func apply(_ command: CacheCommand) {
            var effects = CacheEffects()
            index = index.next
            _ = cache.apply(command, index: index, stamp: shard.state.stamp, into: &effects)
        }
        for command in repairs.dropFirst(Int(shard.id.rawValue)).first ?? [] { apply(command) }
        for (id, decider) in cache.transactions.deciders {
            let isCommitted = ledgers.dropFirst(Int(decider.rawValue)).first?.isDecided(id) == true
            // A large transaction ends piece by piece.
            while cache.transactions.isPrepared(id) { apply(.commit(.finish(id, isCommitted: isCommitted))) }
        }
        return cache.store
    }
}
