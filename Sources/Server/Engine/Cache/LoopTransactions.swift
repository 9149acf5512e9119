// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// Steps one loop's `TransactionCoordinator`, which has the transactions that no home runs as a batch, and carries out
/// what it wants.
///
/// 1. Only the outermost step carries out effects, so they keep their order however often a caller comes back.
/// 2. Each task is answered once, and the budget that its reads have taken is returned before that.
package final class LoopTransactions {
    /// The length from which a value is worth a look at the budget. Shorter ones make a consistent read of 1 MiB at
    /// most.
    private static let chargedBytes = 256

    private unowned let loop: ShardLoop
    private let clock: NodeClock
    package private(set) var coordinator: TransactionCoordinator
    private var effects = TransactionEffects()
    private var callers = SlotTable<(TransactionResult) -> Void>()
    private var isCoordinating = false
    private var postponedReads: [(key: CacheKey, call: CacheCall)] = []
    /// The budget that the values of each task's collects take.
    private var readShares: [UInt64: Reservation] = [:]

    init(loop: ShardLoop) {
        self.loop = loop
        clock = loop.clock
        var transactions = loop.context.configuration.cache.transactions
        transactions.origin = loop.router.configuration.origin
        transactions.shardCount = loop.context.cache.stripes.count
        transactions.isWrittenBack = loop.context.configuration.replica.limits.isCacheWrittenBack
        transactions.consistentReadBytes = min(transactions.consistentReadBytes, loop.context.budget.limit)
        #if PLANTED_BUGS
            transactions.plantedTransactionBug = loop.context.configuration.replica.home.plantedTransactionBug
        #endif
        coordinator = TransactionCoordinator(configuration: transactions)
    }

    /// Drops the closures that hold the loop.
    func dismantle() { callers = SlotTable() }

    func follow(_ layout: KeyLayout) { coordinator.layout = layout }

    func release(_ hold: TransactionHold) { coordinate { $0.release(hold, now: $1, into: &$2) } }

    func renew(_ hold: TransactionHold, for time: Interval) {
        coordinate { $0.renew(hold, deadline: $1 + time, now: $1, into: &$2) }
    }

    /// Runs on each tick of the loop.
    func tick() {
        guard !coordinator.isIdle else { return }
        coordinate { $0.tick(now: $1, into: &$2) }
    }

    func begin(
        _ task: TransactionTask,
        _ deadline: Instant,
        _ completion: @escaping (TransactionResult) -> Void
    ) {
        let token = callers.insert(completion)
        coordinate { $0.begin(task, token: token, deadline: deadline, now: $1, into: &$2) }
    }

    /// A hit is answered at once, and a caller may come back from its completion. The outermost call carries out what
    /// such steps want, so the stack stays shallow.
    private func coordinate(_ body: (inout TransactionCoordinator, Instant, inout TransactionEffects) -> Void) {
        let now = clock.now()
        body(&coordinator, now, &effects)
        guard !isCoordinating else { return }
        isCoordinating = true
        defer { isCoordinating = false }
        let end = now + ShardLoop.slice
        while !effects.isEmpty {
            let wanted = exchange(&effects, with: TransactionEffects())
            for (token, shard, request, timeout) in wanted.send {
                loop.submit(.commit(request), to: shard, timeout: timeout) { response in
                    if case .cache(.commit(.moved(let place))) = response { self.loop.cache.learn(place) }
                    self.coordinate { $0.answered(token, TransactionReply(response), now: $1, into: &$2) }
                }
            }
            for (key, call) in wanted.calls {
                if case .read = call.kind, clock.now() >= end { postpone(call, key) } else { carryOut(call, key) }
            }
            for (token, result) in wanted.completed {
                if !readShares.isEmpty { readShares[token] = nil }
                callers.remove(token)?(result)
            }
        }
    }

    /// Hits are copied, and those of one snapshot may be too many or too long for one slice.
    private func postpone(_ read: CacheCall, _ key: CacheKey) {
        postponedReads.append((key, read))
        guard postponedReads.count == 1 else { return }
        loop.context.budget.turns(on: loop.loop).take { [self] in
            let reads = exchange(&postponedReads, with: [])
            coordinate { $2.calls += reads }
        }
    }

    /// Hands the coordinator a result, or a failure in its place if the node has no room for both collects.
    private func complete(_ token: UInt64, _ result: CacheCallResult) {
        var result = result
        if case .read(let data, _) = result, case let bytes = data.bytes, bytes >= Self.chargedBytes,
            let (task, collected) = coordinator.collect(of: token)
        {
            // Values that fit once get through at an idle node, or their client would try again for ever.
            let (budget, once) = (loop.context.budget, collected + bytes)
            do {
                try readShares[task, default: Reservation()].grow(to: min(2 * once, budget.limit), from: budget)
            } catch {
                result = .failed(.busy(reason: budget.reason))
            }
        }
        coordinate { $0.completed(token, result, now: $1, into: &$2) }
    }

    private func carryOut(_ wanted: CacheCall, _ key: CacheKey) {
        var time = loop.context.metrics.cache.writeTime
        if case .read = wanted.kind {
            if let (data, state) = loop.cache.line(of: key) { return complete(wanted.token, .read(data, state)) }
            time = loop.context.metrics.cache.fillTime
        }
        let begun = clock.now()
        loop.cache.call(key, wanted.kind, until: wanted.deadline) { [time] result in
            time.observe(self.clock.now().since(begun).nanoseconds)
            self.complete(wanted.token, result)
        }
    }
}
