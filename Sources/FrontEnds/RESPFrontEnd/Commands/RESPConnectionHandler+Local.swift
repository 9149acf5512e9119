// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineFormats
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    /// Answers a command that needs no shard. A future when the answer comes later.
    func runLocal(_ id: CommandID, _ command: RESPCommand) -> EventLoopFuture<LateReply>? {
        let isLoggedOut = gate.isScreening && (caller.login.kind == .nobody || caller.login.ended.isFired)
        guard !isLoggedOut || needsNoLogin(id, command) || isAllowed(table[id].name) else {
            return nil
        }
        switch id {
        case .ping:
            if command.count > 2 {
                writeError(table[id].arityError)
            } else if isConfined {
                writer.array(2)
                writer.bulk("pong")
                if command.count == 2 { writer.bulk(command.argument(1)) } else { writer.bulk("") }
            } else if command.count == 2 {
                writer.bulk(command.argument(1))
            } else {
                writer.simple("PONG")
            }
        case .echo: writer.bulk(command.argument(1))
        case .time:
            let now = WallClock.now()
            writer.array(2)
            writer.bulk(String(now.seconds))
            writer.bulk(String(now.microseconds))
        case .select: select(command)
        case .quit:
            writer.simple("OK")
            close(afterError: nil)
        case .reset: reset()
        case .auth: authenticate(command)
        case .discard, .unwatch:
            watched = WatchedKeys()
            writer.simple("OK")
        case .script:
            var pending: EventLoopFuture<String>?
            script(command, pending: &pending)
            return pending?.map(LateReply.status)
        case .hello: hello(command)
        case .client:
            do { return try client(command) } catch { writeError(error.line) }
        case .monitor: return beginMonitor()
        case .command:
            do { try writer.describe(table, askedBy: command) } catch { writeError(error.line) }
        case .config: config(command)
        case .slowLog: slowLog(command)
        case .nodes: Roster.view.write(services.node(as: caller.accessContext).roster(), &writer)
        case .cluster: return cluster(command)?.map(LateReply.text)
        case .info: return info(command)?.map(LateReply.text)
        case .subscribe, .psubscribe, .ssubscribe: return joinChannels(command, as: id)
        case .unsubscribe, .punsubscribe, .sunsubscribe: leaveChannels(command, as: id)
        case .sentinel: sentinel(command)
        case .role: role()
        case .latency: if command.text(1).uppercased() == "LATEST" { writer.array(0) } else { writer.map(0) }
        case .lockWatch: run(command, watch)
        case .lockUnwatch: run(command, unwatch)
        case .queueUnsubscribe: run(command, unsubscribe)
        default: writeError("ERR '\(table[id].name)' cannot be answered here")
        }
        return nil
    }

    private func run(_ command: RESPCommand, _ body: (RESPCommand) throws -> Void) {
        do { try body(command) } catch { writeError(error.respLine) }
    }

    private func select(_ command: RESPCommand) {
        do {
            (database, lacksDatabase) = (try command.selectedDatabase(), false)
            writer.simple("OK")
        } catch {
            lacksDatabase = true
            writeError(error.line)
        }
    }

    private func reset() {
        endPushes()
        becomeAnonymous()
        watched = WatchedKeys()
        replyMode.turnOn()
        (database, lacksDatabase) = (.zero, false)
        isNoTouch = false
        writer.version = .two
        entry?.description.withLock {
            $0.name = ""
            $0.protocolVersion = 2
        }
        writer.simple("RESET")
    }

    /// Answers `HELLO [protover [AUTH username password] [SETNAME name]]`. Nothing changes unless all of it is right.
    private func hello(_ command: RESPCommand) {
        var version = writer.version
        var name: String?
        if command.count > 1 {
            guard let number = Int(command.text(1)) else {
                return writeError("ERR Protocol version is not an integer or out of range")
            }
            guard let wanted = UInt8(exactly: number).flatMap(RESPVersion.init(rawValue:)) else {
                return writeError("NOPROTO unsupported protocol version; this server speaks 2 and 3")
            }
            if wanted == .two, watchCount > 0 {
                return writeError("ERR pushes need RESP3; LOCK.UNWATCH and QUEUE.UNSUBSCRIBE first, then HELLO 2")
            }
            version = wanted
        }
        var index = 2
        while index < command.count {
            let option = command.text(index).uppercased()
            if option == "AUTH", index + 2 < command.count {
                index += 3
                continue
            }
            guard option == "SETNAME", index + 1 < command.count else {
                return writeError("ERR Syntax error in HELLO option '\(command.text(index).unlessToken)'")
            }
            let text = command.text(index + 1)
            if let line = Self.refusal(ofName: text) { return writeError(line) }
            name = text
            index += 2
        }
        if let credentials = credentials(.hello, command) {
            do { try logIn(credentials) } catch { return writeError(error.line) }
        }
        guard caller.login.kind != .nobody || services.configuration.isSentinelOpen || isAllowed("HELLO") else {
            return
        }
        writer.version = version
        entry?.description.withLock {
            $0.protocolVersion = version.rawValue
            if let name { $0.name = name }
        }
        // With these a client can choose another node before it has sent a request.
        let refusals = ServiceSet.named.compactMap { name, service in
            services.configuration.filter.refusal(service).map { ("not_served_\(name)", $0.line) }
        }
        writer.map(7 + refusals.count)
        // Client libraries keep copies of keys only of a server by this name (redis-py).
        writer.pair("server", cache == nil ? "syncline" : "redis")
        writer.pair("version", ServerIdentity.protocolVersion)
        writer.pair("proto", UInt64(version.rawValue))
        writer.pair("id", entry?.id ?? 0)
        writer.pair("mode", "standalone")
        writer.pair("role", isAtReplicaPort ? "replica" : "master")
        writer.bulk("modules")
        writer.array(0)
        for (name, line) in refusals {
            writer.bulk(name)
            writer.bulk(line)
        }
    }

    /// Returns the error for a name that is too long, or that is not printable ASCII without blanks, as Redis demands.
    static func refusal(ofName text: String, as what: String = "Client names") -> String? {
        guard text.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) else {
            return "ERR \(what) cannot contain spaces, newlines or special characters."
        }
        return text.utf8.count > RequestLimits.nameBytes
            ? "LIMIT \(what) may have \(RequestLimits.nameBytes) bytes" : nil
    }

    /// Returns what `redis-benchmark` and client libraries ask before they begin.
    private func config(_ command: RESPCommand) {
        guard command.text(1).uppercased() == "GET" else { return setConfig(command) }
        let configuration = services.configuration
        let known: [(String, String)] = [
            ("appendfsync", "always"), ("appendonly", "yes"), ("databases", String(CacheDatabase.count)),
            ("maxclients", String(configuration.maximumClients)),
            ("maxmemory", String(configuration.store.bytes)), ("maxmemory-policy", configuration.store.policy.rawValue),
            (Self.eventSetting, cache?.lackOfKeyEvents == nil ? "KEA" : ""),
            ("proto-max-bulk-len", String(CacheLimits.valueBytes)), ("save", ""),
            ("slowlog-log-slower-than", String(slowThreshold.nanoseconds / 1_000)),
            ("slowlog-max-len", String(configuration.slowLog.capacity)),
            ("timeout", String((configuration.idleTimeout?.nanoseconds ?? 0) / 1_000_000_000)),
        ]
        let wanted = (2..<command.count).map { KeyPattern(Array(command.text($0).prefix(64).lowercased().utf8)) }
        let found = known.filter { pair in wanted.contains { $0.matches(Array(pair.0.utf8)) } }
        writer.map(found.count)
        for pair in found { writer.pair(pair.0, pair.1) }
    }

    private static let eventSetting = "notify-keyspace-events"

    /// Events cost nothing without a subscriber, so all are always on, and a program may ask for any of them.
    private func setConfig(_ command: RESPCommand) {
        guard command.count == 4, command.text(2).lowercased() == Self.eventSetting else {
            return writeError("ERR CONFIG supports only GET; settings are given at start-up (syncline config docs)")
        }
        let failure = "ERR CONFIG SET failed (possibly related to argument '\(Self.eventSetting)') - "
        if let lack = cache?.lackOfKeyEvents { return writeError(failure + lack.line) }
        guard command.text(3).allSatisfy("KEAg$lshzxetd".contains) else {
            return writeError(failure + "Invalid event class character. Use 'Ag$lshzxetdKE'; Syncline lacks m and n.")
        }
        writer.simple("OK")
    }

    /// Redis' cluster clients learn that there is nothing to redirect: any node serves any request.
    private func cluster(_ command: RESPCommand) -> EventLoopFuture<String>? {
        guard command.text(1).uppercased() == "INFO" else {
            writeError("ERR This instance has cluster support disabled; any node serves any request")
            return nil
        }
        guard isAllowed("CLUSTER INFO", [.node(.read)]) else { return nil }
        return status { status in ServerInfo.clusterInfo(status) }
    }

    private func info(_ command: RESPCommand) -> EventLoopFuture<String>? {
        tally.flush(into: services.figures)
        let wanted = (1..<command.count).map { command.text($0).lowercased() }
        // Only the word itself asks for this section, since the node is no Sentinel to other tools.
        if wanted == ["sentinel"] { return context?.eventLoop.makeSucceededFuture(sentinelInfo) }
        let sections = ServerInfo.sections(wanted, for: caller.login)
        let facts = ServerInfo.Facts(
            services: services,
            protocolPort: context?.channel.localAddress?.port ?? services.configuration.port,
            cache: cache?.statistics,
            now: context?.eventLoop.now ?? .now(),
            master: followedMaster
        )
        guard let context, let status = status({ $0 }) else { return nil }
        let promise = context.eventLoop.makePromise(of: String.self)
        status.assumeIsolated().whenComplete { result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success(let status):
                guard ServerInfo.hasKeyspace(sections) else {
                    return promise.succeed(ServerInfo.info(sections, facts, status, keys: []))
                }
                let isAsked = sections.contains("keyspace")
                self.countKeys(status, isAsked: isAsked) { keys, problem in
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
        guard !isWhole || status.shards.contains(where: \.areKeysChanging) else { return completion(own, nil) }
        let wanted = CacheDatabase.all.filter { isAsked || $0 == .zero || $0 == database || own[$0.number].count > 0 }
        var (counts, open) = (own.map { isWhole ? $0 : nil }, wanted.count)
        var lack: Problem?
        if isWhole || !isAsked {
            context?.eventLoop.assumeIsolated().scheduleTask(in: Self.longestCount) {
                if exchange(&open, with: 0) > 0 { completion(counts, nil) }
            }
        }
        for database in wanted {
            cache.perform(.count(database), as: "INFO") { result in
                switch result {
                case .figures(let figures): counts[database.number] = figures
                case .failed(let problem) where !isWhole: lack = problem
                default: break
                }
                open -= 1
                if open == 0 { completion(counts, lack) }
            }
        }
    }

    private func status<Value: Sendable>(_ body: @escaping @Sendable (NodeStatus) -> Value) -> EventLoopFuture<Value>? {
        guard let context else { return nil }
        let node = services.node(as: caller.accessContext)
        return context.eventLoop.makeFutureWithTask { body(await node.status()) }
    }
}

extension RESPCommand {
    /// Ask this only of a SELECT.
    func selectedDatabase() throws(RedisError) -> CacheDatabase {
        try CacheDatabase(index: [UInt8](buffer: argument(1)))
    }
}
