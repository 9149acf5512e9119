// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
package import SynclineLockCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineQueueCore
package import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// The front ends' entry point.
extension ShardLoop: RequestPort {
    @discardableResult
    package func submit(
        _ request: Request,
        to shard: ShardID?,
        timeout: Interval?,
        completion: @escaping (Response) -> Void
    ) -> RequestHandle {
        loop.preconditionInEventLoop()
        let token = callers.insert(completion)
        let handle = RequestHandle(token)
        let now = clock.now()
        if case .renew = request { context.metrics.locks.renewals.increment() }
        let route = router.submit(
            request,
            to: shard,
            caller: CallerToken(token),
            timeout: timeout,
            now: now,
            into: &routerEffects
        )
        observer?.submitted(request, route: route)
        if let route, request.mayWait {
            let isQueue = if case .queue = request { true } else { false }
            routes[handle] = WaitRoute(
                shard: route.0,
                request: route.1,
                isQueue: isQueue,
                isResumable: request.isResumable,
                began: now
            )
        }
        scheduleTurn()
        return handle
    }

    package func cancel(_ handle: RequestHandle) {
        loop.preconditionInEventLoop()
        guard let route = routes[handle] else { return }
        if route.isResumable, context.keepsWaits.load(ordering: .relaxed) {
            let reason = "this node is stopping, and the request keeps its place in the wait queue"
            callers.remove(handle.rawValue)?(.unavailable(.unknown, reason: reason))
            return
        }
        let token = callers.insert { _ in }
        router.submit(
            route.isQueue ? .queue(.cancelWait(route.request)) : .lock(.cancel(route.request)),
            to: route.shard,
            caller: CallerToken(token),
            timeout: nil,
            now: clock.now(),
            into: &routerEffects
        )
        scheduleTurn()
    }

    package var shardCount: Int { router.shardCount }

    package func watch(namespace: Name, names: [Name], sink: @escaping (LockEvent) -> Void) -> WatchHandle {
        loop.preconditionInEventLoop()
        let shard = namespace == .everyNamespace ? nil : router.shard(for: namespace)
        return watches.add(namespace: namespace, names: names, shard: shard, sink: sink, self)
    }

    package func unwatch(_ handle: WatchHandle) {
        loop.preconditionInEventLoop()
        watches.remove(handle, self)
    }

    /// A sink may add or remove watches, so it is called from a copy of the table.
    func tellWatchers(_ events: [LockEvent], of shard: ShardID, from source: NodeID) {
        guard watches.takes(shard, from: source) else { return }
        let table = watches
        table.deliver(events, of: shard)
    }

    var hasRouterWork: Bool {
        Self.hasGathered(&router) || !routerEffects.send.isEmpty || !routerEffects.completed.isEmpty
    }

    /// The router is `inout` only because that is certain not to copy it.
    @inline(never) private static func hasGathered(_ router: inout Router) -> Bool { router.hasGathered }

    /// Carries out what the router wants. Completions may submit again, so each pass works on what it took.
    func drainRouter(until end: Instant) {
        while hasRouterWork, clock.now() < end {
            if Self.hasGathered(&router) {
                router.flush(now: clock.now(), into: &routerEffects) { shard, publish in
                    hosted[Int(shard.rawValue)]?.replica.surelyTakes(publish) ?? false
                }
            }
            guard !routerEffects.send.isEmpty || !routerEffects.completed.isEmpty else { return }
            var effects = exchange(&routerEffects, with: exchange(&spare.routerEffects, with: RouterEffects()))
            for (node, request) in effects.send { route(request, to: node) }
            if case .space = shortage { effects.completed = effects.completed.map { ($0, $1.namingFullDisk) } }
            for (caller, response) in effects.completed {
                if !routes.isEmpty, let wait = routes.removeValue(forKey: RequestHandle(caller.rawValue)), !wait.isQueue
                {
                    context.metrics.locks.count(response, ofWaitSince: wait.began, clock: clock)
                }
                callers.remove(caller.rawValue)?(response)
            }
            effects.removeAll()
            spare.routerEffects = effects
        }
    }

    private func route(_ request: RoutedRequest, to node: NodeID) {
        guard node == context.node else {
            if let reply = request.request.replyInPlaceOfPeer(node, among: peerVersions) {
                return router.receive(
                    reply,
                    shard: request.shard,
                    id: request.id,
                    from: node,
                    now: clock.now(),
                    into: &routerEffects
                )
            }
            enqueue(.request(request), to: node)
            return
        }
        let owner = context.loop(ofShard: request.shard)
        if owner === self { accept(request, from: node) } else { owner.post(.peer([.request(request)], from: node)) }
    }
}
