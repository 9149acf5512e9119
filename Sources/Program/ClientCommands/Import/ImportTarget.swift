// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineRESP

/// The cluster or the Redis that gets the keys, and what it says it can do.
struct ImportTarget {
    /// The first version that can give a consumer group its count of read entries.
    private static let oldestRedis = 7

    private let makeLinks: @Sendable (_ database: Int) -> LinkPool
    private(set) var info = RedisInfo("")
    private(set) var hasBackingStore = false
    private(set) var hasKeyspaceEvents = false
    private var hasSentinel = false
    /// The words of each command's syntax, among which are its subcommands.
    private var syntax: [String: [Substring]] = [:]

    init(cluster: ClusterAccess) async throws {
        makeLinks = { cluster.links(database: $0) }
        try await survey()
    }

    init(redis: ImportSource) async throws {
        let server = redis.servers[0]
        guard !server.info.isCluster else {
            throw server.unfit("belongs to a Redis Cluster, which an export cannot fill; name a single Redis")
        }
        guard server.info.isMaster else { throw server.unfit("is a replica; name its master") }
        let version = server.info["redis_version"] ?? "0"
        guard Int(version.prefix { $0 != "." }) ?? 0 >= Self.oldestRedis else {
            throw server.unfit("runs Redis \(version), but an export needs \(Self.oldestRedis).0 or later")
        }
        makeLinks = { server.links(database: $0) }
        hasSentinel = redis.hasSentinel
        try await survey()
    }

    private mutating func survey() async throws {
        try await links(database: 0).withLink { link in
            info = try await link.info()
            syntax = info.isSyncline ? try await Self.syntax(over: link) : try await Self.subcommands(over: link)
            // Only the refusal of collections tells.
            if case .error(let line) = try await link.pipeline.send([RedisWords("HLEN", key: [])])[0] {
                hasBackingStore = line.contains("backing store")
            }
            let kinds = try await link.setting("notify-keyspace-events")
            hasKeyspaceEvents = info.isSyncline ? !hasBackingStore : kinds?.isEmpty == false
        }
    }

    private static func syntax(over link: ImportLink) async throws -> [String: [Substring]] {
        var syntax: [String: [Substring]] = [:]
        for command in try await link.ask("COMMAND DOCS").pairs ?? [] {
            let arguments = command.value["arguments"]?.words.map { String(decoding: $0, as: UTF8.self) } ?? []
            syntax[command.key.string ?? ""] = arguments.flatMap { argument in
                argument.lowercased().split(whereSeparator: "[ |]".contains)
            }
        }
        return syntax
    }

    /// Redis lists each subcommand like `object|freq`, unless it is a hosted one that refuses to.
    private static func subcommands(over link: ImportLink) async throws -> [String: [Substring]] {
        var subcommands: [String: [Substring]] = [:]
        for name in try await unlessRefused({ try await link.ask("COMMAND LIST").elements }) ?? [] {
            let words = (name.string ?? "").lowercased().split(separator: "|")
            subcommands[String(words.first ?? ""), default: []] += words.dropFirst()
        }
        return subcommands
    }

    var name: String { links(database: 0).name }
    var tellsCommands: Bool { !syntax.isEmpty }

    /// - Parameter command: A name as Redis' statistics have it, such as `get` or `object|freq`.
    func has(command: String) -> Bool {
        let words = command.split(separator: "|")
        // Beside a Redis, another process answers that.
        if words.first == "sentinel", hasSentinel { return true }
        return syntax[String(words.first ?? "")].map { words.dropFirst().allSatisfy($0.contains) } ?? false
    }

    /// Whether the database may have had keys before the copy. A Redis may lack the others altogether.
    func mayHaveKeys(in database: Int) -> Bool { info.isSyncline || info.databases[database] != nil }

    func links(database: Int) -> LinkPool { makeLinks(database) }
}
