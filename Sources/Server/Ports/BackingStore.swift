// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclineCacheCore
package import SynclinePrimitives

/// The store behind the cache, if that is not the cluster itself. `RedisBackingStore` describes the calls.
///
/// Any thread may call it. Each completion is called exactly once, and never before the call has returned.
package protocol BackingStore: Sendable {
    typealias Completion<Value> = @Sendable (Result<Value, BackingStoreError>) -> Void

    var isConnected: Bool { get }
    /// The number of shards for which it has reported a loss.
    var lossCount: UInt64 { get }

    func raiseFence(_ shard: ShardID, epoch: UInt64, completion: @escaping Completion<BackingStoreFence>)
    func fetch(_ shard: ShardID, _ key: CacheKey, completion: @escaping Completion<BackingStoreEntry?>)
    func store(
        _ shard: ShardID,
        epoch: UInt64,
        _ writes: [BackingStoreWrite],
        completion: @escaping @Sendable ([Result<Void, BackingStoreError>]) -> Void
    )
    func scan(
        _ shard: ShardID,
        cursor: BackingStoreCursor?,
        count: Int,
        in database: CacheDatabase,
        completion: @escaping Completion<BackingStorePage>
    )
    func removeAll(
        _ shard: ShardID,
        epoch: UInt64,
        through: CacheVersion,
        in databases: DatabaseSet,
        completion: @escaping Completion<UInt64>
    )
    func stop() -> EventLoopFuture<Void>
}
