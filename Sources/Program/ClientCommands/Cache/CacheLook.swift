// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport

struct CacheScan: KeySubcommand {
    static let configuration = CommandConfiguration(
        commandName: "scan",
        abstract: "List keys in no particular order.",
        discussion: "Every key that exists throughout the scan is listed. Other keys may or may not be."
    )

    @Option(help: ArgumentHelp("The pattern of the keys to list; *, ? and [a-z] are wildcards.", valueName: "pattern"))
    var match: String?

    @OptionGroup var paging: Paging
    @OptionGroup var database: DatabaseOptions
    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        var seen: Set<[UInt8]> = []
        let (keys, hasMore) = try await paging.collect(from: UInt64(0)) { cursor, _ in
            let page = try await client.cache.keys(matching: match, cursor: cursor, limit: 1_000)
            return (page.keys.filter { seen.insert($0).inserted }, page.cursor)
        }
        switch connection.output {
        case .json: Console.out(JSONText.encode(keys.map { CacheEntryReport(key: $0) }))
        case .table: for key in keys { Console.raw(Array("\(valueText(key))\n".utf8)) }
        }
        if hasMore { Paging.noteMore(filter: "--match") }
    }
}

struct CacheLineCommand: KeySubcommand {
    static let configuration = CommandConfiguration(
        commandName: "line",
        abstract: "Show the state of a key at every node.",
        discussion: """
            A node in state M (modified) has the only copy, which is newer than the backing store. In E (exclusive) it \
            has the only copy, in S (shared) one of several, and in I (invalid) none.
            """
    )

    @Argument(help: "The key.")
    var key: String

    @OptionGroup var database: DatabaseOptions
    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        let line = try await client.cache.line(key)
        connection.report(CacheTable.show(line, key: key), line)
    }
}

struct CacheStatistics: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stats",
        abstract: "Show the statistics of the nodes' caches, with one column for each --endpoint."
    )

    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await Failure.reporting {
            let endpoints = try await connection.endpoints(serving: .cache, usesKeys: false)
            var found: [(endpoint: Endpoint, stats: CacheStats)] = []
            var failures: [(endpoint: Endpoint, error: SynclineError)] = []
            for endpoint in endpoints {
                // Each by itself: a client of several nodes asks the one it happens to be with.
                var single = connection
                single.given = [endpoint]
                let client = try single.client()
                do throws(SynclineError) {
                    found.append((endpoint, try await client.cache.stats()))
                } catch {
                    failures.append((endpoint, error))
                }
                await client.close()
            }
            // The others' figures are worth having all the same.
            if found.isEmpty, let first = failures.first { throw first.error }
            let reports =
                found.map { CacheStatsReport(endpoint: $0.endpoint.description, stats: $0.stats) }
                + failures.map { CacheStatsReport(endpoint: $0.endpoint.description, error: $0.error.message) }
            connection.report(CacheTable.show(found), reports)
            for failure in failures where connection.output == .table {
                Console.error("\(failure.endpoint) does not answer: \(failure.error.message)")
            }
        }
    }
}

/// One node's figures, or why there are none.
struct CacheStatsReport: Encodable {
    var endpoint: String
    var stats: CacheStats?
    var error: String?
}

struct CacheFlush: ClientSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "flush",
        abstract: "Write back the values that only one node has (durabilities local and volatile)."
    )

    @Flag(help: "Whether to flush every node. If some do not answer in time, the command fails and names them.")
    var all = false

    @OptionGroup var connection: ConnectionOptions

    func run(client: SynclineClient) async throws {
        let lines = try await client.cache.flush(everywhere: all)
        connection.report(counted(lines, "line", were: "written back"), ["lines": lines])
    }
}

enum CacheTable {
    static func show(_ line: CacheLine, key: String, style: Style = Style()) -> String {
        let rows = line.nodes.map { node in
            [
                node.node, node.isReachable ? node.state.rawValue : "?", node.version ?? "-",
                node.leaseMilliseconds.map { "\($0) ms" } ?? "-", node.node == line.home ? "home" : "",
            ]
        }
        let title = "\(key.visible): shard \(line.shard), home \(line.home ?? "unknown"), term \(line.epoch)\n"
        return title + TextTable.render(["NODE", "STATE", "VERSION", "LEASE", ""], rows, style: style)
    }

    /// One column for each node; rows in the order in which figures are best read, those that are new at the end.
    static func show(_ nodes: [(endpoint: Endpoint, stats: CacheStats)], style: Style = Style()) -> String {
        var rows: [[String]] = [["hit ratio"] + nodes.map { ratio($0.stats.hitRatio) }]
        for state in CacheLine.State.allCases where state != .invalid {
            rows.append(["lines \(state.rawValue)"] + nodes.map { "\($0.stats.lines[state.rawValue] ?? 0)" })
        }
        let names = Set(nodes.flatMap { $0.stats.figures.keys })
        for name in order.filter(names.contains) + names.subtracting(order).sorted() {
            rows.append([label(name)] + nodes.map { $0.stats.figures[name].map { "\($0)" } ?? "-" })
        }
        for move in Set(nodes.flatMap { $0.stats.transitions.keys }).sorted() {
            let label = "\(move.prefix(1)) to \(move.suffix(1))"
            rows.append([label] + nodes.map { "\($0.stats.transitions[move] ?? 0)" })
        }
        return TextTable.render(["CACHE"] + nodes.map(\.endpoint.description), rows, style: style)
    }

    private static let order = [
        "hits_total", "misses_total", "writes_total", "owned_writes_total", "bytes", "limit_bytes", "dirty_lines",
        "dirty_bytes", "dirty_age_ms", "evictions_total", "expirations_total", "fills_total", "write_backs_total",
    ]

    private static func label(_ name: String) -> String {
        var words = name.split(separator: "_").map(String.init)
        if words.last == "total" { words.removeLast() }
        if words.last == "ms" { words[words.count - 1] = "(ms)" }
        return words.joined(separator: " ")
    }

    private static func ratio(_ ratio: Double?) -> String {
        ratio.map { "\((Int(($0 * 1_000).rounded()) / 10)).\(Int(($0 * 1_000).rounded()) % 10) %" } ?? "-"
    }
}
