// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
public import SynclineClient
import SynclineCommandSupport

struct QueueTool: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "queue",
        abstract: "Publish, receive and acknowledge messages, and manage queues.",
        subcommands: [
            QueuePublish.self, QueueReceive.self, QueueConsume.self, QueueAck.self, QueueNack.self, QueueReturn.self,
            QueueReject.self, QueueExtend.self, QueuePeek.self, QueueGet.self, QueueStatistics.self, QueueList.self,
            QueueDeclare.self, QueueUpdate.self, QueuePurge.self, QueueRedrive.self, QueuePause.self, QueueResume.self,
            QueueDelete.self, QueueCancel.self, QueueRestore.self,
        ]
    )
}

/// What every command for one queue takes.
struct QueueArguments: ParsableArguments {
    @Argument(help: "The name of the queue.")
    var name: String

    @OptionGroup var connection: ConnectionOptions
}

/// A command for one queue.
protocol QueueSubcommand: ClientSubcommand {
    var target: QueueArguments { get }

    func run(queue: Queue) async throws
}

extension QueueSubcommand {
    var name: String { target.name }

    var connection: ConnectionOptions { target.connection }

    func run(client: SynclineClient) async throws { try await run(queue: client.queue(name)) }
}

extension TimeSpan {
    /// For what cannot last for ever.
    func finite(_ option: String) throws -> Duration {
        guard let duration else { throw ValidationError("\(option) cannot be forever") }
        return duration
    }
}

extension MessageState: ExpressibleByArgument {
    public init?(argument: String) { self.init(word: argument) }
}

extension QueueSide: ExpressibleByArgument {}

extension QueueOptions.Overflow: ExpressibleByArgument {
    public init?(argument: String) {
        switch argument {
        case "reject": self = .reject
        case "drop-oldest", "drop_oldest": self = .dropOldest
        default: return nil
        }
    }
}

/// `name=value` on the command line.
struct HeaderArgument: ExpressibleByArgument, Equatable, Sendable {
    let name: String
    let value: String

    init?(argument: String) {
        guard let equals = argument.firstIndex(of: "="), equals != argument.startIndex else { return nil }
        name = String(argument[..<equals])
        value = String(argument[argument.index(after: equals)...])
    }

    var header: QueueHeader { QueueHeader(name: name, value: value) }
}
