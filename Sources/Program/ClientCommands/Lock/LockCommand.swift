// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineClient
import SynclineCommandSupport

struct LockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock",
        abstract: "Run a command while holding a lock.",
        usage: "syncline lock <name> [options] -- <command> …",
        discussion: """
            The command gets SYNCLINE_LOCK, SYNCLINE_TOKEN and SYNCLINE_SESSION in its environment, and inherits \
            standard input and output. SYNCLINE_TOKEN is the fencing token, a number that rises with each grant. Send \
            it with your writes, so that their receiver can refuse those of an earlier holder. The command runs in its \
            own process group, to which SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGALRM, SIGUSR1, SIGUSR2 and SIGWINCH are \
            forwarded. Under nohup, both ignore SIGHUP. Ctrl-Z stops both, and a command that stays stopped until \
            the lock is lost is killed.

            The lock is renewed while the command runs. If the cluster cannot be reached for half of --ttl, the \
            process group gets SIGTERM. If the outage continues, it gets SIGKILL before the cluster can grant the lock \
            to anyone else. The lock is released when the command exits. If syncline lock itself is killed with \
            SIGKILL, the group dies with it. The group also gets SIGKILL if the lock is broken.

            The exit status is the command's own, or 128 + n if signal n ended it. It is 121 if the lock was not \
            acquired, 122 if it was lost, 123 if no node can be reached, 126 if the command cannot be run and 127 if \
            it is not found.
            """
    )

    @Argument(help: "The lock's name.")
    var name: String

    @Option(help: "The lock's mode: exclusive admits one holder, shared many, and update one beside shared holders.")
    var mode: LockMode = .exclusive

    @Option(help: .time("The time to wait for the lock, such as 0s, 500ms, 5m or forever. The default is 30s."))
    var wait: TimeSpan?

    @Option(help: .time("The time for which the lock outlives its last renewal, from 1s to 1h."))
    var ttl = TimeSpan(.seconds(10))

    @Option(help: "The lock's namespace. Locks of the same name in different namespaces are independent.")
    var namespace = "default"

    @Option(help: "The text that others see as the holder. The default is the command, host and process id.")
    var label: String?

    @Option(help: .number("The priority in a deadlock, where the request with the lowest is refused."))
    var priority: Int64 = 0

    @OptionGroup var connection: ConnectionOptions

    @Argument(parsing: .postTerminator, help: "The command and its arguments, after --.")
    var command: [String] = []

    func validate() throws {
        guard !command.isEmpty else {
            throw ValidationError(
                "the command is missing; put it after --, as in: syncline lock \(name) -- make deploy"
            )
        }
        guard let duration = ttl.duration, duration >= .seconds(1), duration <= .seconds(3600) else {
            throw ValidationError("--ttl must be between 1s and 1h")
        }
    }

    func run() async throws {
        let signals = Signals.forCommands()
        let client = try connection.client(requestTimeout: ttl.duration ?? .seconds(10), followsNodes: true)
        try await Failure.reporting {
            // Before the command runs, a signal ends the wait unless it is news for the command alone.
            let (early, earlySink) = AsyncStream.makeStream(of: Int32.self)
            let (late, lateSink) = AsyncStream.makeStream(of: Int32.self)
            let isRunning = Latch()
            let router = Task {
                for await number in signals where isRunning.isSet || !Signals.notices.contains(number) {
                    (isRunning.isSet ? lateSink : earlySink).yield(number)
                }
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
            // Without --wait, a cluster that never answers is more likely a wrong address than an outage.
            return try await client.take(
                name,
                mode: mode,
                wait: wait?.wait ?? .upTo(.seconds(30)),
                priority: priority,
                waitsForCluster: wait != nil
            ) { () async throws(SynclineError) in
                try await client.openSession(ttl: ttl, label: label, namespace: namespace)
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
