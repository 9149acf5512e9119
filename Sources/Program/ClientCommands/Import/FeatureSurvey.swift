// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport
import SynclineRESP

/// Finds what the source uses beside its keys, and the target lacks.
struct FeatureSurvey {
    /// The commands of operators, of their tools and of the import itself, which an application does not miss.
    private static let administration = Set(
        """
        acl asking bgrewriteaof bgsave cluster command commandlog config debug failover hotkeys lastsave latency \
        lolwut memory module monitor psync readonly readwrite replconf replicaof restore-asking save shutdown slaveof \
        slowlog sync trimslots client|capa client|pause client|unpause function|stats xinfo|stream
        """.split(separator: " ")
    )

    private let source: String
    private let target: ImportTarget
    private(set) var problems: Set<String> = []
    private(set) var warnings: Set<String> = []
    private(set) var unchecked: Set = ["the options of commands, and the Lua of scripts"]

    init(of source: ImportSource, for target: ImportTarget) async throws {
        self.source = source.name
        self.target = target
        for server in source.servers {
            judge(server.info)
            try await server.links().withLink { link in
                try await surveyCommands(over: link)
                // A cluster always has events, and tokens in place of users.
                if source.isExported { return }
                try await surveyEvents(over: link)
                try await surveyUsers(over: link)
            }
        }
    }

    /// Describes what the source stores outside its keys, and an import therefore leaves behind.
    static func leftBehind(in source: ImportSource) async throws -> [String] {
        var found: Set<String> = []
        for server in source.servers {
            if server.info.number("number_of_libraries") > 0 { found.insert("functions") }
            let search = try await unlessRefused { try await server.links().withLink { try await $0.info("search") } }
            if search?.number("search_number_of_indexes") ?? 0 > 0 { found.insert("search indexes") }
        }
        return found.sorted().map { "the Redis has \($0), which are not copied" }
    }

    /// Describes what an export does not take as it is.
    static func leftInCluster(_ source: ImportSource) -> [String] {
        guard source.isExported else { return [] }
        return ["queues, locks and tokens are not exported, and encrypted values arrive decrypted"]
    }

    private mutating func judge(_ info: RedisInfo) {
        if info.number("pubsubshard_channels") > 0, !target.has(command: "ssubscribe") {
            problems.insert("the Redis has subscribers of sharded channels, which Syncline lacks")
        }
        if info.isCluster {
            warnings.insert("the Redis is a cluster, but its clients must connect to Syncline as to a single server")
        }
        if let own = info["maxmemory_policy"], let other = target.info["maxmemory_policy"], own != other {
            let (redis, cluster) = target.info.isSyncline ? (own, other) : (other, own)
            warnings.insert("the Redis' maxmemory-policy is \(redis), but Syncline's cache-store-policy is \(cluster)")
        }
        if !info.isMaster { unchecked.insert("the reads and subscriptions that the replica's master has served") }
        if info.number("connected_slaves") > 0 {
            unchecked.insert("the commands that \(info.isSyncline ? "other nodes" : "replicas") have served")
        }
    }

    private mutating func surveyCommands(over link: ImportLink) async throws {
        guard target.tellsCommands else {
            unchecked.insert("the commands in use, because \(target.name) does not list its own")
            return
        }
        let used = try await unlessRefused { try await link.info("commandstats").commands } ?? []
        unchecked.insert(
            used.isEmpty
                ? "the commands in use, because \(source) does not answer INFO commandstats"
                : "the commands from before the last start or CONFIG RESETSTAT of \(source)"
        )
        // Redis 6 counts the import's own XINFO STREAM without its subcommand.
        for command in used.map({ $0.lowercased() }) where !target.has(command: command) && command != "xinfo" {
            let words = command.split(separator: "|")
            guard Self.administration.isDisjoint(with: words.prefix(1) + [command[...]]), words.last != "help" else {
                continue
            }
            let sent = "\(source) has been sent \(words.joined(separator: " ").uppercased())"
            let remedy = words.first == "sentinel" ? "; give the URL of one of its Sentinels" : ""
            problems.insert("\(sent), which \(target.name) lacks\(remedy)")
        }
    }

    private mutating func surveyEvents(over link: ImportLink) async throws {
        guard !target.hasKeyspaceEvents else { return }
        let classes = try await link.setting("notify-keyspace-events")
        let channels = try await unlessRefused { try await link.ask("PUBSUB CHANNELS __key*@*__:*").words } ?? []
        if classes.map({ !$0.isEmpty }) ?? !channels.isEmpty {
            problems.insert("the Redis has keyspace notifications turned on, which Syncline lacks")
        } else if classes == nil {
            unchecked.insert("keyspace notifications, because the Redis does not answer CONFIG GET")
        }
    }

    private mutating func surveyUsers(over link: ImportLink) async throws {
        guard let users = try await unlessRefused({ try await link.ask("ACL USERS").words }) else {
            unchecked.insert("the users, because the Redis does not answer ACL USERS")
            return
        }
        if users.count > 1 {
            warnings.insert("the Redis has \(counted(users.count, "user")), who are not copied; create tokens for them")
        }
    }
}
