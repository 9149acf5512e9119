// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
package import SynclineLoopSupport
package import SynclinePorts
package import SynclinePrimitives

/// The request ports of a node's event loops, offered to other threads.
package final class AsyncRequests: Sendable {
    private let loops: [any EventLoop]
    private let port: @Sendable (any EventLoop) -> any RequestPort
    package let cache: @Sendable (any EventLoop) -> CachePorts
    private let timeout: Interval
    private let budget: RequestBudget
    private let turn = Atomic(0)
    /// What another loop asks in one pass, so that a loop of the node is woken once for all of it.
    private let departures = Mutex<[Departure]>([])
    private let queues = QueueServices()
    private let router: TransactionRouter?

    /// `port` and `cache` give a loop's ports and are called on that loop; `loops` must not be empty.
    /// - Parameter shardLoops: The loop of each shard, if the node has more than one loop.
    package init(
        loops: [any EventLoop],
        timeout: Interval = .milliseconds(5_000),
        budget: RequestBudget = RequestBudget(),
        shardLoops: [any EventLoop]? = nil,
        cache: @escaping @Sendable (any EventLoop) -> CachePorts,
        port: @escaping @Sendable (any EventLoop) -> any RequestPort
    ) {
        invariant(!loops.isEmpty, "AsyncRequests needs an event loop")
        self.loops = loops
        self.timeout = timeout
        self.budget = budget
        self.cache = cache
        self.port = port
        router = shardLoops.map { TransactionRouter(shardLoops: $0, ports: cache) }
    }

    func nextLoop() -> any EventLoop {
        let number = turn.wrappingAdd(1, ordering: .relaxed).oldValue
        return loops[Int(number.magnitude % UInt(loops.count))]
    }

    typealias Departure = @Sendable (any EventLoop) -> Void

    /// Calls `body` on one of the loops: at once if the caller is on one, otherwise when `origin`, the caller's own
    /// loop, has looked at all its connections.
    func enter(from origin: (any EventLoop)?, _ body: @escaping Departure) {
        for loop in loops where loop.inEventLoop { return body(loop) }
        guard let origin else {
            let loop = nextLoop()
            return loop.execute { body(loop) }
        }
        let isFirst = departures.withLock { waiting in
            waiting.append(body)
            return waiting.count == 1
        }
        guard isFirst else { return }
        origin.execute { [self] in
            let bodies = departures.withLock { waiting in
                defer { waiting = [] }
                return waiting
            }
            let loop = nextLoop()
            loop.execute { for body in bodies { body(loop) } }
        }
    }

    /// Call it on the loop.
    package func caller(_ accessContext: AccessContext, on loop: any EventLoop) -> Caller {
        var ports = cache(loop)
        ports.router = router
        return Caller(accessContext, port: port(loop), cache: ports, queues: queues, timeout: timeout, budget: budget)
    }
}
