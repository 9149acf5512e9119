// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

/// What the commands that settle deliveries take.
struct ReceiptArguments: ParsableArguments {
    @Argument(help: "The name of the queue.")
    var name: String

    @Argument(help: "The receipts that receive printed.")
    var receipts: [String]

    @OptionGroup var connection: ConnectionOptions

    func settle(_ done: String, _ body: (Queue) async throws -> Int) async throws {
        try await Failure.reporting {
            let count = try await connection.client().closing { try await body($0.queue(name)) }
            let gone = receipts.count - count
            let text = counted(count, "message", were: done) + (gone > 0 ? "; \(gone) no longer existed" : "")
            connection.report(text, ["settled": count, "gone": gone])
        }
    }
}

struct QueueAck: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ack",
        abstract: "Acknowledge messages, which removes them from the queue."
    )

    @OptionGroup var target: ReceiptArguments

    func run() async throws { try await target.settle("acknowledged") { try await $0.ack(target.receipts) } }
}

struct QueueNack: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "nack",
        abstract: "Report a failed attempt, so that the messages are redelivered or become dead letters."
    )

    @Option(help: .time("The time until the messages are redelivered, such as 500ms, 30s or 5m."))
    var delay = TimeSpan(.zero)

    @Option(help: "The reason to keep with a message that becomes a dead letter.")
    var reason = ""

    @OptionGroup var target: ReceiptArguments

    func run() async throws {
        let delay = try delay.finite("--delay")
        try await target.settle("nacked") { try await $0.nack(target.receipts, delay: delay, reason: reason) }
    }
}

struct QueueReturn: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "return",
        abstract: "Return messages unread, which does not count as an attempt."
    )

    @Option(help: .time("The time until the messages are redelivered, such as 500ms, 30s or 5m."))
    var delay = TimeSpan(.zero)

    @OptionGroup var target: ReceiptArguments

    func run() async throws {
        let delay = try delay.finite("--delay")
        try await target.settle("returned") { try await $0.giveBack(target.receipts, delay: delay) }
    }
}

struct QueueReject: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reject",
        abstract: "Give up on messages, which makes them dead letters without another attempt."
    )

    @Option(help: "The reason to keep with the dead letters.")
    var reason = ""

    @OptionGroup var target: ReceiptArguments

    func run() async throws {
        try await target.settle("rejected") { try await $0.reject(target.receipts, reason: reason) }
    }
}

struct QueueExtend: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "extend",
        abstract: "Get more time to handle a received message before it is redelivered.",
        usage: "syncline queue extend <name> <receipt> --lease <time> [options]"
    )

    @Option(help: .time("The message's lease time from now, from 1ms to 12h."))
    var lease: TimeSpan

    @OptionGroup var target: QueueArguments

    @Argument(help: "The receipt that receive printed.")
    var receipt: String

    func run(queue: Queue) async throws {
        let lease = try lease.finite("--lease")
        let isThere = try await queue.extend(receipt, lease: lease)
        connection.report(isThere ? "extended" : "the message no longer exists", ["extended": isThere])
    }
}
