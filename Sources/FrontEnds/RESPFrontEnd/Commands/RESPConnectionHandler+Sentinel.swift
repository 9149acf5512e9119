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
            return SentinelView(name: services.configuration.sentinelName, master: named, members: members)
        }
    }

    /// Whether this may be the connection by which a library checks the replica that it was offered.
    var mayExpectReplica: Bool {
        !hasUsedKeys && !hasAskedSentinel
            && entry.map { services.replicaSeekers.hasFollowedOffer($0, at: caller.now) } == true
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
        // Clients of the master check the named node too, so that plays the replica only once for each offer.
        if mayExpectReplica, let view = sentinelView, let entry,
            !view.isMaster || services.replicaSeekers.closeOffer(to: entry)
        {
            return view.describeReplicaRole(into: &writer)
        }
        writer.array(3)
        writer.bulk("master")
        writer.integer(0)
        writer.array(0)
    }

    func sentinel(_ command: RESPCommand) {
        let word = command.text(1).uppercased()
        guard !failover.isStranded || word == "CKQUORUM", let view = sentinelView else { return closeUnanswered() }
        hasAskedSentinel = true
        seat.stay()
        guard command.count == 2 || command.text(2) == services.configuration.sentinelName else {
            return word == "GET-MASTER-ADDR-BY-NAME"
                ? writer.nullArray() : writeError("ERR No such master with that name")
        }
        switch word {
        case "GET-MASTER-ADDR-BY-NAME":
            if let entry { services.replicaSeekers.closeOffer(to: entry) }
            view.describeAddress(into: &writer)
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
        // Predis, which spells it so, asks unbidden, and would fail if the named node were offered.
        guard command.text(0) != "SENTINEL" || command.text(1) != "slaves" else { return writer.array(0) }
        if let entry { services.replicaSeekers.noteOffer(to: entry, at: caller.now) }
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
