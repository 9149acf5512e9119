// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands

/// The cluster as a Redis Sentinel would describe it.
struct SentinelView {
    private typealias Node = (member: MemberStatus, address: HostPort)

    private let name: String
    private let replicaPort: Int?
    private let replicaAddress: HostPort?
    private let master: HostPort
    private let sentinels: [Node]

    init(_ configuration: RESPServerConfiguration, master: HostPort, members: [MemberStatus]) {
        name = configuration.sentinelName
        replicaPort = configuration.replicaPort
        replicaAddress = configuration.replicaAddress
        self.master = master
        sentinels = members.compactMap { member in member.clientAddress.flatMap { HostPort($0) }.map { (member, $0) } }
    }

    private var own: Node? { sentinels.first { $0.member.isSelf } }
    private var quorum: Int { sentinels.count / 2 + 1 }

    /// A node offers itself. Without a port for that, it suits only the libraries that check no role.
    private var replica: Node? {
        guard let (member, address) = own, member.served?.contains(.cache) != false else { return nil }
        return (member, replicaAddress ?? HostPort(host: address.host, port: replicaPort ?? address.port))
    }

    var isMaster: Bool { own?.address == master }

    /// The section of `INFO`.
    func info(isStranded: Bool) -> String {
        let isDown =
            isStranded || sentinels.contains { $0.address == master && !$0.member.isSelf && !$0.member.isConnected }
        let state = "name=\(name),status=\(isDown ? "sdown" : "ok"),address=\(master.host):\(master.port)"
        let lines = [
            "# Sentinel", "sentinel_masters:1", "sentinel_tilt:0", "sentinel_running_scripts:0",
            "sentinel_scripts_queue_length:0", "sentinel_simulate_failure_flags:0",
            "master0:\(state),slaves=\(replica == nil ? 0 : 1),sentinels=\(sentinels.count)",
        ]
        return lines.map { $0 + "\r\n" }.joined()
    }

    func describeMaster(into writer: inout RESPWriter) {
        let fields: KeyValuePairs = [
            "runid": sentinels.first { $0.address == master }?.member.name ?? "", "flags": "master",
            "num-slaves": replica == nil ? "0" : "1",
            "num-other-sentinels": String(sentinels.count { !$0.member.isSelf }),
            "quorum": String(quorum),
        ]
        writer.describe(name, at: master, with: fields)
    }

    func describeAddress(into writer: inout RESPWriter) {
        writer.array(2)
        writer.bulk(master.host)
        writer.bulk(String(master.port))
    }

    func describeOthers(into writer: inout RESPWriter) {
        let others = sentinels.filter { !$0.member.isSelf }
        writer.array(others.count)
        for (member, address) in others {
            writer.describe(member.name, at: address, with: ["runid": member.name, "flags": "sentinel"])
        }
    }

    func describeReplicas(into writer: inout RESPWriter) {
        guard let (member, address) = replica else { return writer.array(0) }
        writer.array(1)
        let fields: KeyValuePairs = [
            "runid": member.name, "flags": "slave", "master-link-status": "ok", "master-host": master.host,
            "master-port": String(master.port), "slave-priority": "100",
        ]
        writer.describe(address.text, at: address, with: fields)
    }

    var id: String { own?.member.name ?? "" }

    /// Returns the answer to `CKQUORUM`, in the words that tools look for.
    func checkQuorum(isStranded: Bool) throws(RedisError) -> String {
        let usable = sentinels.count { $0.member.isSelf || $0.member.isConnected }
        guard usable >= quorum, !isStranded else {
            throw RedisError(
                "\(usable) usable Sentinels. This node does not reach a working majority",
                code: "NOQUORUM"
            )
        }
        return "OK \(usable) usable Sentinels. Quorum and failover authorization can be reached"
    }
}

extension RESPWriter {
    /// Predis reads the fields by their places, so they stand in Sentinel's order.
    fileprivate mutating func describe(_ name: String, at address: HostPort, with fields: KeyValuePairs<String, String>)
    {
        map(3 + fields.count)
        pair("name", name)
        pair("ip", address.host)
        pair("port", String(address.port))
        for (key, value) in fields { pair(key, value) }
    }
}
