// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// Carries a supervision out: one child, one session.
struct LockRunner {
    let session: Session
    let grant: LockGrant
    let command: [String]
    let environment: [String: String]
    let signals: AsyncStream<Int32>

    /// Runs the command under the lock and returns the status to exit with.
    func run() async throws -> Int32 {
        var environment = environment
        environment["SYNCLINE_LOCK"] = grant.name
        environment["SYNCLINE_TOKEN"] = "\(grant.token)"
        environment["SYNCLINE_SESSION"] = session.id
        let stops = Signals.stream([SIGTSTP])
        let child: ChildProcess
        do {
            child = try ChildProcess(ChildProcess.Launch(arguments: command, environment: environment, logPath: nil))
        } catch {
            throw error.status.reporting(error.description)
        }
        let terminal = Terminal(child: child)
        terminal.handOver()
        defer { terminal.takeBack() }
        return await supervise(child, terminal, stops: stops)
    }

    private func supervise(_ child: ChildProcess, _ terminal: Terminal, stops: AsyncStream<Int32>) async -> Int32 {
        let (events, sink) = AsyncStream.makeStream(of: LockSupervision.Event.self)
        let sources = [
            Task { for await event in child.events { sink.yield(.child(event)) } },
            Task { for await state in session.states { sink.yield(.session(state)) } },
            Task { for await number in signals { sink.yield(.signal(number)) } },
            Task { for await number in stops { sink.yield(.signal(number)) } },
            Task { await watchDeadline(sink) },
            Task {
                await session.waitForLoss(of: grant.name, token: grant.token)
                if !session.state.isLost { sink.yield(.broken) }
            },
        ]
        defer { for source in sources { source.cancel() } }
        var supervision = LockSupervision()
        for await event in events {
            for action in supervision.handle(event) {
                switch action {
                case .signalGroup(let number): child.signalGroup(number)
                case .say(let text): Console.error(text)
                case .stopJob: terminal.stopJob()
                case .stopWithChild:
                    terminal.stopWithChild()
                    // The command must not run for a moment without its lock.
                    if ContinuousClock.now < session.deadline {
                        terminal.resume()
                    } else {
                        sink.yield(.session(.lost(.expired)))
                    }
                case .finish(let status): return status
                }
            }
        }
        return ExitStatus.failure.rawValue
    }

    /// Tells when the time for KILL has come, which every renewal puts off.
    private func watchDeadline(_ sink: AsyncStream<LockSupervision.Event>.Continuation) async {
        let margin = LockSupervision.margin(ttl: session.ttl)
        while !Task.isCancelled, !session.state.isLost {
            let due = session.deadline - margin
            if ContinuousClock.now >= due {
                sink.yield(.killDue)
                try? await Task.sleep(for: margin)
            } else {
                try? await Task.sleep(until: due, clock: .continuous)
            }
        }
    }
}

/// The terminal's foreground, which belongs to the command while it runs: keys such as Ctrl-C go to it alone.
struct Terminal {
    let child: ChildProcess

    func handOver() { if Self.foreground == getpgrp() { resume() } }

    /// The child may also have been stopped because it tried to read before it was in the foreground.
    func resume() {
        if Self.foreground == getpgrp() { give(to: child.pid) }
        child.signalGroup(SIGCONT)
    }

    func takeBack() { if Self.foreground == child.pid { give(to: getpgrp()) } }

    /// Ctrl-Z has reached only the child, and the shell waits until all processes of the job have stopped.
    func stopJob() {
        guard Self.foreground == child.pid else { return }
        takeBack()
        kill(0, SIGTSTP)
    }

    /// Returns when this process goes on. A signal to the whole process might stop this thread too late.
    func stopWithChild() {
        child.signalGroup(SIGSTOP)
        takeBack()
        raise(SIGSTOP)
    }

    /// The group in the foreground, or -1 if the input is no terminal.
    private static var foreground: pid_t { tcgetpgrp(STDIN_FILENO) }

    private func give(to group: pid_t) {
        // A process in the background that sets the foreground is stopped by this signal unless it ignores it.
        Signals.ignore(SIGTTOU)
        tcsetpgrp(STDIN_FILENO, group)
    }
}
