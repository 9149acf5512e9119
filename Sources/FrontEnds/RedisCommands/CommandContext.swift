// SPDX-License-Identifier: Apache-2.0
package import Logging
package import SynclineCacheCore
package import SynclineRESP
package import SynclineServices

/// What commands need of the node that runs them.
package protocol CommandContext: AnyObject, Sendable {
    var table: CommandTable { get }
    var encoder: CacheEncoder { get }
    var logger: Logger { get }
    /// Whether no member runs 0.14.0, so that every node knows the operations of this release.
    var isUpgraded: Bool { get }
    /// Returns a random number, from which every replica will draw the same members.
    func makeSeed() -> UInt64
    /// Returns as much of `INFO` as needs no wait, with these counts of the first databases.
    func info(sections: [String], keys: [KeyFigures], for login: Login) -> String
}

extension Command {
    /// It leaves room for the keys of a transaction with their values. A collection's command may have more.
    private static let maxWords = 1 << 18

    /// Parses a data command that the table has admitted. Of several mistakes it names the one that Redis names.
    package func parse(_ arguments: RESPArguments, in database: CacheDatabase, context: any CommandContext)
        throws(RedisError) -> ParsedCommand
    {
        guard let parser else { throw RedisError("'\(name)' cannot be answered here") }
        // The words of a command that is far too long are not even copied.
        guard type != nil || arguments.count <= Self.maxWords else {
            throw .limit("this command may have \(Self.maxWords) arguments; nothing was done")
        }
        var words = Words(
            command: self,
            arguments: arguments,
            database: database,
            context: context,
            rest: 1..<arguments.count
        )
        let parsed: ParsedCommand
        do { parsed = try parser(&words) } catch { throw error as? RedisError ?? .syntax }
        guard words.isEmpty else { throw .syntax }
        return parsed
    }
}
