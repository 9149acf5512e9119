// SPDX-License-Identifier: Apache-2.0
import Foundation

/// Clusters write back to a Redis, and their tests look at what it holds.
extension RedisProcess {
    /// Every write is on the disk before it is answered.
    static func durable() throws -> RedisProcess {
        try RedisProcess.start(options: ["--appendonly", "yes", "--appendfsync", "always"])
    }

    /// What a node needs to have it as the cache's memory.
    var settings: [String] { ["--memory", "redis", "--redis-url", url, "--redis-timeout-ms", "500"] }

    // MARK: What stands in it

    @discardableResult
    func command(_ words: String...) throws -> RESPReply {
        try RESPConnection(host: "127.0.0.1", port: port, within: .seconds(5)).command(words)
    }

    /// The name that a key of the cluster has here; nil when it is not here.
    func name(of key: String) throws -> String? {
        try command("KEYS", "syncline:*:k:\(key)").elements?.first?.text
    }

    /// All keys of the cluster with their values; what stands before a value is its version.
    func contents() throws -> [String: String] {
        let connection = try RESPConnection(host: "127.0.0.1", port: port, within: .seconds(5))
        let names = try connection.command("KEYS", "syncline:*:k:*").elements?.compactMap(\.text) ?? []
        guard !names.isEmpty else { return [:] }
        let values = try connection.command(["MGET"] + names).elements ?? []
        var found: [String: String] = [:]
        for (name, value) in zip(names, values) {
            guard let key = name.range(of: ":k:"), let text = value.text else { continue }
            found[String(name[key.upperBound...])] = String(text.dropFirst(24))
        }
        return found
    }
}
