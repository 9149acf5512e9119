// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineLockCore
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// Publishes one loop's share of the node's metrics a few times a second, as differences, so that the loops add up.
struct LoopGauges {
    static let interval = Interval.milliseconds(250)

    /// What the loop has contributed to each metric so far.
    private var shares: [ObjectIdentifier: Int] = [:]
    private var lastCache = CacheStatistics()
    private var lastTransactions = TransactionStatistics()
    private var next = Instant.zero

    mutating func publish(_ loop: ShardLoop) {
        let now = loop.clock.now()
        guard now >= next else { return }
        next = now + Self.interval
        let metrics = loop.context.metrics
        publish(loop.hosted.compactMap { $0 }, loop.copies.retired, to: metrics)
        loop.publishQueueAge(now: now)
        loop.context.memoryGuard.account.note(loop.memoryFigures, ofLoop: loop.index)
        loop.cache.administration.shareFigures(now)
        let transactions = loop.cache.transactions.coordinator.statistics
        for figure in metrics.cache.transactions { figure.publish(transactions, after: lastTransactions) }
        lastTransactions = transactions
        guard loop.index == 0 else { return }
        loop.context.movePacer.withLock { $0.observe(applied: Int(metrics.raft.committed.value), now: now) }
        let segments = loop.context.writer.board.current.segments
        metrics.wal.segments.set(segments)
        metrics.wal.segmentBytes.set(segments * loop.context.configuration.log.segmentBytes)
        let cache = loop.cache.statistics
        for figure in metrics.cache.figures { figure.publish(cache, after: lastCache) }
        lastCache = cache
        if let redis = loop.backingStore?.redis {
            set(metrics.cache.losses, [Int(clamping: redis.lossCount)])
            metrics.cache.connected.set(redis.isConnected ? 1 : 0)
        }
    }

    /// Sessions, locks and queues are counted where they are led, and the work of Raft everywhere.
    private mutating func publish(_ all: [HostedReplica], _ retired: ReplicaStatistics, to metrics: SynclineMetrics) {
        let statistics = all.map(\.commits.seen) + [retired]
        set(metrics.raft.membershipChanges, statistics.map(\.membershipChanges))
        set(metrics.raft.proposals, statistics.map(\.proposals))
        set(metrics.raft.proposalsRefused, statistics.map(\.refusals))
        set(metrics.raft.readRounds, statistics.map(\.reads))
        set(metrics.raft.committed, statistics.map(\.applied))
        set(metrics.queues.segmentBytes, all.map { Int(clamping: $0.bodies.manifest.fileBytes) })
        // A key path would copy the whole replica for each figure.
        let led = all.filter { $0.isLeader && $0.replica.isReadyLeader }
        set(metrics.raft.jointShards, [led.count { $0.replica.raft.membership.isJoint }])
        set(metrics.raft.learners, led.map { $0.replica.raft.membership.learners.count })
        set(metrics.queues.queues, led.map { $0.replica.state.queues.queueCount })
        set(metrics.queues.messages, led.map { $0.replica.state.queues.messageCount })
        set(metrics.queues.consumers, led.map { $0.replica.state.queues.consumerCount })
        set(metrics.queues.waiters, led.map { $0.replica.state.queues.waiterCount })
        set(metrics.cache.preparedTransactions, led.map { $0.replica.state.cache.transactions.preparedCount })
        set(metrics.locks.sessions, led.map { $0.replica.state.locks.sessionCount })
        set(metrics.locks.objects, led.map { $0.replica.state.locks.objectCount })
        set(metrics.locks.waiters, led.map { $0.replica.state.locks.waiterCount })
        for hosted in all {
            if let replayed = hosted.replica.takeReplayedQueueTotals() { hosted.queueTotals = replayed }
            let before = exchange(&hosted.queueTotals, with: hosted.replica.state.queues.totals)
            guard hosted.isLeader, hosted.replica.isReadyLeader else { continue }
            for figure in metrics.queues.totals { figure.publish(hosted.queueTotals, after: before) }
        }
    }

    private mutating func set(_ gauge: Gauge, _ parts: [Int]) { gauge.add(change(of: gauge, parts)) }

    private mutating func set(_ counter: Counter, _ parts: [Int]) { counter.increment(by: change(of: counter, parts)) }

    private mutating func change(of metric: AnyObject, _ parts: [Int]) -> Int {
        let share = parts.reduce(0, +)
        return share - (shares.updateValue(share, forKey: ObjectIdentifier(metric)) ?? 0)
    }
}
