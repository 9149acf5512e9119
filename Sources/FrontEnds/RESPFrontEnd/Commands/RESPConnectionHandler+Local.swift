// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclineFormats
import SynclineLoopSupport
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

// Hands each command that needs no shard to the type that answers it.
extension RESPConnectionHandler {
    var sentinel: Sentinel { Sentinel(services: services, caller: caller, isAtReplicaPort: isAtReplicaPort) }

    /// Answers a command that needs no shard. A future when the answer comes later.
    func runLocal(_ id: CommandID, _ command: RESPCommand) -> EventLoopFuture<LateReply>? {
        guard let socket else { return nil }
        do {
            let isLoggedOut = gate.isScreening && (caller.login.kind == .nobody || caller.login.ended.isFired)
            if isLoggedOut, !needsNoLogin(id, command) { try caller.accessContext.require([], for: table[id].name) }
            return try dispatch(id, command, on: socket)
        } catch {
            writeError((error as? RedisError)?.line ?? error.respLine)
            return nil
        }
    }

    private func dispatch(_ id: CommandID, _ command: RESPCommand, on socket: any Channel) throws
        -> EventLoopFuture<LateReply>?
    {
        var server: ServerCommands {
            ServerCommands(services: services, caller: caller, cache: cache, database: database, channel: socket)
        }
        switch id {
        case .ping: try ping(command)
        case .echo: writer.bulk(command.argument(1))
        case .time:
            let now = services.encoder.timeOfDay
            writer.array(2)
            writer.bulk(String(now.seconds))
            writer.bulk(String(now.microseconds))
        case .select:
            defer { noteSelection() }
            try selection.select(command)
            writer.simple("OK")
        case .quit:
            writer.simple("OK")
            close(afterError: nil)
        case .reset: reset()
        case .auth:
            guard let credentials = Credentials(id, command) else { throw RedisError.syntax }
            try logIn(credentials)
            writer.simple("OK")
        case .discard, .unwatch:
            transaction.unwatch()
            writer.simple("OK")
        case .script: return try server.script(command, into: &writer)
        case .hello: try hello(command)
        case .client: return try client(command)
        case .monitor: return try openPushes().beginMonitor(on: socket.eventLoop).map { .status("OK") }
        case .command: try writer.describe(table, askedBy: command)
        case .config: return try server.config(command, into: &writer)
        case .slowLog: try server.slowLog(command, into: &writer)
        case .nodes: Roster.view.write(services.node(as: caller.accessContext).roster(), &writer)
        case .cluster: return try server.cluster(command).map(LateReply.text)
        case .info:
            tally.flush(into: services.figures)
            return server.info(command, as: sentinel).map(LateReply.text)
        case .subscribe, .psubscribe, .ssubscribe:
            let pubSub = openPushes().pubSub
            let topics = try pubSub.admit(command, as: id)
            seat.stay()
            return pubSub.join(topics, as: id, on: socket.eventLoop)
        case .unsubscribe, .punsubscribe, .sunsubscribe: try openPushes().pubSub.leave(command, as: id)
        case .sentinel: try askSentinel(command)
        case .role: if failover.isStranded { closeUnanswered() } else { sentinel.describeRole(into: &writer) }
        case .latency: if command.text(1).uppercased() == "LATEST" { writer.array(0) } else { writer.map(0) }
        case .lockWatch: writer.integer(try openPushes().watch(command))
        case .lockUnwatch: writer.integer(try openPushes().unwatch(command))
        case .queueUnsubscribe: writer.integer(try openPushes().unsubscribe(command))
        default: throw RedisError("'\(table[id].name)' cannot be answered here")
        }
        return nil
    }

    private func ping(_ command: RESPCommand) throws(RedisError) {
        guard command.count <= 2 else { throw RedisError(line: table[.ping].arityError) }
        if isConfined {
            writer.array(2)
            writer.bulk("pong")
            if command.count == 2 { writer.bulk(command.argument(1)) } else { writer.bulk("") }
        } else if command.count == 2 {
            writer.bulk(command.argument(1))
        } else {
            writer.simple("PONG")
        }
    }

    private func askSentinel(_ command: RESPCommand) throws {
        guard let view = sentinel.view(for: command) else { return closeUnanswered() }
        seat.stay()
        try sentinel.answer(command, from: view, into: &writer)
    }

    private func noteSelection() {
        entry?.description.withLock { [database] in $0.database = database.number }
        notePlainCommands()
    }

    private func reset() {
        endPushes()
        becomeAnonymous()
        transaction.unwatch()
        replyMode.turnOn()
        selection.reset()
        noteSelection()
        isNoTouch = false
        writer.version = .two
        entry?.description.withLock {
            $0.name = ""
            $0.protocolVersion = 2
        }
        writer.simple("RESET")
    }

    private func hello(_ command: RESPCommand) throws {
        let hello = try Hello(command, from: writer.version, hasWatches: watchCount > 0)
        if let credentials = Credentials(.hello, command) { try logIn(credentials) }
        if caller.login.kind == .nobody, !services.configuration.isSentinelOpen {
            try caller.accessContext.require([], for: "HELLO")
        }
        writer.version = hello.version
        entry?.description.withLock {
            $0.protocolVersion = hello.version.rawValue
            if let name = hello.name { $0.name = name }
        }
        hello.answer(client: entry?.id ?? 0, at: services, asReplica: isAtReplicaPort, into: &writer)
    }

    /// The head of the queue has moved on from this command to the next.
    private func client(_ command: RESPCommand) throws(RedisError) -> EventLoopFuture<LateReply>? {
        guard let entry, let eventLoop else { throw RedisError("the connection is closing") }
        let activity = services.node(as: caller.accessContext).activity
        let clients = ClientCommands(entry: entry, activity: activity, loop: eventLoop)
        let subcommand = command.text(1).uppercased()
        // It does not use up what CLIENT CACHING said of the next command.
        tracker?.keepCaching()
        switch subcommand {
        case "LIST": return try clients.list(command, showsHolds: gate.isScreening)
        case "KILL": return try clients.kill(command) { self.close(afterError: nil) }
        case "UNBLOCK": return try clients.unblock(command)
        case "REPLY":
            if try replyMode.change(to: command.text(2).uppercased(), next: headNumber) { writer.simple("OK") }
        case "NO-EVICT", "NO-TOUCH":
            guard ["ON", "OFF"].contains(command.text(2).uppercased()) else { throw .syntax }
            if subcommand == "NO-TOUCH" { isNoTouch = command.text(2).uppercased() == "ON" }
            writer.simple("OK")
        case "TRACKING":
            defer { notePlainCommands() }
            if let pending = try openPushes().changeTracking(command, in: database) {
                return pending.map(LateReply.status)
            }
            writer.simple("OK")
        case "CACHING":
            guard let tracker else { throw KeyTracker.cachingRefusal }
            try tracker.changeCaching(command.text(2).uppercased())
            writer.simple("OK")
        case "TRACKINGINFO": KeyTracker.describe(tracker, into: &writer)
        case "GETREDIR": writer.integer(tracker?.redirect ?? -1)
        default: try clients.answer(command, into: &writer)
        }
        return nil
    }
}
