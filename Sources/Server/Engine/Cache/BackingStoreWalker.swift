// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

/// A page of the keys that Redis has of a shard, or their number: of those that the state does not hold.
struct BackingStoreWalker: Sendable {
    private static let pageCount = 1_000

    let loop: ShardLoop
    let shard: ShardID
    let epoch: UInt64
    let walk: BackingStoreWalk

    func begin(_ owner: LoopBackingStore) {
        switch walk.kind {
        case .count: count(owner, nil, 0)
        case .scan(let number, let count):
            // What stands there from before a FLUSHALL is not named; what has been written since is still held.
            guard owner.state(shard)?.clearings.pending.has(walk.database) != true else {
                return end(owner, .page([], next: 0))
            }
            scan(owner, owner.walks.cursor(number, of: shard), count) { owner, page in
                end(owner, .page(page.keys, next: page.next.map { owner.walks.number(of: $0, in: shard) } ?? 0))
            }
        }
    }

    /// Exact while nothing changes; a key that SCAN names twice is counted twice.
    private func count(_ owner: LoopBackingStore, _ cursor: BackingStoreCursor?, _ sum: UInt64) {
        guard let state = owner.state(shard), !state.clearings.pending.has(walk.database) else {
            return end(owner, .count(0))
        }
        scan(owner, cursor, Self.pageCount) { owner, page in
            guard let state = owner.state(shard) else { return }
            let sum = sum + UInt64(page.keys.count { !state.holds($0) })
            if let next = page.next { count(owner, next, sum) } else { end(owner, .count(sum)) }
        }
    }

    private func scan(
        _ owner: LoopBackingStore,
        _ cursor: BackingStoreCursor?,
        _ count: Int,
        then next: @escaping @Sendable (LoopBackingStore, BackingStorePage) -> Void
    ) {
        owner.redis.scan(shard, cursor: cursor, count: count, in: walk.database) { result in
            loop.later(shard, epoch) { found in
                switch result {
                case .success(let page): next(found.owner, page)
                case .failure(let error): end(found.owner, .failed(reason: "Redis failed: \(error)"))
                }
            }
        }
    }

    private func end(_ owner: LoopBackingStore, _ result: BackingStoreWalk.Result) {
        owner.step(shard, .walked(walk, result))
    }
}
