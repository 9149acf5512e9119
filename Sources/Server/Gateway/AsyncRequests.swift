// SPDX-License-Identifier: Apache-2.0
package import LockCore
package import NIOCore
package import Primitives
package import Replica
import Synchronization

/// This offers the request ports of a node's event loops as async calls.
package struct AsyncRequests: Sendable {
    private let loops: [any EventLoop]
    private let port: @Sendable (any EventLoop) -> any RequestPort
    let cache: @Sendable (any EventLoop) -> (any CachePort)?
    let timeout: Interval
    private let turn = Turn()
    private let departures = Departures()
    private let queues = QueueServices()

    private final class Turn: Sendable {
        let value = Atomic<Int>(0)
    }

    /// `port` and `cache` give a loop's ports and are called on that loop; `loops` must not be empty. Without a cache,
    /// what is asked of it is refused.
    package init(
        loops: [any EventLoop],
        timeout: Interval = .milliseconds(5_000),
        cache: @escaping @Sendable (any EventLoop) -> (any CachePort)? = { _ in nil },
        port: @escaping @Sendable (any EventLoop) -> any RequestPort
    ) {
        invariant(!loops.isEmpty, "AsyncRequests needs an event loop")
        self.loops = loops
        self.timeout = timeout
        self.cache = cache
        self.port = port
    }

    func nextLoop() -> any EventLoop {
        let number = turn.value.wrappingAdd(1, ordering: .relaxed).oldValue
        return loops[Int(number.magnitude % UInt(loops.count))]
    }

    private typealias Departure = @Sendable (any EventLoop) -> Void

    /// This gathers what another loop asks in one pass, so that a loop of the node is woken once for all of it.
    private final class Departures: Sendable {
        let waiting = Mutex<[Departure]>([])
    }

    /// Calls `body` on one of the loops: at once if the caller is on one, otherwise when `origin`, the caller's own
    /// loop, has looked at all its connections.
    private func enter(from origin: (any EventLoop)?, _ body: @escaping Departure) {
        if let loop = loops.first(where: \.inEventLoop) { return body(loop) }
        guard let origin else {
            let loop = nextLoop()
            return loop.execute { body(loop) }
        }
        let isFirst = departures.waiting.withLock { waiting in
            waiting.append(body)
            return waiting.count == 1
        }
        guard isFirst else { return }
        origin.execute {
            let bodies = departures.waiting.withLock { waiting in
                defer { waiting = [] }
                return waiting
            }
            let loop = nextLoop()
            loop.execute { for body in bodies { body(loop) } }
        }
    }

    /// Begins a request that does not wait, and so is never cancelled. `completion` is called exactly once, on one of
    /// the loops, possibly before this returns.
    func begin(
        _ operation: ServiceRequest,
        from origin: (any EventLoop)? = nil,
        completion: @escaping @Sendable (ServiceResult) -> Void
    ) {
        enter(from: origin) { loop in
            switch operation {
            case .lock(let request):
                port(loop).submit(request, timeout: timeout) { completion(.lock($0)) }
            case .queue(let operation):
                queues.service(port(loop)).perform(operation, timeout: timeout) { completion(.queue($0)) }
            case .cache(let request): perform(request, on: loop) { completion(.cache($0)) }
            }
        }
    }

    /// Submits on one of the loops and waits for the answer. When the task is cancelled or `signal` fires, a wait
    /// leaves the wait queue; the answer (`cancelled`, or what came before) is still returned.
    package func submit(_ request: Request, until signal: DisconnectSignal? = nil) async -> Response {
        await cancellable(until: signal) { loop, answer in
            let port = port(loop)
            let handle = port.submit(request, timeout: timeout, completion: answer)
            return { port.cancel(handle) }
        }
    }

    /// Does the same for a queue. A receive whose caller has gone stops waiting and gives back what arrives.
    package func perform(_ operation: QueueOperation, until signal: DisconnectSignal? = nil) async -> QueueResult {
        await cancellable(until: signal) { loop, answer in
            let service = queues.service(port(loop))
            let call = service.perform(operation, timeout: timeout, completion: answer)
            return { service.cancel(call) }
        }
    }

    /// `start` runs on a loop and returns what cancels the work that it began.
    private func cancellable<Answer: Sendable>(
        until signal: DisconnectSignal?,
        _ start: @escaping @Sendable (any EventLoop, @escaping (Answer) -> Void) -> () -> Void
    ) async -> Answer {
        let work = LoopWork(nextLoop())
        let registration = signal?.register(work.cancel)
        defer { if let registration { signal?.unregister(registration) } }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                work.start { loop in start(loop) { continuation.resume(returning: $0) } }
            }
        } onCancel: {
            work.cancel()
        }
    }

    /// Streams the events of the namespace until the stream is no longer read. At most `bound` wait for a slow reader;
    /// the stream ends when there would be more, since a gap must not pass unseen.
    package func events(namespace: Name, names: [Name], bound: Int = 4_096) -> AsyncStream<LockEvent> {
        AsyncStream(bufferingPolicy: .bufferingOldest(bound)) { continuation in
            let work = LoopWork(nextLoop())
            continuation.onTermination = { _ in work.cancel() }
            work.start { loop in
                let port = port(loop)
                let handle = port.watch(namespace: namespace, names: names) { event in
                    if case .dropped = continuation.yield(event) { continuation.finish() }
                }
                return { port.unwatch(handle) }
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

/// Tells those who work for a client that it has gone, or that the server is stopping. Safe from any thread.
package final class DisconnectSignal: Sendable {
    private struct State: Sendable {
        var isFired = false
        var nextNumber: UInt64 = 0
        var callbacks: [(number: UInt64, call: @Sendable () -> Void)] = []
    }

    private let state = Mutex(State())

    package init() {}

    package var isFired: Bool { state.withLock { $0.isFired } }

    /// Calls `call` once when the signal fires, at once if it has.
    package func register(_ call: @escaping @Sendable () -> Void) -> UInt64 {
        let (number, isFired) = state.withLock { state in
            state.nextNumber += 1
            if !state.isFired { state.callbacks.append((state.nextNumber, call)) }
            return (state.nextNumber, state.isFired)
        }
        if isFired { call() }
        return number
    }

    package func unregister(_ number: UInt64) {
        state.withLock { $0.callbacks.removeAll { $0.number == number } }
    }

    package func fire() {
        let callbacks = state.withLock { state in
            state.isFired = true
            let callbacks = state.callbacks
            state.callbacks = []
            return callbacks
        }
        for callback in callbacks { callback.call() }
    }
}
