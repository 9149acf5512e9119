// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclineRESP
import SynclineServices

// Redis libraries keep a connection that answers with errors. Only a closed one makes them look for another node.
extension RESPConnectionHandler {
    private static let namedSubcommands = ["GET-MASTER-ADDR-BY-NAME", "MASTER", "SENTINELS", "REPLICAS", "SLAVES"]

    private var sentinelName: String { services.configuration.sentinelName }

    func refuseWithoutLease(_ id: CommandID) {
        let text = "this node has lost touch with its cluster; nothing was done, try another node"
        refuse(id, with: .cache(.failed(Problem(.unavailable, text)), .plain))
        closing.isDue = true
    }

    /// Job workers exit on an error that they do not know. Syncline's own clients need it, to tell what was not done.
    func prefersHangUp(to problem: Problem, as shape: CacheShape) -> Bool {
        if case .catalogued = shape { return false }
        guard problem.isOutage || problem.kind == .busy, isRedisLibrary else { return false }
        // A library repeats a command after a closed connection, and a cluster that is only slow would run both.
        let mayRunTwice = failover.isLinked && (problem.kind == .unknown || problem.kind == .partlyDone)
        return closing.hasFailedWait || failover.isCutOff && !mayRunTwice
    }

    private var isRedisLibrary: Bool {
        let library = entry?.description.withLock { $0.library } ?? ""
        return library.isEmpty ? hasUsedRedisFeatures : !library.hasPrefix("syncline")
    }

    func follow(_ change: FailoverBoard.Change) {
        guard case .named(let old, let new) = change else {
            // A pool replaces a connection that was closed while idle. One that closes later fails a command or a job.
            if isListening || hasUsedKeys && isRedisLibrary { close(afterError: nil) }
            return
        }
        let addresses = [old, new].compactMap { HostPort($0) }.map { " \($0.host) \($0.port)" }
        publish(sentinelName + addresses.joined(), on: "+switch-master")
    }

    func role() {
        guard !failover.isStranded else { return closeUnanswered() }
        writer.array(3)
        writer.bulk("master")
        writer.integer(0)
        writer.array(0)
    }

    func sentinel(_ command: RESPCommand) {
        guard !failover.isStranded, let named = failover.namedAddress.flatMap({ HostPort($0) }) else {
            return closeUnanswered()
        }
        let word = command.text(1).uppercased()
        guard word == "MASTERS" || Self.namedSubcommands.contains(word) else {
            return unknownSubcommand(command, Self.namedSubcommands + ["MASTERS"])
        }
        guard command.count == (word == "MASTERS" ? 2 : 3) else {
            return writeError(RedisError.arity("sentinel|\(word.lowercased())").line)
        }
        switch (word, command.count == 2 || command.text(2) == sentinelName) {
        case ("GET-MASTER-ADDR-BY-NAME", false): write(nilArray)
        case (_, false): writeError("ERR No such master with that name")
        case ("GET-MASTER-ADDR-BY-NAME", _):
            writer.array(2)
            writer.bulk(named.host)
            writer.bulk(String(named.port))
        case ("MASTER", _), ("MASTERS", _):
            if word == "MASTERS" { writer.array(1) }
            describeMaster(at: named)
        case ("SENTINELS", _):
            let others = sentinels.filter { !$0.member.isSelf }
            writer.array(others.count)
            for (member, address) in others {
                describe(member.name, at: address, ["runid": member.name, "flags": "sentinel"])
            }
        default: writer.array(0)
        }
    }

    /// No later reply may take this one's place, even if closing has begun.
    private func closeUnanswered() {
        replies.removeWaiting(from: 0)
        close(afterError: nil)
    }

    private var sentinels: [(member: MemberStatus, address: HostPort)] {
        services.node(as: caller.accessContext).sentinels().compactMap { member in
            member.clientAddress.flatMap { HostPort($0) }.map { (member, $0) }
        }
    }

    private func describeMaster(at address: HostPort) {
        let all = sentinels
        let fields: KeyValuePairs = [
            "runid": all.first { $0.address == address }?.member.name ?? "", "flags": "master", "num-slaves": "0",
            "num-other-sentinels": String(all.count { !$0.member.isSelf }), "quorum": String(all.count / 2 + 1),
        ]
        describe(sentinelName, at: address, fields)
    }

    /// Predis reads the fields by their places, so they stand in Sentinel's order.
    private func describe(_ name: String, at address: HostPort, _ fields: KeyValuePairs<String, String>) {
        writer.map(3 + fields.count)
        writer.pair("name", name)
        writer.pair("ip", address.host)
        writer.pair("port", String(address.port))
        for (key, value) in fields { writer.pair(key, value) }
    }
}
