// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// The arguments of `HELLO [protover [AUTH username password] [SETNAME name]]`, and its answer. They are all read
/// before any takes effect, so that nothing changes unless all of them are right.
struct Hello {
    private(set) var version: RESPVersion
    private(set) var name: String?

    init(_ command: RESPCommand, from present: RESPVersion, hasWatches: Bool) throws(RedisError) {
        version = present
        if command.count > 1 {
            guard let number = Int(command.text(1)) else {
                throw RedisError("Protocol version is not an integer or out of range")
            }
            guard let wanted = UInt8(exactly: number).flatMap(RESPVersion.init(rawValue:)) else {
                throw RedisError("unsupported protocol version; this server speaks 2 and 3", code: "NOPROTO")
            }
            if wanted == .two, hasWatches {
                throw RedisError("pushes need RESP3; LOCK.UNWATCH and QUEUE.UNSUBSCRIBE first, then HELLO 2")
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
                throw RedisError("Syntax error in HELLO option '\(command.text(index).unlessToken)'")
            }
            name = try ClientCommands.checkName(command.text(index + 1))
            index += 2
        }
    }

    func answer(client id: UInt64, at services: RESPServices, asReplica: Bool, into writer: inout RESPWriter) {
        // With these a client can choose another node before it has sent a request.
        let refusals = ServiceSet.named.compactMap { name, service in
            services.configuration.filter.refusal(service).map { ("not_served_\(name)", $0.line) }
        }
        writer.map(7 + refusals.count)
        // Client libraries keep copies of keys only of a server by this name (redis-py).
        writer.pair("server", services.configuration.filter.served.contains(.cache) ? "redis" : "syncline")
        writer.pair("version", ServerIdentity.protocolVersion)
        writer.pair("proto", UInt64(version.rawValue))
        writer.pair("id", id)
        writer.pair("mode", "standalone")
        writer.pair("role", asReplica ? "replica" : "master")
        writer.bulk("modules")
        writer.array(0)
        for (name, line) in refusals {
            writer.bulk(name)
            writer.bulk(line)
        }
    }
}
