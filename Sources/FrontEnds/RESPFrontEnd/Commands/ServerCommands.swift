// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// Answers the commands about the node: `CONFIG`, `CLUSTER`, `INFO`, `SLOWLOG` and `SCRIPT`.
///
/// It is made for one command and changes nothing of the connection. A command that throws has written nothing.
struct ServerCommands {
    let services: RESPServices
    let caller: Caller
    /// It is nil if the node does not serve the cache.
    let cache: CacheCaller?
    let database: CacheDatabase
    let channel: any Channel

    /// Returns what `redis-benchmark` and client libraries ask before they begin.
    func config(_ command: RESPCommand, into writer: inout RESPWriter) throws -> EventLoopFuture<LateReply>? {
        let events = KeyEventSetting(services: services, caller: caller, cache: cache, loop: channel.eventLoop)
        guard command.text(1).uppercased() == "GET" else {
            guard command.count == 4, command.text(2).lowercased() == KeyEventSetting.name else {
                throw RedisError("CONFIG supports only GET; settings are given at start-up (syncline config docs)")
            }
            if let chosen = try events.choose(command.text(3)) { return chosen }
            writer.simple("OK")
            return nil
        }
        let configuration = services.configuration
        let known: [(String, String)] = [
            ("appendfsync", "always"), ("appendonly", "yes"), ("databases", String(CacheDatabase.count)),
            ("maxclients", String(configuration.maximumClients)),
            ("maxmemory", String(configuration.store.bytes)), ("maxmemory-policy", configuration.store.policy.rawValue),
            (KeyEventSetting.name, events.text),
            ("proto-max-bulk-len", String(CacheLimits.valueBytes)), ("save", ""),
            ("slowlog-log-slower-than", String(configuration.slowLog.threshold.nanoseconds / 1_000)),
            ("slowlog-max-len", String(configuration.slowLog.capacity)),
            ("timeout", String((configuration.idleTimeout?.nanoseconds ?? 0) / 1_000_000_000)),
        ]
        let wanted = (2..<command.count).map { KeyPattern(Array(command.text($0).prefix(64).lowercased().utf8)) }
        let found = known.filter { pair in wanted.contains { $0.matches(Array(pair.0.utf8)) } }
        writer.map(found.count)
        for pair in found { writer.pair(pair.0, pair.1) }
        return nil
    }

    /// Redis' cluster clients learn that there is nothing to redirect: any node serves any request.
    func cluster(_ command: RESPCommand) throws -> EventLoopFuture<String> {
        guard command.text(1).uppercased() == "INFO" else {
            throw RedisError("This instance has cluster support disabled; any node serves any request")
        }
        try caller.accessContext.require([.node(.read)], for: "CLUSTER INFO")
        return status().map(ServerInfo.clusterInfo)
    }

