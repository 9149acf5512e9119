// SPDX-License-Identifier: Apache-2.0

/// The answer to INFO, with the names that Redis and Valkey give to the same fact.
struct RedisInfo {
    struct Database {
        let keys: Int
        let lastingKeys: Int
        let hasExpiringFields: Bool
    }

    private var fields: [String: String] = [:]

    init(_ text: String) { self.init(items: text.split(whereSeparator: \.isNewline), separator: ":") }

    private init(items: [Substring], separator: Character) {
        for item in items {
            let parts = item.split(separator: separator, maxSplits: 1)
            if parts.count == 2 { fields[String(parts[0])] = String(parts[1]) }
        }
    }

    subscript(name: String) -> String? { fields[name] }

    /// Returns 0 for a missing field.
    func number(_ name: String) -> Int { fields[name].flatMap { Int($0) } ?? 0 }

    var isSentinel: Bool { (fields["redis_mode"] ?? fields["server_mode"]) == "sentinel" }
    var isSyncline: Bool { fields["syncline_version"] != nil }
    var isCluster: Bool { number("cluster_enabled") == 1 }
    var isMaster: Bool { fields["role"] == "master" }
    /// Redis draws it at each start. All nodes of a Syncline cluster have the cluster's id here.
    var identity: String? { fields["run_id"] }

    /// The key by which a Syncline cluster claims the Redis that backs it.
    var fence: [UInt8]? { identity.map { Array("syncline:\($0.prefix($0.count / 2)):{0}:fence".utf8) } }

    /// The commands that have been called, such as `get` and `object|freq`.
    var commands: [String] { rows(after: "cmdstat_").filter { $0.figures.number("calls") > 0 }.map(\.name) }

    /// The databases that have keys, by their numbers.
    var databases: [Int: Database] {
        var databases: [Int: Database] = [:]
        for (name, figures) in rows(after: "db") {
            guard let number = Int(name), figures.number("keys") > 0 else { continue }
            databases[number] = Database(
                keys: figures.number("keys"),
                lastingKeys: figures.number("keys") - figures.number("expires"),
                hasExpiringFields: figures.number("subexpiry") > 0 || figures.number("keys_with_volatile_items") > 0
            )
        }
        return databases
    }

    /// Returns the lines like `db0:keys=1,expires=0`.
    private func rows(after prefix: String) -> [(name: String, figures: RedisInfo)] {
        fields.filter { $0.key.hasPrefix(prefix) }.map { name, text in
            (String(name.dropFirst(prefix.count)), RedisInfo(items: text.split(separator: ","), separator: "="))
        }
    }
}
