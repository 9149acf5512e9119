// SPDX-License-Identifier: Apache-2.0
import Dispatch
import NIOCore
import SynclinePrimitives

/// An event loop whose tasks and timers are events of the simulated world.
final class SimEventLoop: EventLoop {
    /// A timer. It completes its promise even if its process dies first, as NIO demands.
    private final class Timer<Value> {
        let promise: EventLoopPromise<Value>
        var task: (() throws -> Value)?

        init(_ promise: EventLoopPromise<Value>, task: @escaping () throws -> Value) {
            self.promise = promise
            self.task = task
        }

        deinit { if task != nil { promise.fail(EventLoopError.shutdown) } }

        func fire() { if let task = task.take() { promise.assumeIsolated().completeWith(Result(catching: task)) } }
    }

    let thread: SimThread

    init(of process: SimProcess) { thread = SimThread(.loop, of: process) }

    /// The world may look into a process between the turns of its threads.
    var inEventLoop: Bool { thread.process.current ?? thread === thread }

    var now: NIODeadline { .uptimeNanoseconds(thread.process.localTime.nanoseconds) }

    func execute(_ task: @escaping @Sendable () -> Void) { thread.submit(task) }

    func scheduleTask<Value>(deadline: NIODeadline, _ task: @escaping @Sendable () throws -> Value) -> Scheduled<Value>
    {
        scheduleTask(in: deadline - now, task)
    }

    func scheduleTask<Value>(in delay: TimeAmount, _ task: @escaping @Sendable () throws -> Value) -> Scheduled<Value> {
        nonisolated(unsafe) let timer = Timer(makePromise(of: Value.self), task: task)
        let wait = thread.process.node.clock.worldInterval(Interval(nanoseconds: UInt64(clamping: delay.nanoseconds)))
        thread.process.world.after(wait) { [thread] in thread.post(timer.fire) }
        // A repeated task holds what is returned here, and the timer holds that task.
        nonisolated(unsafe) weak let pending = timer
        return Scheduled(promise: timer.promise) { pending?.task = nil }
    }

    func shutdownGracefully(queue: DispatchQueue, _ callback: @escaping @Sendable ((any Error)?) -> Void) {
        callback(nil)
    }
}
