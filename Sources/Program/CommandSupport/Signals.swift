// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// Signals as values, instead of handlers that may hardly do anything.
package enum Signals {
    /// Whether the program was started as by `nohup`. It has to be read before any handler is set.
    static let ignoresHangups: Bool = {
        let handler = signal(SIGHUP, SIG_IGN)
        signal(SIGHUP, handler)
        return unsafeBitCast(handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    }()

    private static let terminating = [SIGINT, SIGTERM] + (ignoresHangups ? [] : [SIGHUP])
    /// The other signals that mean something to a command which this program runs.
    package static let passedOn = [SIGQUIT, SIGALRM] + notices
    /// Those of them that ask nobody to end.
    package static let notices = [SIGUSR1, SIGUSR2, SIGWINCH]
    private static let postponed = Atomic<Int32>(0)

    /// Reports the signals that ask a program to end.
    package static func terminations() -> AsyncStream<Int32> { stream(terminating) }

    /// Reports those and the ones that are passed on.
    package static func forCommands() -> AsyncStream<Int32> { stream(terminating + passedOn) }

    /// Lets terminating signals take effect only after `body`. Calls must not overlap.
    package static func postponingTermination(during body: () async throws -> Void) async rethrows {
        let handlers = terminating.map { number in
            signal(number) { Signals.postponed.store($0, ordering: .relaxed) }
        }
        defer {
            for (number, handler) in zip(terminating, handlers) { signal(number, handler) }
            let number = postponed.exchange(0, ordering: .relaxed)
            if number != 0 { kill(getpid(), number) }
        }
        try await body()
    }

    package static func ignoreBrokenPipes() { ignore(SIGPIPE) }

    package static func ignore(_ number: Int32) { signal(number, SIG_IGN) }

    /// The first process of a container gets no signal that it has no handler for: without this only SIGKILL ends it.
    package static func endFirstProcess() {
        guard getpid() == 1 else { return }
        for number in [SIGINT, SIGTERM] { signal(number) { _exit(128 + $0) } }
    }

    /// Each arrival of one of these signals, from now on; their default actions no longer happen.
    package static func stream(_ numbers: [Int32]) -> AsyncStream<Int32> {
        let (stream, continuation) = AsyncStream.makeStream(of: Int32.self, bufferingPolicy: .bufferingNewest(16))
        let queue = DispatchQueue(label: "signals")
        let sources = numbers.map { number in
            ignore(number)
            let source = DispatchSource.makeSignalSource(signal: number, queue: queue)
            source.setEventHandler { continuation.yield(number) }
            source.resume()
            return SendableSource(source)
        }
        continuation.onTermination = { _ in
            for source in sources { source.source.cancel() }
        }
        return stream
    }

    /// Waits for `task` to end. If a signal comes first, this cancels the task and returns the signal's number.
    package static func cancel<Value>(_ task: Task<Value, any Error>, on signals: AsyncStream<Int32>) async -> Int32? {
        let listener = Task {
            defer { task.cancel() }
            return await signals.first { _ in true }
        }
        _ = await task.result
        listener.cancel()
        return await listener.value
    }

    /// Dispatch sources are safe to cancel from any thread; their type does not say so on every platform.
    private struct SendableSource: @unchecked Sendable {
        let source: any DispatchSourceSignal

        init(_ source: any DispatchSourceSignal) { self.source = source }
    }

    package static func name(_ number: Int32) -> String {
        switch number {
        case SIGINT: "SIGINT"
        case SIGTERM: "SIGTERM"
        case SIGHUP: "SIGHUP"
        case SIGQUIT: "SIGQUIT"
        case SIGKILL: "SIGKILL"
        default: "signal \(number)"
        }
    }
}
