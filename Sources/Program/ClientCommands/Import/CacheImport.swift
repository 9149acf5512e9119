// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct CacheImport: CopyCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Copy the keys of a Redis or Valkey whose writers are stopped.",
        discussion: """
            Each key replaces the one of its name and database, and keeps its time to live, so the command can be \
            repeated. It ends by comparing both sides, and fails unless every key has arrived. The Redis is only \
            read. Its password is taken from the URL or from REDISCLI_AUTH, which other users cannot see.
            """
    )

    @OptionGroup var options: CopyOptions

    func sides(redis: RedisAccess, cluster: ClusterAccess) async throws -> (ImportSource, ImportTarget) {
        let source = try await ImportSource(access: redis, onlyDatabase: redis.url.database)
        let target = try await ImportTarget(cluster: cluster)
        try await source.requireDistinct(from: target, calling: "target")
        guard let replica = source.servers.first, !replica.info.isMaster else { return (source, target) }
        try await replica.awaitSignOfMaster()
        return (try await source.confirmed(), target)
    }
}

struct CacheExport: CopyCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Copy the keys into a Redis or Valkey, while their writers are stopped.",
        discussion: """
            This is the mirror of import, with the same checks. Each key replaces the one of its name and database, \
            and keeps its time to live. Encrypted values arrive decrypted. Queues, locks and tokens are not copied. \
            The Redis must be of version 7.0 or later, and no Redis Cluster. Its password is taken from the URL or \
            from REDISCLI_AUTH. The token needs to read the keys and node:*.
            """
    )

    @OptionGroup var options: CopyOptions

    func sides(redis: RedisAccess, cluster: ClusterAccess) async throws -> (ImportSource, ImportTarget) {
        let servers = try await ImportSource(access: redis, onlyDatabase: nil)
        try await servers.requireDistinct(from: ImportTarget(cluster: cluster), calling: "source")
        let target = try await ImportTarget(redis: servers)
        return (try await ImportSource(access: cluster, onlyDatabase: redis.url.database), target)
    }
}

struct CopyOptions: ParsableArguments {
    @OptionGroup var redis: RedisOptions

    @Flag(help: "Write nothing, and list what would not fit or work, and the keys that only the target has.")
    var check = false

    @Flag(help: "Remove the keys that only the target has, in all databases or in the one that the URL names.")
    var removeExtra = false

    @OptionGroup var connection: ConnectionOptions
}

/// A command that copies all keys between a Redis and the cluster.
protocol CopyCommand: AsyncParsableCommand {
    var options: CopyOptions { get }

    /// Returns the source and the target, or throws if they do not suit.
    func sides(redis: RedisAccess, cluster: ClusterAccess) async throws -> (ImportSource, ImportTarget)
}

extension CopyCommand {
    func run() async throws {
        try await Failure.reportingCopy {
            let report = try await perform()
            show(report)
            if !report.problems.isEmpty { throw ExitStatus.failure }
        }
    }

    private func perform() async throws -> ImportReport {
        defer { Console.status("") }
        let (source, target) = try await sides(
            redis: RedisAccess(options: options.redis),
            cluster: ClusterAccess(nodes: options.connection.endpoints(serving: .cache, usesKeys: false))
        )
        if options.removeExtra, try await !source.hasKeys() {
            throw UnfitSource(reason: "\(source.name) has no keys, so --remove-extra would remove all; check the URL")
        }
        return options.check
            ? try await ImportCheck(source: source, target: target, removesExtra: options.removeExtra).run()
            : try await ImportRun(source: source, target: target, removesExtra: options.removeExtra).run()
    }

    private func show(_ report: ImportReport) {
        let check = options.check
        let done = check ? "\(counted(report.keys, "key")) can be copied" : counted(report.keys, "key", were: "copied")
        options.connection.report("\(done), with \(report.bytes) bytes, and \(report.refused) cannot be", report)
        if check { Console.note("they count for \(report.storeBytes) bytes in the store") }
        if report.removed > 0 { Console.note(counted(report.removed, "extra key", were: "removed")) }
        for subject in report.unchecked { Console.note("the check cannot see \(subject)") }
        for warning in report.warnings { Console.note("warning: \(warning.visible)") }
        for problem in report.problems { Console.error(problem.visible) }
    }
}
