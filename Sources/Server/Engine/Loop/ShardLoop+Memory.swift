// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineLockCore
import SynclineLoopSupport
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineTelemetry

extension ShardLoop {
    /// The memory of an idle connection without TLS. Its large requests and replies count in the budget.
    private static let connectionBytes = 8 << 10

    /// Without a limit, the sum of the shares must still be a number.
    func storeShare(of hosted: HostedReplica) -> Int {
        min(hosted.replica.leadership.home.agreedLimit ?? context.configuration.replica.maxCacheBytes, 1 << 46)
    }

    /// This loop's part of the node's account. The first loop also counts what all share.
    var memoryFigures: MemoryFigures {
        var figures = MemoryFigures()
        for case let hosted? in hosted {
            let share = storeShare(of: hosted)
            let store = hosted.replica.state.cache.store
            let home = hosted.replica.leadership.home.memoryBytes
            let queues = hosted.replica.state.queues.memoryBytes
            let locks = hosted.replica.state.locks.memoryBytes
            figures[.store] += store.memoryBytes + home.store
            figures[.copies] += home.copies
            figures[.log] += hosted.replica.raft.logMemoryBytes
            figures[.queues] += queues
            figures[.locks] += locks
            figures.storeBytes += store.bytes
            figures.storeLimit += share
            figures.types.add(store.figuresByType)
            figures[.requests] += hosted.replica.leadership.drafts.bytes
            // A snapshot has neither indexes nor padding.
            figures.largestSnapshot = max(figures.largestSnapshot, store.bytes + (queues + locks) * 2 / 3)
            guard !store.isWrittenBack else { continue }
            figures.fullestShare = max(
                figures.fullestShare,
                Double(store.bytes - store.evictableBytes)
                    / Double(max(1, share + (store.hasCollections ? hosted.replica.leadership.home.spareBytes : 0)))
            )
        }
        figures[.queues] += bodyCache.bytes
        guard index == 0 else { return figures }
        let frontEnds = context.metrics.frontEnds
        figures[.copies] += context.cache.planner.withLock { $0.bytes }
        figures[.connections] =
            (frontEnds.respConnections.value + frontEnds.httpConnections.value) * Self.connectionBytes
        figures[.requests] += context.budget.used
        figures.isFull = context.memoryGuard.shortage != nil
        return figures
    }
}
