// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct CacheTool: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cache",
        abstract: "Read and write keys, and see which nodes have cached copies of them.",
        subcommands: [
            CacheGet.self, CacheSet.self, CacheDelete.self, CacheIncrement.self, CacheCommitCommand.self,
            CacheScan.self, CacheTop.self, CacheLineCommand.self, CacheStatistics.self, CacheFlush.self,
            CacheReseal.self, CacheImport.self, CacheExport.self, CacheRestore.self,
        ]
    )
}

/// A command that concerns keys, and so works in one database.
protocol KeySubcommand: ClientSubcommand {
    var database: DatabaseOptions { get }
}

extension KeySubcommand {
    func run() async throws {
        let number = try database.db ?? connection.database()
        try await Failure.reporting {
            try await connection.client(database: number).closing(after: run(client:))
        }
    }
}

struct DatabaseOptions: ParsableArguments {
    @Option(
        help: .number(
            "The database, from 0 to 15. The default is the path of an endpoint's URL (redis://host/1), or else "
                + "SYNCLINE_DB, or else 0."
        )
    )
    var db: Int?

    func validate() throws { try check("--db", db, in: SynclineClient.Configuration.databases) }
}

/// The lock that guards a write.
struct FenceOptions: ParsableArguments {
    @Option(help: "The lock whose latest token --token must be for the write to happen.")
    var lock: String?

    @Option(help: .number("The lock's fencing token."))
    var token: UInt64?

    @Option(help: "The lock's namespace.")
    var namespace: String?

    func validate() throws {
        if (lock == nil) != (token == nil) { throw ValidationError("--lock and --token must be given together") }
        if lock == nil, namespace != nil { throw ValidationError("--namespace needs --lock") }
    }

    var grant: LockGrant? {
        guard let lock, let token else { return nil }
        // The grant's namespace is what its session's id begins with.
        return LockGrant(name: lock, mode: .exclusive, token: token, session: namespace.map { "\($0)/" } ?? "")
    }
}

/// A key with its value, for programs. Bytes that are no text stand in base 64 under names that say so.
struct CacheEntryReport: SnakeCaseReport {
    var key: String?
    var keyBase64: String?
    var value: String?
    var valueBase64: String?

    init(key bytes: [UInt8], value: [UInt8]? = nil) {
        (key, keyBase64) = JSONText.shown(bytes)
        if let value { (self.value, valueBase64) = JSONText.shown(value) }
    }
}
