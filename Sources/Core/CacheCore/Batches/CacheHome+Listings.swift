// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Lets the running batch list the newest keys of a shard that has all of them (`ListingBarrier`).
extension CacheHome {
    /// Must be asked before an entry of this home is put into the log. Returns true if the home keeps it for later.
    package mutating func defers(_ proposal: HomeProposal) -> Bool { barrier.defers(proposal) }

    /// Returns a page as `CacheStore.scan` does, or nil if the batch cannot go on.
    package mutating func scan(
        _ slot: (number: Int, among: Int),
        from cursor: UInt64,
        count: Int,
        in database: CacheDatabase,
        only type: KeyType?,
        _ context: HomeContext
    ) -> CacheStorePage? {
        guard mayList(context) else { return nil }
        var page = context.store.scan(
            cursor: cursor,
            count: count,
            now: context.stamp,
            in: database,
            only: type,
            of: slot
        )
        guard !PlantedBatchBug.uncommittedKeysUnlisted.isPlanted else { return page }
        let positions = cursor..<(page.next == 0 ? SlotPlace.end : page.next)
        page.keys.removeAll { uncommitted.value(of: $0) != nil }
        uncommitted.visitChanges(in: database) { key, value in
            guard positions.contains(SlotPlace.position(of: key.hash)),
                KeyLayout.slot(of: key.hash, count: slot.among) == slot.number,
                value.value != nil, !value.isExpired(context.stamp),
                type == nil || type == KeyType(value.collection?.type)
            else { return }
            page.keys.append(key)
        }
        return page
    }

    /// Returns the number of the database's keys, or nil if the batch cannot go on.
    package mutating func count(in database: CacheDatabase, _ context: HomeContext) -> Int? {
        guard mayList(context) else { return nil }
        var count = context.store.figures(of: database).count
        uncommitted.visitChanges(in: database) { key, value in
            count += (value.value == nil ? 0 : 1) - (context.store.holds(key) ? 1 : 0)
        }
        return count
    }

    /// The number of keys that each page and count looks at beside those of the store.
    package mutating func uncommittedKeyCount() -> Int { uncommitted.keyCount }

    /// Notes the obstacle if the running batch cannot list.
    private mutating func mayList(_ context: HomeContext) -> Bool {
        guard !batches.hasListed else { return true }
        let hasAllKeys = mover.slots.map { $0.layout.onlyShard == $0.own } ?? (configuration.shardCount == 1)
        guard hasAllKeys, !mover.isMoving, let id = batches.first?.batch.id else {
            batches.obstacle = .elsewhere
            return false
        }
        batches.hasListed = barrier.isTurn(of: id) && isSettled(context)
        if !batches.hasListed { batches.obstacle = .unsettled }
        return batches.hasListed
    }

    /// Whether all changes apart from write sets are applied, and known to every node with a copy.
    private func isSettled(_ context: HomeContext) -> Bool {
        guard !PlantedBatchBug.listingUnsettled.isPlanted else { return true }
        return proposals.hasOnlyWriteSets && barrier.overdueCount == 0 && transactions.proposed.isEmpty
            && context.transactions.preparedCount == 0
            && !open.contains { isApplied(directory[$0.value]?.lineOperation) }
    }

    func isApplied(_ lineOperation: HomeOperation?) -> Bool {
        if case .applied? = lineOperation?.log { return true }
        guard case .group(let id)? = lineOperation?.work.kind, case .applied? = transactions.groups[id]?.stage else {
            return false
        }
        return true
    }

    /// Ends a round of listings, and begins the next when the shard has settled.
    @inline(never) mutating func advanceListings(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard !barrier.hasAdmitted, !uncommitted.hasListing else { return }
        // A transaction in pieces needs further entries to come to its end.
        let isWanted = barrier.hasWaiting && context.transactions.preparedCount == 0
        effects.proposals += barrier.endRound(staysClosed: isWanted)
        guard isWanted, isSettled(context) else { return }
        for id in barrier.admit() { batches.wake(id) }
    }
}
