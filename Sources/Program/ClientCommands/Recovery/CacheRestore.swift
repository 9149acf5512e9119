// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCacheCore
import SynclineClient
import SynclineCommandSupport
import SynclinePrimitives
import SynclineStorage

struct CacheRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Bring the keys of a database or a pattern back from a backup, into the running cluster.",
        discussion: """
            Keys that exist stay as they are, so the command can be repeated. If such a key lacks members that its \
            collection had in the backup, the command names it and fails, unless you add --merge. Times to live have \
            kept running since the backup, and a key that has expired meanwhile is left out. Nothing is written unless \
            the whole file is intact. The command holds one shard of the backup in memory at a time.
            """
    )

    @Argument(help: "The backup.", completion: .file())
    var file: String

    @OptionGroup var database: DatabaseOptions

    @Flag(help: "Whether to restore all databases.")
    var allDatabases = false

    @Option(help: ArgumentHelp("The keys to restore, as for SCAN.", valueName: "pattern"))
    var match = "*"

    @Flag(help: "Whether to replace the keys that exist. Those that the backup lacks stay even then.")
    var replace = false

    @Flag(help: "Whether to add to existing collections what they lack, such as the old jobs of a list or stream.")
    var merge = false

    @Option(help: "The end at which --merge adds to a list, which should be where its workers pop. (default: right)")
    var mergeAt: ListEnd?

    @Flag(help: "Whether to write nothing, and say what would happen.")
    var dryRun = false

    @Option(
        help: ArgumentHelp(
            "The cache-keys of the backup's cluster, which encrypted values need. They are decrypted in memory, and "
                + "sent only if all nodes encrypt them again.",
            valueName: "file"
        )
    )
    var cacheKeysFile: String?

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if allDatabases, database.db != nil { throw ValidationError("give --db or --all-databases, not both") }
        if merge, replace { throw ValidationError("give --merge or --replace, not both") }
        if mergeAt != nil, !merge { throw ValidationError("--merge-at needs --merge") }
    }

    func run() async throws {
        let number = allDatabases ? nil : try database.db ?? connection.database()
        try await Failure.reportingCopy {
            let report = try await restore(CacheDatabase.all.filter { number ?? $0.number == $0.number })
            connection.report(report.text, report)
            for warning in report.warnings { Console.note("warning: \(warning)") }
            for problem in report.problems { Console.error(problem.visible) }
            if !report.problems.isEmpty { throw ExitStatus.failure }
        }
    }

    private func restore(_ databases: [CacheDatabase]) async throws -> KeyRecoveryReport {
        defer { Console.status("") }
        let outcomes = try BackupOutcomes(path: file)
        var shards = try BackupShards(path: file)
        var decryption = BackupDecryption(of: shards.header)
        if let path = cacheKeysFile {
            let nodes = try http.addresses(connection)
            decryption = try await BackupDecryption(of: shards.header, keysFile: path, nodes: nodes)
        }
        let cluster = try await ClusterAccess(nodes: connection.endpoints(serving: .cache, usesKeys: false))
        let recovery = KeyRecovery(
            outcomes: outcomes,
            decryption: decryption,
            pattern: KeyPattern(Array(match.utf8)),
            targets: databases.map { (database: $0, links: cluster.links(database: $0.number)) },
            replaces: replace,
            mergesAt: merge ? mergeAt ?? .right : nil,
            isDryRun: dryRun
        )
        var report = KeyRecoveryReport(taken: dateText(Int64(shards.header.time) * 1_000), dryRun: dryRun)
        report.warnings = outcomes.warnings
        while let shard = try shards.next() { try await recovery.restore(shard, into: &report) }
        if report.isEmpty { report.problems.append("the backup has no such keys; check --db and --match") }
        return report
    }
}
