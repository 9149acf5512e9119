// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCommandSupport

struct CacheTop: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract:
            "Show the cluster's hottest keys with their clients, its biggest keys, and its longest lists and streams.",
        discussion: """
            The nodes sample their requests only while somebody looks, so the first answer takes a second. The token \
            needs the grant 'read node:*', and it sees the keys that it may read.
            """
    )

    @Option(help: .number("The maximum number of keys in each table."))
    var limit = 10

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { try check("--limit", limit, in: 1...TopKeyTables.maxKeys) }

    func run() async throws {
        try await Failure.reporting {
            let path = TopKeyTables.path(limit: limit)
            let answer = try await HTTPRequest.send(path, to: http.addresses(connection), timeout: .seconds(10))
            let keys = try ClusterRequests.checked(answer).decoded(TopKeyTables.self)
            let tables = keys.tables(style: Style()).map { $0.joined(separator: "\n") }
            connection.report(tables.isEmpty ? "No key was found." : tables.joined(separator: "\n\n"), keys)
            if let note = keys.note { Console.note(note) }
        }
    }
}
