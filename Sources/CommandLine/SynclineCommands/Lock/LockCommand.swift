// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineClient

struct LockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock",
        abstract: "Run a command while holding a lock.",
        usage: "syncline lock <name> [options] -- <command> …",
        discussion: """
            The command finds SYNCLINE_LOCK, SYNCLINE_TOKEN (the fencing token) and SYNCLINE_SESSION in its \
            environment, and has standard input and output. It runs in a process group of its own; SIGINT, SIGTERM and \
            SIGHUP are passed on to the group.

            If the cluster cannot be reached for half the time to live, the group gets SIGTERM; if that lasts, SIGKILL \
            before the cluster can give the lock to another. The lock is given back when the command ends. If syncline \
            lock itself is killed with SIGKILL, nobody is left to end the command: what it writes should carry the \
            fencing token.

            Exit status: the command's own, or 128 + n when signal n ended it; 121 not acquired, 122 lost, 123 no node \
            reachable, 126 and 127 when the command cannot be run or is not found.
            """
    )

    @Argument(help: "The lock's name.")
    var name: String

    @Option(help: "shared, update or exclusive.")
    var mode: LockMode = .exclusive

    @Option(help: .time("How long to wait for it: 0s, 500ms, 30s, 5m, forever."))
    var wait = TimeSpan(.seconds(30))

    @Option(help: .time("The session's time to live, 1s to 1h."))
    var ttl = TimeSpan(.seconds(10))

    @Option(help: "The lock's namespace.")
    var namespace = "default"

    @Option(help: "Shown to others as the holder; by default the command, host and process id.")
    var label: String?

    @Option(help: .number("Deadlock victims are chosen by lowest priority first."))
    var priority: Int64 = 0

    @OptionGroup var connection: ConnectionOptions

    @Argument(parsing: .postTerminator, help: "The command and its arguments, after --.")
    var command: [String] = []

    func validate() throws {
        guard !command.isEmpty else {
            throw ValidationError("no command to run; write it after --, as in: syncline lock \(name) -- make deploy")
        }
        guard let duration = ttl.duration, duration >= .seconds(1), duration <= .seconds(3600) else {
            throw ValidationError("--ttl must be between 1s and 1h")
        }
    }

    func run() async throws {
        let signals = Signals.terminations()
        let client = try connection.client(requestTimeout: ttl.duration ?? .seconds(10))
        try await Failure.reporting {
            // A signal that comes before the command runs ends the wait; afterwards all are the command's.
            let (early, earlySink) = AsyncStream.makeStream(of: Int32.self)
            let (late, lateSink) = AsyncStream.makeStream(of: Int32.self)
            let isRunning = Latch()
            let router = Task {
                for await number in signals { (isRunning.isSet ? lateSink : earlySink).yield(number) }
            }
            defer { router.cancel() }
            let (session, grant) = try await acquire(client, until: early)
            isRunning.set()
            let runner = LockRunner(
                session: session,
                grant: grant,
                command: command,
                environment: ProcessInfo.processInfo.environment,
                signals: late
            )
            try await finish(session, closingOnError(session, runner.run))
        }
    }

    private func acquire(_ client: SynclineClient, until signals: AsyncStream<Int32>) async throws -> (
        Session, LockGrant
    ) {
        let request = Task {
            let (ttl, label) = (try ttl.finite("--ttl"), Self.label(label, running: command[0]))
            let session = try await client.openSession(ttl: ttl, label: label, namespace: namespace)
            return try await closingOnError(session) {
                (session, try await session.lock(name, mode: mode, wait: wait.wait, priority: priority))
            }
        }
        guard let number = await Signals.cancel(request, on: signals) else { return try await request.value }
        // The grant may have come at the same time as the signal.
        _ = try? await request.value.0.close()
        throw ExitCode(128 + number)
    }

    private func closingOnError<Value>(_ session: Session, _ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch {
            _ = try? await session.close()
            throw error
        }
    }

    /// Returns the given label or a description of this process, cut to the 256 bytes that a label may have.
    static func label(_ given: String? = nil, running program: String) -> String {
        let process = ProcessInfo.processInfo
        var label = given ?? "\(program) (\(process.hostName), pid \(process.processIdentifier))"
        while label.utf8.count > 256 { label.removeLast() }
        return label
    }

    private func finish(_ session: Session, _ status: Int32) async throws {
        do throws(SynclineError) {
            if !session.state.isLost { try await session.close() }
        } catch {
            Console.error("the lock could not be released and becomes free when the session expires: \(error.message)")
        }
        if status != 0 { throw ExitCode(status) }
    }
}
