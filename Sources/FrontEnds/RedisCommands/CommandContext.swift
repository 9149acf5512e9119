// SPDX-License-Identifier: Apache-2.0
package import Logging
package import SynclineCacheCore
import SynclineCollectionCore
package import SynclineRESP
package import SynclineServices

/// What commands need of the node that runs them.
package protocol CommandContext: AnyObject, Sendable {
    var table: CommandTable { get }
    var encoder: CacheEncoder { get }
    var logger: Logger { get }
    /// Returns a random number, from which every replica will draw the same members.
    func makeSeed() -> UInt64
    /// Returns as much of `INFO` as needs no wait.
    func info(sections: [String], for login: Login) -> String
}

extension Command {
    /// Parses a data command that the table has admitted. Of several mistakes it names the one that Redis names.
    package func parse(_ arguments: RESPArguments, in database: CacheDatabase, context: any CommandContext)
        throws(RedisError) -> ParsedCommand
    {
        guard let parser else { throw RedisError("'\(name)' cannot be answered here") }
        // The words of a command that is far too long are not even copied.
        guard type == nil || arguments.count <= 2 + CollectionLimits.pushesPerMember * CollectionLimits.handledMembers
        else { throw RedisError(CacheRefusal.operationTooLong) }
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
