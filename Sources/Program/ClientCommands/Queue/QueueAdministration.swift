// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct QueueStatistics: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "stats",
        abstract: "Show a queue's message counts, totals, waiting times and settings."
    )

    @OptionGroup var target: QueueArguments

    func run(queue: Queue) async throws {
        guard let stats = try await queue.stats() else {
            throw SynclineError(code: .noQueue, message: "queue '\(name)' does not exist")
        }
        connection.report(QueueTable.show(stats), stats)
    }
}

struct QueueList: ClientSubcommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List queues with their lengths.")

    @Option(help: "The prefix of the names to list.")
    var prefix = ""

    @OptionGroup var paging: Paging
    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        let (found, hasMore) = try await paging.collect(from: "") { after, count in
            try await client.listQueues(prefix: prefix, after: after, limit: count)
        }
        connection.report(QueueTable.list(found), found)
        if hasMore, connection.output == .table { Paging.noteMore(filter: "--prefix") }
    }
}

struct QueueDeclare: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "declare",
        abstract: "Create a queue, or check that it exists with these settings."
    )

    @OptionGroup var settings: QueueSettingArguments
    @OptionGroup var target: QueueArguments

    func run(queue: Queue) async throws {
        let options = try settings.options()
        try await queue.declare(options)
        connection.report("queue \(name.visible) is declared", ["queue": name])
    }
}

struct QueueUpdate: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "update",
        abstract: "Change the given settings of a queue and keep the others."
    )

    @OptionGroup var settings: QueueSettingArguments
    @OptionGroup var target: QueueArguments

    func run(queue: Queue) async throws {
        let options = try settings.options()
        guard options != QueueOptions() else { throw ValidationError("name at least one setting to change") }
        try await queue.update(options)
        connection.report("updated queue \(name.visible)", ["queue": name])
    }
}

struct QueuePurge: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "purge",
        abstract: "Remove every message of a queue, whatever its state."
    )

    @OptionGroup var target: QueueArguments

    func run(queue: Queue) async throws {
        let count = try await queue.purge()
        connection.report(counted(count, "message", were: "removed"), ["messages": count])
    }
}

struct QueueDelete: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "delete",
        abstract: "Remove a queue with all its messages."
    )

    @OptionGroup var target: QueueArguments

    func run(queue: Queue) async throws {
        let count = try await queue.delete()
        connection.report("deleted queue \(name.visible) and \(counted(count, "message"))", ["messages": count])
    }
}

struct QueueRedrive: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "redrive",
        abstract: "Send a queue's dead letters (failed messages) back to the queues they came from."
    )

    enum Cause: String, ExpressibleByArgument, CaseIterable {
        case attempts
        case rejected
    }

    @Option(help: .number("The maximum number of messages to move."))
    var count: Int?

    @Option(help: .number("The number of messages to move per second."))
    var rate: Int?

    @Option(help: ArgumentHelp("Another queue to move the messages to.", valueName: "queue"))
    var to: String?

    @Option(help: "The cause that a dead letter must have to be moved.")
    var cause: Cause?

    @Flag(help: "Whether to stop the redrive that is in progress.")
    var stop = false

    @OptionGroup var target: QueueArguments

    func run(queue: Queue) async throws {
        let cause = cause.map { DeadLetterCause(rawValue: $0.rawValue) }
        let progress =
            try await stop ? queue.cancelRedrive() : queue.redrive(count: count, rate: rate, to: to, cause: cause)
        let rest = progress.left > 0 ? "; \(progress.left) \(stop ? "will not be moved" : "will follow")" : ""
        connection.report(counted(progress.moved, "message", were: "moved") + rest, progress)
    }
}

struct QueuePause: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "pause",
        abstract: "Pause publishing to a queue or consuming from it.",
        usage: "syncline queue pause <name> <side> [options]"
    )

    @OptionGroup var target: QueueArguments

    @Argument(help: "The side of the queue.")
    var side: QueueSide

    func run(queue: Queue) async throws {
        try await queue.pause(side)
        connection.report("paused the \(side.rawValue) side of \(name.visible)", ["paused": side])
    }
}

struct QueueResume: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "resume",
        abstract: "Resume a paused queue.",
        usage: "syncline queue resume <name> <side> [options]"
    )

    @OptionGroup var target: QueueArguments

    @Argument(help: "The side of the queue.")
    var side: QueueSide

    func run(queue: Queue) async throws {
        try await queue.resume(side)
        connection.report("resumed the \(side.rawValue) side of \(name.visible)", ["resumed": side])
    }
}
