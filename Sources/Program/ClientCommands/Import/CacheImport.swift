// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct CacheImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Copy the keys of a Redis or Valkey whose writers are stopped.",
        discussion: """
            Each key replaces the one of its name and database, and keeps its time to live, so the command can be \
            repeated. It ends by comparing both sides, and fails unless every key has arrived. The Redis is only \
            read. Its password is taken from the URL or from REDISCLI_AUTH, which other users cannot see.
            """
    )

    @OptionGroup var redis: SourceOptions

    @Flag(help: "Write nothing, and list what would not fit or work, and the keys that only Syncline has.")
    var check = false

    @Flag(help: "Remove the keys that only Syncline has, in all databases or in the one that the URL names.")
    var removeExtra = false

    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await Failure.reporting {
            do {
                let report = try await perform()
                show(report)
                if !report.problems.isEmpty { throw ExitStatus.failure }
            } catch let failure as RedisPipeline.Failure {
                throw ExitStatus.unreachable.reporting("\(failure.message); run this command again")
            } catch let refusal as ImportRefusal {
                let isDenial = ["NOAUTH", "WRONGPASS", "NOPERM"].contains(refusal.code)
                throw (isDenial ? ExitStatus.notAllowed : .failure).reporting(refusal.reason)
            } catch let unfit as UnfitSource {
                throw ExitStatus.failure.reporting(unfit.reason)
            }
        }
    }

    private func perform() async throws -> ImportReport {
        defer { Console.status("") }
        var source = try await ImportSource(access: SourceAccess(options: redis))
        let target = try await ImportTarget(nodes: connection.endpoints(serving: .cache, usesKeys: false))
        try await source.requireDistinct(from: target)
        if let replica = source.servers.first, !replica.info.isMaster {
            try await replica.awaitSignOfMaster()
            source = try await source.confirmed()
        }
        if removeExtra, !source.databases.keys.contains(where: source.includes) {
            throw UnfitSource(reason: "the Redis has no keys, so --remove-extra would remove all; check the URL")
        }
        return check
            ? try await ImportCheck(source: source, target: target, removesExtra: removeExtra).run()
            : try await ImportRun(source: source, target: target, removesExtra: removeExtra).run()
    }

    private func show(_ report: ImportReport) {
        let done = check ? "\(counted(report.keys, "key")) can be copied" : counted(report.keys, "key", were: "copied")
        connection.report("\(done), with \(report.bytes) bytes, and \(report.refused) cannot be", report)
        if check { Console.note("they count for \(report.storeBytes) bytes in the store") }
        if report.removed > 0 { Console.note(counted(report.removed, "extra key", were: "removed")) }
        for subject in report.unchecked { Console.note("the check cannot see \(subject)") }
        for warning in report.warnings { Console.note("warning: \(warning.visible)") }
        for problem in report.problems { Console.error(problem.visible) }
    }
}
