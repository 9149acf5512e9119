// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands

/// The cluster as a Redis Sentinel would describe it.
struct SentinelView {
    private let name: String
    private let master: HostPort
    private let sentinels: [(member: MemberStatus, address: HostPort)]

    init(name: String, master: HostPort, members: [MemberStatus]) {
        self.name = name
        self.master = master
        sentinels = members.compactMap { member in member.clientAddress.flatMap { HostPort($0) }.map { (member, $0) } }
    }

    func answer(_ command: RESPCommand, into writer: inout RESPWriter) throws(RedisError) {
        let word = command.text(1).uppercased()
        let others = sentinels.filter { !$0.member.isSelf }
        switch (word, command.count == 2 || command.text(2) == name) {
        case ("GET-MASTER-ADDR-BY-NAME", false): writer.nullArray()
        case (_, false): throw RedisError("No such master with that name")
        case ("GET-MASTER-ADDR-BY-NAME", _):
            writer.array(2)
            writer.bulk(master.host)
            writer.bulk(String(master.port))
        case ("MASTER", _), ("MASTERS", _):
            if word == "MASTERS" { writer.array(1) }
            let fields: KeyValuePairs = [
                "runid": sentinels.first { $0.address == master }?.member.name ?? "", "flags": "master",
                "num-slaves": "0", "num-other-sentinels": String(others.count),
                "quorum": String(sentinels.count / 2 + 1),
            ]
            writer.describe(name, at: master, with: fields)
        case ("SENTINELS", _):
            writer.array(others.count)
            for (member, address) in others {
                writer.describe(member.name, at: address, with: ["runid": member.name, "flags": "sentinel"])
            }
        default: writer.array(0)
        }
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
