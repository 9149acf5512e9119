// SPDX-License-Identifier: Apache-2.0
package import Logging
package import SynclineCacheCore
import SynclineRESP
package import SynclineRedisCommands
package import SynclineServices

/// A context with one time and one seed, in which a node and a model read a command alike.
package final class FixedContext: CommandContext {
    private static let commands = CommandTable()
    private static let silent = Logger(label: "scripts") { _ in SwiftLogNoOpLogHandler() }

    package let encoder: CacheEncoder
    package let isUpgraded: Bool
    private let seed: UInt64

    package init(now: Int64, seed: UInt64, channels: ChannelHub? = nil, isUpgraded: Bool = true) {
        self.isUpgraded = isUpgraded
        self.seed = seed
        encoder = CacheEncoder(channels: channels) { now * 1_000 }
    }

    /// The rows with a parser.
    package static let dataCommands = commands.commands.filter { $0.flags.contains(.data) }

    package var table: CommandTable { Self.commands }
    package var logger: Logger { Self.silent }
    package func makeSeed() -> UInt64 { seed }
    package func info(sections: [String], keys: [KeyFigures], for login: Login) -> String { "" }

    package func parse(_ words: [String], in database: CacheDatabase = .zero, from origin: CommandOrigin = .connection)
        throws(RedisError) -> (id: CommandID, command: ParsedCommand)
    {
        try RESPArguments.lending(words.map { Array($0.utf8) }) { arguments throws(RedisError) in
            let id = try table.admit(arguments, from: origin)
            return (id, try table[id].parse(arguments, in: database, context: self))
        }
    }
}
