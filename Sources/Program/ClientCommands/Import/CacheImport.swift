// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineCacheCore
import SynclineClient
import SynclineCommandSupport
import SynclineRESP

struct CacheImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Copy the keys of a Redis whose writers are stopped.",
        discussion: """
            Each key replaces the one of its name and database, and keeps its time to live, so the command can be \
            repeated. The Redis is only read. Its password is taken from REDISCLI_AUTH.
            """
    )

    private struct Report: Encodable {
        var keys = 0
        var collections = 0
        var bytes = 0
        var refused = 0
        var problems: [String] = []
    }

    /// A pair of connections, which copies one key at a time.
    private typealias Links = (source: ImportLink, target: ImportLink?)

    private static let workers = 32
    private static let maxTries = 5
    private static let maxProblems = 100
    /// The commands of Redis' own operation, which an application does not miss.
    private static let ownCommands =
        "acl bgrewriteaof bgsave debug lastsave module monitor psync replconf replicaof save slaveof sync xinfo".split(
            separator: " "
        )

    @Argument(help: "The Redis, as redis://host:port or rediss://host:port. A path such as /2 names one database.")
    var url: String

    @Flag(help: "Write nothing, and list the keys and the commands that would not work.")
    var check = false

    @Option(help: "The user at the Redis.")
    var redisUser: String?

    @Option(
        help: ArgumentHelp("The authorities of the Redis' certificate, if not those of the system.", valueName: "file")
    )
    var redisCa: String?

    @OptionGroup var connection: ConnectionOptions

    func validate() throws { _ = try source() }

    private func source() throws -> Endpoint {
        guard !url.contains("@") else {
            throw ValidationError("the URL takes no password; set REDISCLI_AUTH and --redis-user instead")
        }
        guard url.hasPrefix("redis://") || url.hasPrefix("rediss://"), let named = Endpoint(argument: url) else {
            throw ValidationError("'\(url)' is not like redis://host:6379")
        }
        var endpoint = Endpoint(host: named.host, port: URL(string: url)?.port ?? 6379)
        endpoint.database = named.database
        return endpoint.with(redisCa.map { Access(tls: .authorities(file: $0)) } ?? named.access)
    }

    func run() async throws {
        try await Failure.reporting {
            var report = Report()
            do {
                try await copyAll(into: &report)
            } catch let failure as RedisPipeline.Failure {
                throw ExitStatus.unreachable.reporting("\(failure.message); run this command again")
            } catch let refusal as ImportRefusal {
                let isDenial = ["NOAUTH", "WRONGPASS", "NOPERM"].contains(refusal.code)
                throw (isDenial ? ExitStatus.notAllowed : .failure).reporting(refusal.reason)
            }
            Console.status("")
            let done =
                check ? "\(counted(report.keys, "key")) can be copied" : counted(report.keys, "key", were: "copied")
            connection.report("\(done), with \(report.bytes) bytes, and \(report.refused) cannot be", report)
            for problem in report.problems { Console.error(problem) }
            if !report.problems.isEmpty { throw ExitStatus.failure }
        }
    }

    private func openSource(database: Int) async throws -> ImportLink {
        let password = ProcessInfo.processInfo.environment["REDISCLI_AUTH"]
        return try await ImportLink(to: source(), login: [redisUser, password].compactMap { $0 }, database: database)
    }

    private func openTarget(_ endpoint: Endpoint, database: Int) async throws -> ImportLink {
        let token = try await endpoint.access?.token(within: .seconds(5))
        return try await ImportLink(to: endpoint, login: token.map { [$0] } ?? [], database: database)
    }

    private func copyAll(into report: inout Report) async throws {
        let nodes = try await connection.endpoints(serving: .cache, usesKeys: false)
        let redis = try await openSource(database: 0)
        let only = try source().database
        for (name, figures) in try await redis.info("keyspace") {
            guard let number = Int(name.dropFirst(2)), only ?? number == number else { continue }
            let counts = figures.split(separator: ",")
            let total = counts.first.flatMap { Int($0.dropFirst("keys=".count)) } ?? 0
            guard CacheDatabase(number) != nil else {
                report.refused += total
                report.problems.append("database \(number) has keys, but Syncline has only 0 to 15")
                continue
            }
            if counts.contains(where: { $0.hasPrefix("subexpiry=") && $0 != "subexpiry=0" }) {
                report.problems.append("database \(number) has fields that expire, which they will not do in Syncline")
            }
            try await copy(database: number, of: total, to: nodes, into: &report)
        }
        if check { report.problems += try await misfits(of: redis, in: openTarget(nodes[0], database: 0), for: report) }
    }

    private func copy(database: Int, of total: Int, to nodes: [Endpoint], into report: inout Report) async throws {
        let scanner = try await openSource(database: database)
        var idle: [Links?] = Array(repeating: nil, count: Self.workers)
        var cursor: String? = "0"
        var done = 0
        var lastNote = ContinuousClock.now
        while let place = cursor {
            let page = try await scanner.scan("SCAN", from: place, count: 2_048)
            cursor = page.next
            try await withThrowingTaskGroup(of: (Links?, Report).self) { group in
                var keys = page.words[...]
                while true {
                    while !keys.isEmpty, let links = idle.popLast() {
                        let key = keys.removeFirst()
                        group.addTask { try await copy(key: key, in: database, over: links, to: nodes) }
                    }
                    guard let (links, one) = try await group.next() else { return }
                    idle.append(links)
                    report.keys += one.keys
                    report.collections += one.collections
                    report.bytes += one.bytes
                    report.refused += one.refused
                    if report.refused <= Self.maxProblems { report.problems += one.problems }
                }
            }
            done += page.words.count
            let progress = "database \(database): \(done) of \(counted(total, "key"))"
            Console.status(progress)
            guard !Console.errorIsTerminal, cursor == nil || lastNote + .seconds(5) < .now else { continue }
            Console.note(progress)
            lastNote = .now
        }
    }

    /// A key begins anew at another node after a failure, so an election does not end a long import.
    private func copy(key: [UInt8], in database: Int, over used: Links?, to nodes: [Endpoint], tries: Int = 0)
        async throws -> (Links?, Report)
    {
        do {
            let links: Links =
                if let used { used } else {
                    try await (
                        openSource(database: database),
                        check ? nil : openTarget(nodes[tries % nodes.count], database: database)
                    )
                }
            var copy = KeyCopy(key: key, source: links.source, target: links.target)
            do {
                guard try await copy.run() else { return (links, Report()) }
                return (links, Report(keys: 1, collections: copy.isCollection ? 1 : 0, bytes: key.count + copy.bytes))
            } catch let refusal as ImportRefusal where !refusal.isPassing && refusal.code != "NOAUTH" {
                let name = String(decoding: key.prefix(80), as: UTF8.self)
                return (links, Report(refused: 1, problems: ["'\(name)' in database \(database): \(refusal.reason)"]))
            }
        } catch
            where tries < Self.maxTries
            && (error is RedisPipeline.Failure || (error as? ImportRefusal)?.isPassing == true)
        {
            try await Task.sleep(for: .seconds(1))
            return try await copy(key: key, in: database, over: nil, to: nodes, tries: tries + 1)
        }
    }

    /// Returns what speaks against the move beside single keys.
    private func misfits(of redis: ImportLink, in cluster: ImportLink, for report: Report) async throws -> [String] {
        let known = try await cluster.ask("COMMAND LIST").elements?.compactMap(\.string) ?? []
        let used = try await redis.info("commandstats").map { $0.name.dropFirst("cmdstat_".count).prefix { $0 != "|" } }
        var found = Set(used).filter { !known.contains(String($0)) && !Self.ownCommands.contains($0) }.sorted()
            .map { "the Redis has been sent \($0.uppercased()), which Syncline lacks" }
        let needed = report.bytes + report.keys * CacheEntry.overhead
        if let limit = try? await cluster.info("memory").first(where: { $0.name == "maxmemory" }).flatMap({
            Int($0.value)
        }), limit > 0, needed > limit {
            found.append("the keys need more than \(needed) bytes, but cache-store-bytes is \(limit)")
        }
        do {
            if report.collections > 0 { try await cluster.ask("HLEN", key: []) }
        } catch let refusal as ImportRefusal {
            if !["NOPERM", "WRONGTYPE"].contains(refusal.code) { found.append(refusal.reason) }
        }
        return found
    }
}
