// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// The node as a Redis Sentinel.
extension RESPConnectionHandler {
    /// It is nil until the named node is known.
    var sentinelView: SentinelView? {
        failover.namedAddress.flatMap { HostPort($0) }.map { named in
            let members = services.node(as: caller.accessContext).sentinels()
            return SentinelView(services.configuration, master: named, members: members)
        }
    }

    /// The section of `INFO`. Programs such as Ray ask for the master until they reach a server that has none.
    var sentinelInfo: String {
        guard !isAtReplicaPort, let view = sentinelView, !view.isMaster else { return "" }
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
    func isOpenAtSentinel(_ id: CommandID, _ command: RESPCommand) -> Bool {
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

    func role() {
        guard !failover.isStranded else { return closeUnanswered() }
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

    func sentinel(_ command: RESPCommand) {
        let word = command.text(1).uppercased()
        guard !failover.isStranded || word == "CKQUORUM", let view = sentinelView else { return closeUnanswered() }
        seat.stay()
        guard command.count == 2 || command.text(2) == services.configuration.sentinelName else {
            return word == "GET-MASTER-ADDR-BY-NAME"
                ? writer.nullArray() : writeError("ERR No such master with that name")
        }
        switch word {
        case "GET-MASTER-ADDR-BY-NAME": view.describeAddress(into: &writer)
        case "MASTER": view.describeMaster(into: &writer)
        case "MASTERS":
            writer.array(1)
            view.describeMaster(into: &writer)
        case "SENTINELS": view.describeOthers(into: &writer)
        case "MYID": writer.bulk(view.id)
        case "CKQUORUM":
            do { try writer.simple(view.checkQuorum(isStranded: failover.isStranded)) } catch { writeError(error.line) }
        case "FAILOVER": forceFailover()
        default: offerReplica(view, to: command)
        }
    }

    private func offerReplica(_ view: SentinelView, to command: RESPCommand) {
        // Predis, which spells it so, asks unbidden, and would fail on a replica that calls itself master.
        guard command.text(0) != "SENTINEL" || command.text(1) != "slaves" else { return writer.array(0) }
        view.describeReplicas(into: &writer)
    }

    /// As in Redis, the answer comes before the switch.
    private func forceFailover() {
        let name = "SENTINEL FAILOVER"
        guard isAllowed(name, [.node(.admin)]) else { return }
        guard failover.requestFailover() else { return writeError("NOGOODSLAVE No other node could be named now") }
        caller.accessContext.record(name, [.node(.admin)], nil)
        writer.simple("OK")
    }

    /// No later reply may take this one's place, even if closing has begun.
    private func closeUnanswered() {
        replies.removeWaiting(from: 0)
        close(afterError: nil)
    }
}
