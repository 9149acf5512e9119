// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// The node as a Redis Sentinel, to one client.
///
/// It keeps nothing between commands. A node that is stranded or knows no master names none: the connection closes
/// unanswered, so that the client asks the next Sentinel.
struct Sentinel {
    let services: RESPServices
    let caller: Caller
    let isAtReplicaPort: Bool

    private var failover: FailoverBoard { services.configuration.failover }

    /// It is nil until the named node is known.
    private var view: SentinelView? {
        failover.namedAddress.flatMap { HostPort($0) }.map { named in
            let members = services.node(as: caller.accessContext).sentinels()
            return SentinelView(services.configuration, master: named, members: members)
        }
    }

    /// The section of `INFO`. Programs such as Ray ask for the master until they reach a server that has none.
    var info: String {
        guard !isAtReplicaPort, let view, !view.isMaster else { return "" }
        return view.info(isStranded: failover.isStranded)
    }

    /// The master whose replica the node is to this client, or nil if it is a master itself.
    var followedMaster: HostPort? {
        guard isAtReplicaPort else { return nil }
        let configuration = services.configuration
        return failover.namedAddress.flatMap { HostPort($0) }
            ?? HostPort(host: configuration.host, port: configuration.port)
    }

    /// Whether a client may send the command without a login, because Sentinel's clients need it.
    func isOpen(to id: CommandID, _ command: RESPCommand) -> Bool {
        guard services.configuration.isSentinelOpen, caller.login.kind == .nobody else { return false }
        let word = command.count > 1 ? command.text(1).uppercased() : ""
        switch id {
        case .sentinel, .ping, .subscribe, .psubscribe, .unsubscribe, .punsubscribe: return true
        case .info: return command.count == 2 && word == "SENTINEL"
        // redis-py probes with the last one, and goes on only if it is told that there is no such subcommand.
        case .client: return ["SETNAME", "SETINFO", "MAINT_NOTIFICATIONS"].contains(word)
        default: return false
        }
    }

    func describeRole(into writer: inout RESPWriter) {
        if let master = followedMaster {
            writer.array(5)
            writer.bulk("slave")
            writer.bulk(master.host)
            writer.integer(master.port)
            writer.bulk("connected")
            return writer.integer(0)
        }
        writer.array(3)
        writer.bulk("master")
        writer.integer(0)
        writer.array(0)
    }

    /// Returns the message for the channel of failovers.
    func announcement(from old: String, to new: String) -> String {
        let addresses = [old, new].compactMap { HostPort($0) }.map { " \($0.host) \($0.port)" }
        return services.configuration.sentinelName + addresses.joined()
    }

    /// Returns nil if the command must stay unanswered.
    func view(for command: RESPCommand) -> SentinelView? {
        !failover.isStranded || command.text(1).uppercased() == "CKQUORUM" ? view : nil
    }

    func answer(_ command: RESPCommand, from view: SentinelView, into writer: inout RESPWriter) throws {
        let word = command.text(1).uppercased()
        guard command.count == 2 || command.text(2) == services.configuration.sentinelName else {
            guard word == "GET-MASTER-ADDR-BY-NAME" else { throw RedisError("No such master with that name") }
            return writer.nullArray()
        }
        switch word {
        case "GET-MASTER-ADDR-BY-NAME": view.describeAddress(into: &writer)
        case "MASTER": view.describeMaster(into: &writer)
        case "MASTERS":
            writer.array(1)
            view.describeMaster(into: &writer)
        case "SENTINELS": view.describeOthers(into: &writer)
        case "MYID": writer.bulk(view.id)
        case "CKQUORUM": writer.simple(try view.checkQuorum(isStranded: failover.isStranded))
        case "FAILOVER":
            // As in Redis, the answer comes before the switch.
            let name = "SENTINEL FAILOVER"
            try caller.accessContext.require([.node(.admin)], for: name)
            guard failover.requestFailover() else {
                throw RedisError("No other node could be named now", code: "NOGOODSLAVE")
            }
            caller.accessContext.record(name, [.node(.admin)], nil)
            writer.simple("OK")
        default:
            // Predis, which spells it so, asks unbidden, and would fail on a replica that calls itself master.
            guard command.text(0) != "SENTINEL" || command.text(1) != "slaves" else { return writer.array(0) }
            view.describeReplicas(into: &writer)
        }
    }
}
