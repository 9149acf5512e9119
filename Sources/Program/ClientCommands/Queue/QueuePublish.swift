// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineClient
import SynclineCommandSupport
import SynclineTelemetry

struct QueuePublish: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "publish",
        abstract: "Store messages in a queue, and return when a majority of its nodes have them on disk.",
        usage: """
            syncline queue publish <name> <body> … [options]
            syncline queue publish <name> - [options]
            syncline queue publish <name> --lines [options]
            """,
        discussion: """
            This prints the id of each message. A queue that does not exist is created with default settings. With \
            `-`, one message is read unchanged from standard input and may contain any bytes. With --lines, each \
            non-empty line is a message, and UTF-16 and UTF-32 are converted to UTF-8. Messages are stored in the \
            order given. If one fails, the command stops reading and reports which were stored. A trace context in \
            TRACEPARENT and TRACESTATE is added to the headers. If --id makes the message a duplicate, the command \
            prints the first message's id and succeeds, and says so on standard error, or in `duplicates` of its JSON.
            """
    )

    /// Messages published together.
    static let batch = 256

    @Flag(help: "Whether to read one message from each line of standard input.")
    var lines = false

    @Option(help: "The ordering key. Messages with the same key are delivered in order, one at a time.")
    var key: String?

    @Option(help: .time("The delay of the delivery, such as 500ms, 30s, 5m or 2h."))
    var delay: TimeSpan?

    @Option(help: ArgumentHelp("The earliest time of delivery, in milliseconds since 1970.", valueName: "ms"))
    var at: Int64?

    @Option(help: .number("The priority, from 0 to 9. Higher priorities are delivered first."))
    var priority = 0

    @Option(help: .time("The time after which the message is dropped if nobody has received it."))
    var ttl: TimeSpan?

    @Option(help: "The message's deduplication id. A repeat of it within the queue's dedup window is not stored.")
    var id: String?

    @Option(
        name: .customLong("header"),
        help: ArgumentHelp("A header to add. It can be repeated.", valueName: "name=value")
    )
    var headers: [HeaderArgument] = []

    @Option(help: "The tenant to publish as. Tenants share a queue fairly.")
    var tenant: String?

    @Option(help: "The lock whose latest token --token must be for the publish to happen.")
    var lock: String?

    @Option(help: .number("The lock's fencing token."))
    var token: UInt64?

    @OptionGroup var target: QueueArguments

    @Argument(help: "The body of each message, or - for standard input.")
    var bodies: [String] = []

    func validate() throws {
        if lines, !bodies.isEmpty { throw ValidationError("give message bodies or --lines, not both") }
        if !lines, bodies.isEmpty { throw ValidationError("the message is missing; give a body, - or --lines") }
        if bodies.contains("-"), bodies.count > 1 {
            throw ValidationError("- stands for all of standard input, so it must be the only body")
        }
        if id != nil, lines || bodies.count > 1 { throw ValidationError("--id is for a single message") }
        if delay != nil, at != nil { throw ValidationError("give --delay or --at, not both") }
        if (lock == nil) != (token == nil) { throw ValidationError("--lock and --token must be given together") }
        try check("--priority", priority, in: 0...9)
        _ = try (delay?.finite("--delay"), ttl?.finite("--ttl"))
    }

    func run(queue: Queue) async throws {
        let pattern = try pattern()
        if id != nil { return show(try await offer(pattern, to: queue)) }
        var report = PublishReport(unit: lines ? "line" : "message", keepsIDs: connection.output == .json)
        do {
            if lines {
                var input = InputLines()
                while case let batch = try input.next(upTo: Self.batch), !batch.isEmpty {
                    try await publish(batch.map { ($0.number, $0.bytes) }, like: pattern, to: queue, &report)
                }
            } else {
                let numbered = try givenBodies().enumerated().map { ($0 + 1, $1) }
                try await publish(numbered, like: pattern, to: queue, &report)
            }
        } catch {
            if connection.output == .json, report.stored > 0 { Console.out(JSONText.encode(["ids": report.ids])) }
            if let text = report.text { Console.error(text) }
            throw error
        }
        if connection.output == .json { Console.out(JSONText.encode(["ids": report.ids])) }
    }

    private func givenBodies() throws -> [[UInt8]] {
        bodies == ["-"] ? [try StandardInput().all()] : bodies.map { Array($0.utf8) }
    }

    /// Publishes the one message that has an id.
    private func offer(_ pattern: OutgoingMessage, to queue: Queue) async throws -> Publication {
        var message = pattern
        message.body = try givenBodies()[0]
        let result = await queue.offer(contentsOf: [message])[0]
        guard case .failure(let error) = result, error.message.hasPrefix("unknown command") else {
            return try result.get()
        }
        // A script must go on working while the nodes are upgraded.
        Console.note("warning: this node has not been upgraded, and does not say whether a message is a duplicate")
        let id = try await queue.publish(message)
        return Publication(id: id)
    }

    private func show(_ result: Publication) {
        let duplicates = result.isDuplicate ? [result.id] : []
        guard connection.output == .table else {
            return Console.out(JSONText.encode(["ids": [result.id], "duplicates": duplicates]))
        }
        Console.out(result.id)
        if result.isDuplicate { Console.note("the message was not stored, because \(result.id) has the same --id") }
    }

    private func pattern() throws -> OutgoingMessage {
        var schedule = MessageSchedule.immediately
        if let delay = try delay?.finite("--delay") { schedule = .after(delay) }
        if let at { schedule = .at(unixMilliseconds: at) }
        let trace = TraceContext { name in ProcessInfo.processInfo.environment[name.uppercased()].map { [$0] } ?? [] }
        let traced = trace?.headers(beside: headers.map { ($0.header.name, $0.header.value) }) ?? []
        return OutgoingMessage(
            body: [],
            key: key,
            schedule: schedule,
            priority: priority,
            ttl: try ttl?.finite("--ttl"),
            id: id,
            headers: headers.map(\.header) + traced.map { QueueHeader(name: $0.name, value: $0.value) },
            tenant: tenant,
            lock: lock.map { LockGrant(name: $0, mode: .exclusive, token: token ?? 0, session: "") }
        )
    }

    private func publish(
        _ bodies: [(number: Int, bytes: [UInt8])],
        like pattern: OutgoingMessage,
        to queue: Queue,
        _ report: inout PublishReport
    ) async throws {
        let messages = bodies.map { body in
            var message = pattern
            message.body = body.bytes
            return message
        }
        var failure: SynclineError?
        for (body, result) in zip(bodies, await queue.publish(contentsOf: messages)) {
            report.note(body.number, result)
            switch result {
            case .success(let id): if connection.output == .table { Console.out(id) }
            case .failure(let error): failure = failure ?? error
            }
        }
        if let failure { throw failure }
    }
}

