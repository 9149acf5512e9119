// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePrimitives

/// Takes the transactions of all loops to the loop of their keys. That loop learns of their commits in order, so it
/// sends their messages in order. Any thread may use it.
final class TransactionRouter: Sendable {
    private let shardLoops: [any EventLoop]
    private let ports: @Sendable (any EventLoop) -> CachePorts

    init(shardLoops: [any EventLoop], ports: @escaping @Sendable (any EventLoop) -> CachePorts) {
        self.shardLoops = shardLoops
        self.ports = ports
    }

    func loop(of shard: ShardID) -> any EventLoop { shardLoops[Int(shard.rawValue)] }

    /// Returns the loop whose rounds a transaction of these keys joins.
    func loop(for keys: [CacheKey]) -> any EventLoop {
        loop(of: CacheKey.shard(hash: (keys.first ?? CacheKey([])).hash, count: shardLoops.count))
    }

    /// Runs the transaction on another loop, and calls `completion` on the service's own.
    func run(
        _ body: TransactionBody,
        by way: TransactionRun.Way,
        on loop: any EventLoop,
        from service: CacheService,
        completion: @escaping (CacheResult) -> Void
    ) {
        let caller = NIOLoopBound(completion, eventLoop: service.loop)
        let makeHost = body.host?.forOtherLoop(budget: service.budget)
        loop.execute {
            [
                self, transaction = body.transaction, isUse = body.isUse, timeout = service.timeout,
                budget = service.budget
            ] in
            var cache = ports(loop)
            cache.router = self
            let service = CacheService(cache, timeout: timeout, loop: loop, budget: budget)
            let run = TransactionRun(transaction, service, host: makeHost?(loop), isUse: isUse) { result in
                caller.eventLoop.execute { caller.value(result) }
            }
            run.begin(by: way)
        }
    }
}
