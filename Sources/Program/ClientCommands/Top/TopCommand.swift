// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineCommandSupport
import SynclineTelemetry

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

struct TopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Watch the nodes, their caches, the busiest queues, the contended locks, and hot and big keys.",
        discussion: """
            Press q to quit, s to sort the queues by backlog or by rate, and k to see the big keys too. A pipe gets \
            one plain frame after another. The token needs the grant 'read node:*', and it sees the queues, locks and \
            keys that it may read.
            """
    )

    private enum Event: Sendable {
        case frame(TopFrame)
        case key(Unicode.Scalar)
        case signal(Int32)
    }

    private static let maxPendingEvents = 64

    @Option(help: .time("The time between frames."))
    var interval = TimeSpan(.seconds(2))

    @Option(help: .number("The number of plain frames to print before stopping."))
    var count: Int?

    @Flag(help: "Whether to print plain frames on a terminal too.")
    var plain = false

    @Option(help: .number("The maximum number of rows in each list of a plain or JSON frame."))
    var limit = 10

    @Option(help: "The namespace whose locks are shown.")
    var namespace = "default"

    @Option(help: "The prefix of the names of the queues and locks to show.")
    var prefix: String?

    @OptionGroup var options: SurveyOptions

    private var pause: Duration { interval.duration ?? .zero }

    func validate() throws {
        try check("--count", count, in: 1...Int.max)
        try check("--limit", limit, in: 1...Int.max)
        guard pause >= .milliseconds(100) else { throw ValidationError("--interval must be a time of at least 100ms") }
    }

    func run() async throws {
        try await Failure.reporting {
            let addresses = try options.addresses()
            var sampler = TopSampler(addresses, timeout: options.timeout, namespace: namespace, prefix: prefix ?? "")
            sampler.keyLimit = limit
            let first = await sampler.next()
            if let outage = sampler.survey?.outage { throw outage }
            let hasScreen = Console.outIsTerminal && ProcessInfo.processInfo.environment["TERM"] != "dumb"
            guard hasScreen, !plain, count == nil, !options.isJSON else { return try await printFrames(&sampler) }
            try await show(first, sampler)
        }
    }

    private func printFrames(_ sampler: inout TopSampler) async throws {
        for _ in 0..<(count ?? .max) {
            try await Task.sleep(for: pause)
            var frame = await sampler.next()
            frame.queues = frame.queues.map { Array($0.prefix(limit)) }
            frame.locks = frame.locks.map { Array($0.prefix(limit)) }
            let text =
                options.isJSON
                ? VisibleText.escaped(
                    JSONText.encode(frame).split(separator: "\n").map { $0.drop { $0 == " " } }.joined()
                )
                : TopLayout(frame: frame).lines().map { $0.text + "\n" }.joined()
            guard Console.writeAll((text + "\n").utf8, to: STDOUT_FILENO) else {
                if errno == EPIPE { return }
                throw ExitStatus.failure.reporting("standard output cannot be written")
            }
        }
    }

    /// Sampling has a task of its own, so keys and signals are answered while a node keeps it waiting.
    private func show(_ first: TopFrame, _ sampler: TopSampler) async throws {
        let (events, sink) = AsyncStream.makeStream(
            of: Event.self,
            bufferingPolicy: .bufferingNewest(Self.maxPendingEvents)
        )
        let signals = Signals.stream([SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGWINCH, SIGTSTP, SIGCONT])
        let listening = Task { for await number in signals { sink.yield(.signal(number)) } }
        let sampling = Task { [pause] in
            var sampler = sampler
            while (try? await Task.sleep(for: pause)) != nil { sink.yield(.frame(await sampler.next())) }
        }
        var (screen, layout) = (Screen(), TopLayout(frame: first))
        screen.enter()
        defer {
            screen.leave()
            sampling.cancel()
            listening.cancel()
        }
        Screen.readKeys { sink.yield(.key($0)) }
        sink.yield(.frame(first))
        for await event in events {
            switch event {
            case .frame(let frame): layout.frame = frame
            case .key("q"), .key("Q"), .signal(SIGINT): return
            case .key("s"): layout.sortsByBacklog.toggle()
            case .key("k"): layout.showsKeys.toggle()
            case .key, .signal(SIGWINCH): break
            case .signal(SIGCONT): screen.enter()
            case .signal(SIGTSTP):
                screen.leave()
                raise(SIGSTOP)
                screen.enter()
            case .signal(let number): throw ExitCode(128 + number)
            }
            screen.draw(layout.lines(height: screen.size.rows, hint: "  (q quits, s sorts queues, k shows keys)"))
        }
    }
}
