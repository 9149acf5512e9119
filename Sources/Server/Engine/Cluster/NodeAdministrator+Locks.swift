// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

extension NodeAdministrator {
    /// The most time that one node spends on a search, and roughly the most bytes that it returns.
    private static let searchTime = Interval.milliseconds(2_000)
    private static let searchBytes = 2 << 20
    private static let locksPerPage = 64

    package func findLocks(_ search: LockSearch) async -> FoundLocks {
        let first = context.loops[0]
        let sources = (try? await first.loop.submit { first.lockSources() }.get()) ?? [:]
        let answers: [NodeID: FoundLocks] = await ask(sources.map { ($0.key, .findLocks(search, $0.value)) })
        let locks = answers.values.flatMap(\.locks).sorted { (one: ObjectView, other: ObjectView) in
            (other.waiterCount, one.namespace, one.name) < (one.waiterCount, other.namespace, other.name)
        }
        var found = FoundLocks.vacant
        found.locks = Array(locks.prefix(search.limit))
        found.isTruncated = locks.count > search.limit || answers.values.contains(where: \.isTruncated)
        found.staleShards = sources.flatMap { answers[$0.key]?.staleShards ?? $0.value }.sorted()
        return found
    }

    /// Each page is a task of its own on the shard's loop, so that other work goes on between them.
    func findOwnLocks(_ search: LockSearch, in shards: [ShardID]) async -> FoundLocks {
        let deadline = context.clock.now() + Self.searchTime
        var (found, bytes, seen) = (FoundLocks.vacant, 0, Set<[Name]>())
        found.staleShards = Array(Set(shards).subtracting(context.board.led))
        for contended in [true, false] {
            for shard in shards {
                var cursor: UInt64 = 0
                repeat {
                    guard found.locks.count <= search.limit, bytes < Self.searchBytes, context.clock.now() < deadline
                    else {
                        found.isTruncated = true
                        return found
                    }
                    guard let page = await page(search, shard, contended, cursor) else { break }
                    // A lock that loses its last waiter meanwhile is met twice.
                    found.locks += page.views.filter { seen.insert([$0.namespace, $0.name]).inserted }
                    bytes += page.views.payload.count
                    cursor = page.cursor
                } while cursor != 0
            }
        }
        return found
    }

    private typealias Page = (views: [ObjectView], cursor: UInt64)

    private func page(_ search: LockSearch, _ shard: ShardID, _ contended: Bool, _ cursor: UInt64) async -> Page? {
        let loop = context.loop(ofShard: shard)
        return try? await loop.loop.submit { () -> Page? in
            guard Int(shard.rawValue) < loop.hosted.count, let hosted = loop.trusted(shard) else { return nil }
            return hosted.replica.state.locks.search(
                contended: contended,
                cursor: cursor,
                limit: Self.locksPerPage,
                stamp: hosted.isLeader ? hosted.replica.cacheStamp(loop.clock.now()) : hosted.replica.state.stamp,
                matches: search.matches
            )
        }.get()
    }
}

extension ShardLoop {
    /// Chooses who is asked for each shard's locks: its leader if possible, and otherwise any replica.
    fileprivate func lockSources() -> [NodeID: [ShardID]] {
        Dictionary(grouping: map.shardIDs) { shard in
            let leader = context.board.leader(of: shard) ?? router.leader(of: shard)
            if let leader, canAsk(leader) { return leader }
            return map[shard].voters.first(where: canAsk) ?? context.node
        }
    }
}
