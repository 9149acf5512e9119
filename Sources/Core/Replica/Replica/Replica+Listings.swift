// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// A count or a scan of keys waits here for the transactions that were prepared when it came.
struct WaitingListing: Sendable {
    static let maxCount = 4_096

    let query: CacheQuery
    let node: NodeID
    /// Commits that are prepared after this entry do not hold it up, or a busy shard would never answer.
    let index: UInt64
    var heardAt: Instant
}

/// A client is told that its transaction is done before the other shards have finished it. Counts and scans take no
/// lines, so they would otherwise miss the keys that the client has just written.
extension Replica {
    /// Returns false if the query may be answered at once.
    mutating func awaitTransactions(
        _ query: CacheQuery,
        _ id: RequestID,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) -> Bool {
        guard leadership.listings.modify(id, { $0.heardAt = now }) == nil else { return true }
        guard state.cache.transactions.preparedCount > 0 else { return false }
        if leadership.listings.count < WaitingListing.maxCount {
            leadership.listings[id] = WaitingListing(
                query: query,
                node: from,
                index: state.cache.version(at: state.applied).index,
                heardAt: now
            )
        } else {
            reply(.answer(.busy(reason: "too many scans are waiting for transactions")), id, to: from, &effects)
        }
        return true
    }

    /// Runs when an entry of a transaction has been applied.
    mutating func answerListings(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.listings.isEmpty else { return }
        let oldest = state.cache.transactions.oldestPrepared ?? .max
        for (id, listing) in leadership.listings where listing.index < oldest {
            leadership.listings[id] = nil
            answerAtOnce(listing.query, id, from: listing.node, now, &effects)
        }
    }
}
