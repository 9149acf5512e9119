// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
package import SynclineCacheCore
package import SynclineLockCore
package import SynclineLoopSupport
import SynclinePorts
package import SynclinePrimitives
package import SynclineQueueCore

/// The way of one HTTP request to a `Caller` on one of the node's loops.
package struct AsyncCaller: Sendable {
    private let requests: AsyncRequests
    package let accessContext: AccessContext
    /// The route's name in the audit trail.
    private let name: String

    package init(_ accessContext: AccessContext, _ requests: AsyncRequests, as name: String) {
        (self.accessContext, self.requests, self.name) = (accessContext, requests, name)
    }

    /// Begins a request that does not wait, and so is never cancelled. `completion` is called exactly once, on one of
    /// the loops, possibly before this returns.
    package func begin(
        _ request: ServiceRequest,
        from origin: any EventLoop,
        completion: @escaping @Sendable (ServiceResult) -> Void
    ) {
        requests.enter(from: origin) { _ = start(request, on: $0, completion) }
    }

    /// Waits for the answer. When the task is cancelled, `signal` fires or the login ends, a wait leaves the wait queue
    /// and a receive gives back what arrives. The answer, which may be `cancelled`, is still returned.
    package func perform(_ request: ServiceRequest, until signal: DisconnectSignal? = nil) async -> ServiceResult {
        let work = LoopWork(requests.nextLoop())
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                begin(request, as: work, until: signal) { continuation.resume(returning: $0) }
            }
        } onCancel: {
            work.cancel()
        }
    }

    /// Does the same without a task. `completion` is called exactly once, on one of the loops.
    package func begin(
        _ request: ServiceRequest,
        until signal: DisconnectSignal,
        completion: @escaping @Sendable (ServiceResult) -> Void
    ) {
        begin(request, as: LoopWork(requests.nextLoop()), until: signal, completion)
    }

    private func begin(
        _ request: ServiceRequest,
        as work: LoopWork,
        until signal: DisconnectSignal?,
        _ completion: @escaping @Sendable (ServiceResult) -> Void
    ) {
        let registrations = (signal.map { [$0, accessContext.login.ended] } ?? []).map {
            ($0, $0.register(work.cancel))
        }
        work.start { loop in
            start(request, on: loop) { result in
                for (signal, number) in registrations { signal.unregister(number) }
                completion(result)
            }
        }
    }

    /// Returns what cancels the request.
    private func start(
        _ request: ServiceRequest,
        on loop: any EventLoop,
        _ completion: @escaping (ServiceResult) -> Void
    ) -> () -> Void {
        let caller = requests.caller(accessContext, on: loop)
        switch request {
        case .lock(let request):
            let call = caller.submit(request, as: name, completion: completion)
            return { caller.cancel(call) }
        case .take(let take):
            let call = caller.take(take, as: name, completion: completion)
            return { caller.cancel(call) }
        case .queue(let operation):
            let call = caller.perform(operation, as: name) { completion(.queue($0)) }
            return { caller.cancel(call) }
        case .token(let request): caller.perform(request, as: name, completion: completion)
        case .cache(let request):
            if case .read(let key) = request, let read = caller.cache.held(key) {
                completion(.cache(.read(read)))
            } else {
                caller.cache.perform(request, as: name) { completion(.cache($0)) }
            }
        }
        return {}
    }

    package func giveBack(_ receipts: [Receipt], of queue: Name, completion: @escaping @Sendable () -> Void) {
        requests.enter(from: nil) {
            requests.caller(accessContext, on: $0).giveBack(receipts, of: queue, completion: completion)
        }
    }

    /// Returns nil when the node has no cache, or the caller may not read its figures.
    package func cacheStatistics() async -> CacheStatistics? {
        let loop = requests.nextLoop()
        return try? await loop.submit { requests.caller(accessContext, on: loop).cache.statistics }.get()
    }

    /// Streams the events of the namespace until the stream is no longer read. At most `bound` wait for a slow reader;
    /// the stream ends when there would be more, since a gap must not pass unseen.
    package func events(namespace: Name, names: [Name], bound: Int = 4_096) -> AsyncStream<LockEvent> {
        AsyncStream(bufferingPolicy: .bufferingOldest(bound)) { continuation in
            let work = LoopWork(requests.nextLoop())
            continuation.onTermination = { _ in work.cancel() }
            work.start { loop in
                let caller = requests.caller(accessContext, on: loop)
                let handle = caller.watch(namespace: namespace, names: names) { event in
                    if case .dropped = continuation.yield(event) { continuation.finish() }
                }
                return { caller.unwatch(handle) }
            }
        }
    }
}

/// Any thread may cancel this work on a loop, even before it has started there.
private final class LoopWork: Sendable {
    private let loop: any EventLoop
    private let state = Mutex<(isCancelled: Bool, stop: NIOLoopBound<() -> Void>?)>((false, nil))

    init(_ loop: any EventLoop) { self.loop = loop }

    func start(_ body: @escaping @Sendable (any EventLoop) -> () -> Void) {
        loop.execute { [self] in
            let stop = NIOLoopBound(body(loop), eventLoop: loop)
            if state.withLock({ $0.isCancelled }) { stop.value() } else { state.withLock { $0.stop = stop } }
        }
    }

    func cancel() {
        loop.execute { [self] in
            let stop = state.withLock { state in
                state.isCancelled = true
                return state.stop.take()
            }
            stop?.value()
        }
    }
}
