// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineClient
import SynclineCommandSupport
import SynclineTelemetry

struct QueueConsume: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "consume",
        abstract: "Run a command for each message, and acknowledge the message if the command succeeds.",
        usage: "syncline queue consume <name> [options] -- <command> …",
        discussion: """
            The command reads the message's body from standard input. Its environment has SYNCLINE_QUEUE, \
            SYNCLINE_MESSAGE_ID, SYNCLINE_ATTEMPT (counted from 1), SYNCLINE_KEY if there is a key, and all text \
            headers. For example, the header content-type becomes SYNCLINE_HEADER_CONTENT_TYPE. A message's trace \
            context becomes TRACEPARENT and TRACESTATE.

            If the command exits with 0, the message is acknowledged, which removes it. If it exits with 65 \
            (EX_DATAERR), the message becomes a dead letter, which is not retried. Any other status or a signal is \
            recorded as the reason of a failed attempt, and the message is redelivered after --retry-delay until its \
            attempts are used up. The message's lease, which hides it from other consumers, is extended while the \
            command runs. Messages are also redelivered if syncline or its machine dies, so a command may see a \
            message more than once.

            On SIGTERM, SIGINT or SIGHUP, syncline stops receiving, returns the messages it has not started, and waits \
            for running commands. A second signal sends them SIGTERM and a third SIGKILL. The messages of commands \
            that end this way are returned without counting as an attempt. SIGQUIT, SIGALRM, SIGUSR1, SIGUSR2 and \
            SIGWINCH are forwarded to the running commands, and change nothing else.

            The exit status is 0 after --max, --wait or one signal, and 128 + n after a second signal n. It is 123 if \
            no node can be reached at the start, 126 or 127 if the command cannot be run or is not found (its message \
            is returned), and 1 for other failures, such as the deletion of the queue.
            """
    )

    @Option(help: .number("The number of commands that run at the same time."))
    var parallel = 1

    @Option(help: .time("The time without a new message after which to exit."))
    var wait = TimeSpan(nil)

    @Option(help: .number("The number of messages after which to exit."))
    var max: Int?

    @Option(
        help: .time(
            "The time for which a message stays hidden from other consumers unless its lease is extended. By "
                + "default it is 60s."
        )
    )
    var lease: TimeSpan?

    @Option(help: .time("The delay before a failed message is redelivered. It doubles with each attempt."))
    var retryDelay = TimeSpan(.seconds(1))

    @Option(help: .time("The longest retry delay."))
    var maxRetryDelay = TimeSpan(.seconds(300))

    @Option(help: .number("The number of messages to fetch ahead. The default is the value of --parallel."))
    var prefetch: Int?

    @OptionGroup var target: QueueArguments

    @Argument(parsing: .postTerminator, help: "The command and its arguments, after --.")
    var command: [String] = []

    func validate() throws {
        guard !command.isEmpty else {
            throw ValidationError(
                "the command is missing; put it after --, as in: syncline queue consume \(name) -- ./handle"
            )
        }
        try check("--parallel", parallel, in: 1...1000)
        try check("--max", max, in: 1...Int.max)
        try check("--prefetch", prefetch, in: 1...1000)
        _ = try (lease?.finite("--lease"), retryDelay.finite("--retry-delay"))
        _ = try maxRetryDelay.finite("--max-retry-delay")
    }

    var runsForLong: Bool { true }

    func run(queue: Queue) async throws {
        let signals = Signals.forCommands()
        var options = ConsumeOptions()
        options.prefetch = min(Swift.max(prefetch ?? parallel, parallel), max ?? 1000)
        // A shorter lease could end, and cost an attempt, before a silent connection is noticed.
        options.lease = try lease?.finite("--lease") ?? .seconds(60)
        options.label = LockCommand.label(running: command[0])
        let policy = ConsumePolicy(
            retryDelay: try retryDelay.finite("--retry-delay"),
            maxRetryDelay: try maxRetryDelay.finite("--max-retry-delay")
        )
        let runner = ConsumeRunner(
            messages: queue.messages(options),
            command: command,
            environment: ProcessInfo.processInfo.environment,
            policy: policy,
            parallel: parallel,
            limit: max,
            idle: wait.duration
        )
        let outcome = try await runner.run(signals: signals)
        Console.note(outcome.summary)
        if outcome.status != 0 { throw ExitCode(outcome.status) }
    }
}

/// How the end of a command settles its message: a value, so that each rule of it can be tested.
struct ConsumePolicy: Sendable {
    enum Verdict: Equatable, Sendable {
        case ack
        case nack(delay: Duration, reason: String)
        case reject(reason: String)
        case giveBack
    }

    /// EX_DATAERR of sysexits.h: the message itself is at fault.
    static let rejectStatus: Int32 = 65

    var retryDelay: Duration
    var maxRetryDelay: Duration

    /// - Parameters:
    ///   - attempt: which attempt this was, from 1 on.
    ///   - wasTerminated: this tool sent the command a signal to end it.
    func verdict(_ end: ChildEvent, attempt: Int, wasTerminated: Bool) -> Verdict {
        switch end {
        case .exited(0): .ack
        case .exited(Self.rejectStatus): .reject(reason: "exit status \(Self.rejectStatus)")
        case .exited(let status):
            wasTerminated ? .giveBack : .nack(delay: delay(attempt), reason: "exit status \(status)")
        case .signalled(let number):
            wasTerminated ? .giveBack : .nack(delay: delay(attempt), reason: Signals.name(number))
        case .stopped: .giveBack
        }
    }

    /// Doubled with each attempt, up to the longest.
    func delay(_ attempt: Int) -> Duration {
        var delay = retryDelay
        for _ in 1..<max(2, min(attempt, 64)) where attempt > 1 && delay < maxRetryDelay { delay = delay * 2 }
        return min(delay, maxRetryDelay)
    }

    /// What the command finds in its environment.
    static func environment(_ base: [String: String], _ message: QueueMessage) -> [String: String] {
        var environment = base.filter { !$0.key.hasPrefix("SYNCLINE_HEADER_") && $0.key != "SYNCLINE_KEY" }
        environment["SYNCLINE_QUEUE"] = message.queue.name
        environment["SYNCLINE_MESSAGE_ID"] = message.id
        environment["SYNCLINE_ATTEMPT"] = "\(message.attempt)"
        environment["SYNCLINE_KEY"] = message.key.flatMap { isPossible($0) ? $0 : nil }
        for header in message.headers {
            guard let text = header.text, isPossible(text) else { continue }
            environment[variable(header.name)] = text
        }
        let trace = TraceContext { name in message.headers.filter { $0.name.lowercased() == name }.compactMap(\.text) }
        if let trace {
            environment["TRACEPARENT"] = trace.parent
            environment["TRACESTATE"] = trace.state
        }
        return environment
    }

    /// An environment's values end at the first NUL.
    private static func isPossible(_ text: String) -> Bool { !text.utf8.contains(0) }

    /// `content-type` as `SYNCLINE_HEADER_CONTENT_TYPE`.
    static func variable(_ header: String) -> String {
        let name = header.uppercased().unicodeScalars.map { scalar in
            scalar.isASCII && (scalar.properties.isAlphabetic || scalar.properties.numericType != nil)
                ? Character(scalar) : "_"
        }
        return "SYNCLINE_HEADER_" + String(name)
    }
}