    func info(_ command: RESPCommand, as sentinel: Sentinel) -> EventLoopFuture<String> {
        let wanted = (1..<command.count).map { command.text($0).lowercased() }
        // Only the word itself asks for this section, since the node is no Sentinel to other tools.
        if wanted == ["sentinel"] { return channel.eventLoop.makeSucceededFuture(sentinel.info) }
        let sections = ServerInfo.sections(wanted, for: caller.login)
        let facts = ServerInfo.Facts(
            services: services,
            protocolPort: channel.localAddress?.port ?? services.configuration.port,
            cache: cache?.statistics,
            now: channel.eventLoop.now,
            master: sentinel.followedMaster
        )
        let promise = channel.eventLoop.makePromise(of: String.self)
        status().assumeIsolated().whenComplete { result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success(let status):
                guard ServerInfo.hasKeyspace(sections) else {
                    return promise.succeed(ServerInfo.info(sections, facts, status, keys: []))
                }
                let isAsked = sections.contains("keyspace")
                countKeys(status, isAsked: isAsked) { keys, problem in
                    if isAsked, let problem { return promise.fail(problem) }
                    promise.succeed(ServerInfo.info(sections, facts, status, keys: keys))
                }
            }
        }
        return promise.futureResult
    }

    /// Many clients ask for `INFO` before anything else: it does not wait for nodes that are away.
    private static let longestCount = TimeAmount.milliseconds(200)

    /// Counts each database, with nil for one that it could not count. It answers nothing where Redis has the keys.
    /// - Parameter isAsked: Whether the client wants just this, so that all databases are worth waiting for.
    private func countKeys(
        _ status: NodeStatus,
        isAsked: Bool,
        _ completion: @escaping ([KeyFigures?], Problem?) -> Void
    ) {
        let known = status.shards.compactMap(\.keys)
        guard let cache, known.count == status.shards.count else { return completion([], nil) }
        let own = CacheDatabase.all.map { database in known.reduce(into: KeyFigures()) { $0.add($1[database.number]) } }
        let isWhole = known.count >= caller.shardCount
        // A follower's replicas lag behind the writes that have been answered.
        guard isAsked || !isWhole || status.shards.contains(where: \.areKeysChanging) else {
            return completion(own, nil)
        }
        let wanted = CacheDatabase.all.filter { isAsked || $0 == .zero || $0 == database || own[$0.number].count > 0 }
        var (counts, open) = (own.map { isWhole ? $0 : nil }, wanted.count)
        var lack: Problem?
        if !isAsked {
            channel.eventLoop.assumeIsolated().scheduleTask(in: Self.longestCount) {
                if exchange(&open, with: 0) > 0 { completion(counts, nil) }
            }
        }
        for database in wanted {
            cache.perform(.count(database), as: "INFO") { result in
                switch result {
                case .figures(let figures): counts[database.number] = figures
                case .failed(let problem): lack = problem
                default: break
                }
                open -= 1
                if open == 0 { completion(counts, lack) }
            }
        }
    }

    private func status() -> EventLoopFuture<NodeStatus> {
        let node = services.node(as: caller.accessContext)
        return channel.eventLoop.makeFutureWithTask { await node.status() }
    }

    /// Answers `SLOWLOG` in the shapes and with the errors of Redis 7.
    func slowLog(_ command: RESPCommand, into writer: inout RESPWriter) throws {
        let (log, word) = (services.configuration.slowLog, command.text(1).uppercased())
        try caller.accessContext.require([.node(word == "RESET" ? .admin : .read)], for: "SLOWLOG")
        switch word {
        case "GET":
            guard let count = command.count == 2 ? 10 : Int(command.text(2)), count >= -1 else {
                throw RedisError("count should be greater than or equal to -1")
            }
            let entries = log.entries(for: caller.login, limit: count < 0 ? log.capacity : min(count, log.capacity))
            writer.array(entries.count)
            for entry in entries { write(entry, into: &writer) }
        case "LEN": writer.integer(log.count)
        case "RESET":
            log.reset(as: "SLOWLOG RESET", by: caller.accessContext)
            writer.simple("OK")
        default: throw RedisError.syntax
        }
    }

    private func write(_ entry: SlowOperation, into writer: inout RESPWriter) {
        writer.array(6)
        writer.integer(entry.id)
        writer.integer(Int(entry.unixMilliseconds / 1_000))
        writer.integer(Int(entry.microseconds))
        let rest = entry.moreNames > 0 ? "... (\(entry.moreNames) more arguments)" : nil
        String.view.list.write(([entry.command, entry.detail] + entry.names + [rest]).compactMap { $0 }, &writer)
        writer.bulk(entry.address ?? "")
        writer.bulk(entry.principal ?? "")
    }

    private static let scriptHelp = [
        "SCRIPT <subcommand> [<arg> ...]. Subcommands are:",
        "EXISTS <sha1> [<sha1> ...]", "    Tells for each script whether this node has it.",
        "FLUSH [ASYNC|SYNC]", "    Removes all scripts from all nodes.",
        "KILL", "    Ends the scripts that run at this node. They change nothing.",
        "LOAD <script>", "    Keeps the script at all nodes and returns its SHA-1.",
        "HELP", "    Returns this text.",
    ]

    /// What ends or removes the scripts of others is administration.
    static func permissions(ofScript words: RESPCommand, _ login: Login, in database: CacheDatabase) -> [Permission] {
        ["FLUSH", "KILL"].contains(words.text(1).uppercased()) ? [.wholeCache] : [.someKey(login, in: database)]
    }

    /// Answers `SCRIPT` and its subcommands, at once or by a future.
    func script(_ command: RESPCommand, into writer: inout RESPWriter) throws -> EventLoopFuture<LateReply>? {
        let word = command.text(1).uppercased()
        let (name, store) = ("SCRIPT \(word)", services.scripts)
        let permissions = Self.permissions(ofScript: command, caller.login, in: database)
        try caller.accessContext.require(permissions, for: name)
        switch word {
        case "LOAD":
            let source = [UInt8](buffer: command.argument(2))
            do { writer.bulk(try store.load(source)) } catch { throw RedisError(line: error.message) }
        case "EXISTS":
            writer.array(command.count - 2)
            for index in 2..<command.count {
                writer.integer(store.source(of: command.text(index).lowercased()) == nil ? 0 : 1)
            }
        case "FLUSH":
            guard command.count == 2 || command.count == 3 && ["ASYNC", "SYNC"].contains(command.text(2).uppercased())
            else { throw RedisError("SCRIPT FLUSH only support SYNC|ASYNC option") }
            let flushed = store.flush(on: channel.eventLoop)
            caller.accessContext.record(name, permissions, nil)
            if let flushed { return flushed.map { .status("OK") } }
            writer.simple("OK")
        case "KILL":
            guard store.kill() else { throw RedisError("No scripts in execution right now.", code: "NOTBUSY") }
            caller.accessContext.record(name, permissions, nil)
            writer.simple("OK")
        case "HELP":
            writer.array(Self.scriptHelp.count)
            for line in Self.scriptHelp { writer.simple(line) }
        default: throw RedisError.syntax
        }
        return nil
    }
}
