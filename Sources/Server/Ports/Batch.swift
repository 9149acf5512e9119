// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore

package protocol DateSource: AnyObject {
    /// The milliseconds since 1970.
    var today: UInt64 { get }
}

/// Where a transaction finds its keys without waiting: in the node's lines, or at their leader.
package protocol KeySource: DateSource {
    /// Returns nil if the key cannot be had at once. The transaction is then undone.
    func value(of key: CacheKey) -> LineData?
}

/// The newest values of a shard's keys, which its leader lends to one batch.
package protocol LeaderKeys: KeySource {
    /// The version that the batch's changes will have.
    var version: CacheVersion { get }
    /// Whether anybody listens to keyspace events or follows prefixes.
    var wantsEvents: Bool { get }

    /// These three answer for the whole cluster. They return nil if they cannot, and the transaction is then undone.
    func count(in database: CacheDatabase) -> KeyFigures?
    func keys(in database: CacheDatabase) -> [CacheKey]?
    func page(from cursor: UInt64, count: Int, in database: CacheDatabase, only type: KeyType?) -> CachePage?
}

/// Commands that are to run at the leader of their keys. They may run several times, and only the last run counts.
package protocol Batch: AnyObject {
    /// Whether the outcome is still asked for after `unknown`, so that what the pops have taken can be put back.
    var hasPops: Bool { get }

    /// Runs them if the sender's own loop leads, and keeps the results. Returns nil if they have not come to their end.
    func run(on keys: any LeaderKeys) -> BatchOutcome?

    /// Returns what a `BatchRunner` needs to run them elsewhere. It is never empty.
    func encoded() -> [UInt8]
}

/// Runs an encoded batch, and answers with its encoded results.
package typealias BatchRunner = (_ body: [UInt8], _ keys: any LeaderKeys) -> BatchOutcome?
