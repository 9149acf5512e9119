// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// What the node's census and its peers have been told of a replica's part of the store.
struct StoreStanding {
    var counted: StoreReport?
    var admittedBytes = 0
    var sent: StoreReport?
    var sentAt = Instant.zero
    /// The node whose store had no room when this leader last asked to move keys.
    var awaitedHolder: NodeID?
}

/// Keeps the node's `StoreCensus` in step with the replicas and with the other nodes, and tells each home its room.
extension ShardLoop {
    private static let reportPause = Interval.milliseconds(100)

    var hasStore: Bool { backingStore == nil }

    func storeLimit(of hosted: HostedReplica) -> Int {
        min(
            hosted.replica.leadership.home.agreedLimit ?? context.configuration.replica.maxCacheBytes,
            StoreRoom.maxBytes
        )
    }

    func placeStore() {
        context.cache.census.withLock { [map] in $0.place(map.shards.map(\.holders)) }
        upkeep?.slotsToSpread = map.isSpreadingKeys ? map.slotsToMove : nil
    }

    /// Lets the first loop know the sizes of the shards that are led here.
    func shareSizes(of leaders: [HostedReplica]) {
        let sizes = leaders.filter { $0.replica.isReadyLeader }.map(\.size)
        context.sizes.withLock { $0[index] = sizes }
    }

    /// Due before a step in which a home may admit writes.
    func tellRoom(to hosted: HostedReplica) {
        context.cache.census.withLock { $0.update(&hosted.replica.storeRoom, of: hosted.shard) }
    }

    /// Due after such a step, and before the replies of a turn leave.
    func countStore(of hosted: HostedReplica, now: Instant) {
        let (report, admitted, hasState) = hosted.replica.storeFigures()
        guard report != hosted.store.counted || admitted != hosted.store.admittedBytes, hasStore else { return }
        hosted.store.counted = report
        hosted.store.admittedBytes = admitted
        let mostKept = context.cache.census.withLock { census in
            if hasState { census.note(report, isOfLeader: hosted.isLeader, now: now) }
            census.note(admittedBytes: admitted, by: hosted.shard)
            return census.mostKeptBytes
        }
        guard hosted.isLeader, hasState else { return }
        // Followers apply an entry only with the next heartbeat, and a client that has made room writes before that.
        let limit = context.configuration.replica.maxCacheBytes
        let hasMadeRoom = mostKept > limit / 2 && report.keptBytes < hosted.store.sent?.keptBytes ?? 0
        let tolerance = limit / 16 / self.hosted.count
        let isClose = hosted.store.sent.map { report.isClose(to: $0, within: tolerance) } ?? (report.bytes <= tolerance)
        if hasMadeRoom || !isClose { send(report, of: hosted, now: now) { _ in true } }
    }

    /// Due on each tick.
    func watchStore(_ now: Instant) {
        guard hasStore else { return }
        if let upkeep {
            let limit = min(context.configuration.replica.maxCacheBytes, StoreRoom.maxBytes)
            let slots = upkeep.slotsToSpread
            let isOutrun = context.cache.census.withLock { $0.watchSpread(slotsLeft: slots, limit: limit, now: now) }
            if isOutrun { context.budget.commits.pause() }
        }
        let evicts = context.configuration.replica.limits.cachePolicies.evicts
        if evicts { context.cache.census.withLock { $0.expire(now: now) } }
        var plan: (limit: Int, orders: OrderedMap<ShardID, StoreOrder>)?
        for case let hosted? in hosted where hosted.isLeader {
            if evicts, case let limit = storeLimit(of: hosted), plan?.limit != limit {
                plan = (limit, context.cache.census.withLock { $0.orders(limit: limit) })
            }
            let order = plan?.orders[hosted.shard]
            hosted.replica.storeRoom.order = order
            if order != nil || hosted.replica.waitsForRoom() { step(hosted.shard, .cache(.room)) }
            guard let report = hosted.store.counted else { continue }
            let isTold = hosted.store.sent.map(report.hasFigures) ?? false
            let pause = isTold ? StoreCensus.reportInterval : order == nil ? Self.reportPause : .zero
            guard now >= hosted.store.sentAt + pause else { continue }
            context.cache.census.withLock { $0.note(report, isOfLeader: true, now: now) }
            // A voter knows the size from its own replica.
            send(report, of: hosted, now: now) { evicts || !map[hosted.shard].voters.contains($0) }
        }
    }

    private func send(_ report: StoreReport, of hosted: HostedReplica, now: Instant, to isTold: (NodeID) -> Bool) {
        hosted.store.sent = report
        hosted.store.sentAt = now
        for peer in peerVersions.keys where isTold(peer) { enqueue(.store(report), to: peer) }
    }
}
