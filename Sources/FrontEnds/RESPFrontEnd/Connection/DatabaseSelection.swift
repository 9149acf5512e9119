// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands

/// The database on which a connection works.
///
/// Keys are made when a command is parsed, so nothing is parsed behind a command that may change the database until
/// that one is answered.
struct DatabaseSelection {
    private(set) var database = CacheDatabase.zero
    /// Whether the last SELECT was refused. A client that overlooks that must not work on another database's keys.
    private(set) var isRefused = false
    /// The number of the slot behind the last command that may change the database.
    private var end: UInt64 = 0

    func mayChange(from slot: UInt64) -> Bool { slot < end }

    mutating func expectChange(before slot: UInt64) { end = slot }

    mutating func select(_ command: RESPCommand) throws(RedisError) {
        isRefused = true
        database = try command.selectedDatabase()
        isRefused = false
    }

    mutating func reset() { (database, isRefused) = (.zero, false) }
}

extension RESPCommand {
    /// Ask this only of a SELECT.
    func selectedDatabase() throws(RedisError) -> CacheDatabase {
        try CacheDatabase(index: [UInt8](buffer: argument(1)))
    }
}