/// How far a publish of several messages came.
struct PublishReport {
    /// What the messages are counted in.
    let unit: String
    let keepsIDs: Bool
    private(set) var ids: [String] = []
    private(set) var stored = 0
    private var last = 0
    private var failed: [Int] = []
    private var unknown: [Int] = []

    init(unit: String, keepsIDs: Bool) {
        self.unit = unit
        self.keepsIDs = keepsIDs
    }

    mutating func note(_ number: Int, _ result: Result<String, SynclineError>) {
        last = number
        switch result {
        case .success(let id):
            stored += 1
            if keepsIDs { ids.append(id) }
        case .failure(let error) where error.outcome == .unknown: unknown.append(number)
        case .failure: failed.append(number)
        }
    }

    /// Nil when it is about a single message, which its error says enough of.
    var text: String? {
        guard last > 1 || stored > 0 else { return nil }
        var parts = ["messages stored: \(stored)"]
        if !failed.isEmpty { parts.append("not stored: \(places(failed))") }
        if !unknown.isEmpty { parts.append("possibly stored: \(places(unknown))") }
        return parts.joined(separator: "; ") + "; nothing was tried after \(unit) \(last)"
    }

    /// 1, 2, 3 and 5 as `lines 1–3, 5`.
    private func places(_ numbers: [Int]) -> String {
        var ranges: [ClosedRange<Int>] = []
        for number in numbers {
            if let range = ranges.last, range.upperBound + 1 == number {
                ranges[ranges.count - 1] = range.lowerBound...number
            } else {
                ranges.append(number...number)
            }
        }
        let texts = ranges.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)–\($0.upperBound)" }
        return (numbers.count == 1 ? unit : unit + "s") + " " + texts.joined(separator: ", ")
    }
}
