// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives

/// The leader's part in batches, which its loop runs before it flushes the replica. All functions are mutating so that
/// the replica is not copied.
extension Replica {
    package mutating func hasRunnableBatch() -> Bool { halted == nil && leadership.home.hasRunnableBatch() }

    /// Returns the batch that is to run. No other step may come before `finishBatch`, and the time must stand still.
    package mutating func nextBatch(now: Instant, into effects: inout ReplicaEffects) -> CacheBatch? {
        defer { emitHome(now, &effects) }
        return leadership.home.nextBatch(homeContext(now), into: &leadership.homeEffects)
    }

    package mutating func value(forBatch key: CacheKey, now: Instant) -> LineData? {
        leadership.home.value(of: key, in: state.cache.store, of: shard, stamp: clock.stamp(at: now))
    }

    package mutating func scan(
        forBatch slot: (number: Int, among: Int),
        from cursor: UInt64,
        count: Int,
        in database: CacheDatabase,
        only type: KeyType?,
        now: Instant
    ) -> CacheStorePage? {
        leadership.home.scan(slot, from: cursor, count: count, in: database, only: type, homeContext(now))
    }

    package mutating func count(forBatchIn database: CacheDatabase, now: Instant) -> KeyFigures? {
        guard let count = leadership.home.count(in: database, homeContext(now)) else { return nil }
        var figures = KeyFigures(state.cache.store.figures(of: database), stamp: clock.stamp(at: now))
        figures.count = UInt64(count)
        return figures
    }

    package mutating func uncommittedKeyCount() -> Int { leadership.home.uncommittedKeyCount() }

    package mutating func batchWantsEvents() -> Bool { leadership.home.hasFeeds() }

    package mutating func dateOfBatch(now: Instant) -> UInt64 { clock.stamp(at: now) &+ state.cache.dateOrigin }

    package mutating func versionOfBatch(now: Instant) -> CacheVersion { leadership.home.nextVersion(homeContext(now)) }

    package mutating func finishBatch(
        _ outcome: consuming BatchOutcome?,
        now: Instant,
        into effects: inout ReplicaEffects
    ) {
        leadership.home.finishBatch(
            outcome,
            in: shard,
            keepsHistory: state.cache.keepsHistory,
            homeContext(now),
            into: &leadership.homeEffects
        )
        emitHome(now, &effects)
    }

    /// Returns false if the log has had the batch, which is then answered from the request table.
    mutating func isNew(_ batch: CacheBatch, from sender: CacheMember) -> Bool {
        let known = state.requests.lookup(batch.id)
        guard known != .new, !PlantedBatchBug.batchRunsAgain.isPlanted else { return true }
        if case .done(.cache(.ran(let answer))) = known {
            leadership.home.replay(batch, from: sender, answer: answer, into: &leadership.homeEffects)
        }
        return false
    }
}
