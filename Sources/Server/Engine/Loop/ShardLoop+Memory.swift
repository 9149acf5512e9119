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

    /// This loop's part of the node's account. The first loop also counts what all share.
    var memoryFigures: MemoryFigures {
        var figures = MemoryFigures()
        for case let hosted? in hosted {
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
            if hosted.isLeader { figures.storeLimit = max(figures.storeLimit, storeLimit(of: hosted)) }
            figures.types.add(store.figuresByType)
            figures[.requests] += hosted.replica.leadership.drafts.bytes
            if !store.isWrittenBack { figures.keptStoreBytes += store.bytes - store.evictableBytes }
        }
        figures[.queues] += bodyCache.bytes
        guard index == 0 else { return figures }
        if figures.storeLimit == 0 {
            figures.storeLimit = min(context.configuration.replica.maxCacheBytes, StoreRoom.maxBytes)
        }
        let frontEnds = context.metrics.frontEnds
        figures[.copies] += context.cache.planner.withLock { $0.bytes }
        figures[.connections] =
            (frontEnds.respConnections.value + frontEnds.httpConnections.value) * Self.connectionBytes
        figures[.requests] += context.budget.used
        figures.isFull = context.memoryGuard.shortage != nil
        return figures
    }
}
