// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineClient
import SynclineCommandSupport

struct QueueReceive: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "receive",
        abstract: "Take messages for a limited time, and print each with the receipt that ack needs.",
        discussion: """
            Unless you give --ack, settle each message by its receipt (ack, nack, return, reject) before its lease \
            expires, or it is redelivered. The exit status is 124 if no message arrived in time.
            """
    )

    @Option(help: .number("The maximum number of messages to receive, from 1 to 1024."))
    var count = 1

    @Option(help: .time("The time to wait for the first message, such as 0s, 30s, 5m or forever."))
    var wait = TimeSpan(.zero)

    @Option(help: .time("The lease time of each message. By default the queue's setting applies."))
    var lease: TimeSpan?

    @Flag(help: "Whether to acknowledge the messages after printing them, which removes them from the queue.")
    var ack = false

    @Flag(help: "Whether to print only the bodies, each followed by a newline. A pipe or a file gets them unchanged.")
    var bodies = false

    @OptionGroup var target: QueueArguments

    func validate() throws {
        try check("--count", count, in: 1...1024)
        _ = try lease?.finite("--lease")
    }

    func run(queue: Queue) async throws {
        let lease = try lease?.finite("--lease")
        let deadline = wait.duration.map { ContinuousClock.now + $0 }
        var messages: [QueueMessage] = []
        repeat {
            // A wait without end is one of many, since a node waits for at most an hour.
            let left = deadline.map { max(.zero, ContinuousClock.now.duration(to: $0)) } ?? .seconds(60)
            messages = try await queue.receive(count: count, wait: min(left, .seconds(60)), lease: lease)
        } while messages.isEmpty && deadline.map { ContinuousClock.now < $0 } ?? true
        show(messages)
        guard !messages.isEmpty else { throw ExitStatus.noMessage }
        if ack { try await queue.ack(messages.map(\.receipt)) }
    }

    private func show(_ messages: [QueueMessage]) {
        if bodies {
            for message in messages { Console.raw(message.body + [UInt8(ascii: "\n")]) }
        } else if connection.output == .json {
            Console.out(JSONText.encode(messages.map { MessageReport($0) }))
        } else if messages.isEmpty {
            Console.note("no message arrived")
        } else {
            let rows = messages.map { [$0.id, $0.receipt, "\($0.attempt)", $0.key ?? "-", QueueTable.body($0.body)] }
            Console.out(TextTable.render(["ID", "RECEIPT", "ATTEMPT", "KEY", "BODY"], rows))
        }
    }
}

/// A message for `--output json`, in the words of the HTTP API.
struct MessageReport: SnakeCaseReport {
    var id: String
    var receipt: String?
    var state: String?
    var body: String?
    /// Instead of `body` when that is not UTF-8.
    var bodyBase64: String?
    var attempts: Int?
    var key: String?
    var tenant: String?
    var published: Int64
    /// The times, in milliseconds since 1970.
    var publishedAt: Int64?
    var dueAt: Int64?
    var expiresAt: Int64?
    var ageMs: Int64?
    var headers: [String: String]
    var priority: Int
    var leaseMs: Int64?
    var cause: String?
    var failures: Int?
    var returns: Int?
    var deliveries: Int?
    var due: Int64?
    var expires: Int64?
    var consumer: String?
    var deadLetter: DeadLetter?

    init(_ message: QueueMessage) {
        id = message.id
        receipt = message.receipt
        attempts = message.attempt
        key = message.key
        published = message.publishedMilliseconds
        publishedAt = message.publishedAt
        ageMs = message.ageMilliseconds
        headers = Self.headers(message.headers)
        priority = message.priority
        leaseMs = message.lease.wholeMilliseconds
        cause = message.redeliveryCause?.rawValue
        deadLetter = message.deadLetter
        (body, bodyBase64) = JSONText.shown(message.body)
    }

    init(_ message: PeekedMessage) {
        id = message.id
        state = message.state.rawValue
        key = message.key
        tenant = message.tenant
        published = message.publishedMilliseconds
        publishedAt = message.publishedAt
        ageMs = message.ageMilliseconds
        headers = Self.headers(message.headers)
        priority = message.priority
        failures = message.failures
        returns = message.returns
        deliveries = message.deliveries
        due = message.dueMilliseconds
        dueAt = message.dueAt
        expires = message.expiresMilliseconds
        expiresAt = message.expiresAt
        consumer = message.consumer
        deadLetter = message.deadLetter
        if let bytes = message.body { (body, bodyBase64) = JSONText.shown(bytes) }
    }

    private static func headers(_ headers: [QueueHeader]) -> [String: String] {
        headers.reduce(into: [:]) { $0[$1.name] = $1.text ?? Data($1.value).base64EncodedString() }
    }
}
