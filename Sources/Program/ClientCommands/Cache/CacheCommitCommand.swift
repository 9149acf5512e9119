// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct CacheCommitCommand: KeySubcommand {
    static let configuration = CommandConfiguration(
        commandName: "commit",
        abstract: "Test, read and change several keys in one atomic step.",
        discussion: """
            A step is `get KEY`, `set KEY VALUE [ttl MS]`, `remove KEY`, `increment KEY [by N]` or \
            `expire KEY [ttl MS]`, and each prints one line. The conditions `if_absent KEY`, `if_present KEY`, \
            `if_equals KEY VALUE` and `if_version KEY VERSION` are tested first. If one does not hold, nothing is done \
            and the exit status is 125. Put `--` before the steps if a word begins with a dash.
            """
    )

    @Argument(help: "The words of the steps.")
    var steps: [String]

    @OptionGroup var database: DatabaseOptions
    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        guard let results = try await client.cache.commit(words: steps.map(\.cacheBytes)) else {
            throw ExitStatus.noKey.reporting("a condition does not hold, so nothing was done")
        }
        let rows = results.map { result -> [String] in
            let shown = result.value.map { valueText($0) } ?? result.number.map { "\($0)" }
            return [result.version ?? "-", shown ?? result.error ?? "-"]
        }
        connection.report(TextTable.render(["VERSION", "RESULT"], rows, style: Style()), results.map(StepReport.init))
    }
}

private struct StepReport: SnakeCaseReport {
    var value: String?
    var valueBase64: String?
    var number: Int64?
    var version: String?
    var error: String?

    init(_ result: Cache.StepResult) {
        if let bytes = result.value { (value, valueBase64) = JSONText.shown(bytes) }
        (number, version, error) = (result.number, result.version, result.error)
    }
}
