// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineCacheCore
import SynclineFormats
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices
import SynclineTelemetry

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// The text of `INFO`, in Redis' form: tools read `redis_version` and `redis_mode` from it.
enum ServerInfo {
    struct Facts: Sendable {
        var services: RESPServices
        var protocolPort: Int
        /// Nil: the node does not serve the cache.
        var cache: CacheStatistics?
        var now: NIODeadline
        /// The master that the node follows, at the port where it calls itself a replica.
        var master: HostPort?
    }

    private static func isAll(_ wanted: [String]) -> Bool {
        wanted.isEmpty || wanted.contains { ["all", "everything", "default"].contains($0) }
    }

    /// Client libraries ask before anything else, so who may not read the node's figures gets no error.
    static func sections(_ wanted: [String], for login: Login) -> [String] {
        login.may(.node(.read)) ? wanted : ["server"]
    }

    static func hasKeyspace(_ wanted: [String]) -> Bool { isAll(wanted) || wanted.contains("keyspace") }

    /// - Parameter keys: The cluster's keys in each database, or nil where they were not counted.
    /// - Parameter status: Nil leaves out what only the loops can tell.
    static func info(_ wanted: [String], _ facts: Facts, _ status: NodeStatus?, keys: [KeyFigures?]) -> String {
        let sections: [(String, [(String, String)])] = [
            ("Server", server(facts, status)), ("Clients", clients(facts)), ("Memory", memory(facts.services)),
            ("Persistence", [("loading", "0"), ("aof_enabled", "1")]),
            ("Stats", status == nil ? [] : stats(facts)),
            ("Replication", replication(facts, status)),
            ("CPU", processor()),
            ("Commandstats", commands(facts.services.figures)),
            ("Cluster", status.map(cluster) ?? [("cluster_enabled", "0")]), ("Keyspace", keyspace(keys)),
        ]
        let all = isAll(wanted)
        let isDefault = !wanted.contains("all") && !wanted.contains("everything")
        return
            sections
            .filter { section in
                all && !(isDefault && section.0 == "Commandstats") || wanted.contains(section.0.lowercased())
            }
            .map { section in
                "# \(section.0)\r\n" + section.1.map { "\($0.0):\($0.1)\r\n" }.joined()
            }
            .joined(separator: "\r\n")
    }

    static func clusterInfo(_ status: NodeStatus) -> String {
        cluster(status).map { "\($0.0):\($0.1)\r\n" }.joined()
    }

    private static func server(_ facts: Facts, _ status: NodeStatus?) -> [(String, String)] {
        let uptime = max(0, (facts.now - facts.services.startedAt).nanoseconds / 1_000_000_000)
        return [
            ("redis_version", ServerIdentity.redisVersion), ("redis_mode", "standalone"),
            ("syncline_version", facts.services.identity.version), ("syncline_node", facts.services.identity.nodeName),
            ("os", "Linux"), ("arch_bits", String(Int.bitWidth)), ("process_id", String(getpid())),
            ("run_id", status?.clusterID ?? ""), ("tcp_port", String(facts.protocolPort)),
            ("uptime_in_seconds", String(uptime)), ("uptime_in_days", String(uptime / 86_400)),
            ("executable", "syncline"), ("config_file", ""),
        ]
    }

    private static func clients(_ facts: Facts) -> [(String, String)] {
        let entries = facts.services.registry.entries
        let blocked = entries.count { entry in entry.description.withLock { $0.isBlocked } }
        return [
            ("connected_clients", String(entries.count)),
            ("maxclients", String(facts.services.configuration.maximumClients)), ("blocked_clients", String(blocked)),
            ("tracking_clients", String(entries.count { entry in entry.description.withLock { $0.isTracking } })),
            ("watching_clients", String(entries.count { entry in entry.description.withLock { $0.watches > 0 } })),
        ]
    }

    /// As in Redis, an empty database has no line.
    private static func keyspace(_ databases: [KeyFigures?]) -> [(String, String)] {
        let lines = databases.enumerated().compactMap { number, keys -> (String, String)? in
            guard let keys, keys.count > 0 else { return nil }
            return ("db\(number)", "keys=\(keys.count),expires=\(keys.expiring),avg_ttl=\(keys.meanLife)")
        }
        let uncounted = databases.indices.filter { databases[$0] == nil }.map { "db\($0)" }
        return uncounted.isEmpty ? lines : lines + [("syncline_uncounted", uncounted.joined(separator: " "))]
    }

    /// Linux tells the peak of the process in KiB.
    private static func memory(_ services: RESPServices) -> [(String, String)] {
        let scripts = services.scripts
        let used = ProcessStatistics.residentBytes() ?? 0
        let peak = max(used, Int(usage.ru_maxrss) * 1_024)
        let system = Int(sysconf(Int32(_SC_PHYS_PAGES))) * Int(sysconf(Int32(_SC_PAGESIZE)))
        let figures = services.configuration.memory.figures()
        // Tools divide by it.
        let stored = max(1, figures.storeBytes)
        let parts = MemoryPart.allCases.map { ("syncline_memory_\($0.rawValue)", figures[$0]) }
        let sizes = [
            ("used_memory", stored), ("used_memory_rss", used), ("used_memory_peak", peak),
            ("total_system_memory", system),
            ("used_memory_lua", scripts.runningBytes.load(ordering: .relaxed)),
            ("used_memory_scripts", scripts.byteCount),
            ("maxmemory", services.configuration.store.bytes),
        ]
        let others = [
            ("maxmemory_policy", services.configuration.store.policy.rawValue), ("mem_fragmentation_ratio", "1.00"),
            ("mem_allocator", "libc"),
            ("number_of_cached_scripts", String(scripts.count)),
            ("mem_clients_normal", String(services.configuration.budget.used)),
        ]
        return (sizes + parts).flatMap { name, size in [(name, String(size)), ("\(name)_human", human(size))] } + others
    }

    /// `2.37M`, as Redis writes it.
    static func human(_ bytes: Int) -> String {
        guard bytes >= 1_024 else { return "\(bytes)B" }
        var unit = 1_024
        var letters = "KMGTP"[...]
        while bytes / unit >= 1_024, letters.count > 1 {
            unit *= 1_024
            letters.removeFirst()
        }
        return decimal(Double(bytes) / Double(unit)) + letters.prefix(1)
    }

    private static func decimal(_ value: Double) -> String {
        let hundredths = Int((value * 100).rounded())
        return "\(hundredths / 100).\(hundredths % 100 < 10 ? "0" : "")\(hundredths % 100)"
    }

    private static var usage: rusage {
        var usage = rusage()
        // 0 is RUSAGE_SELF, which C libraries declare with different types.
        getrusage(0, &usage)
        return usage
    }

    private static func processor() -> [(String, String)] {
        [("used_cpu_sys", usage.ru_stime), ("used_cpu_user", usage.ru_utime)].map { name, time in
            (name, decimal(Double(time.tv_sec) + Double(time.tv_usec) / 1e6))
        }
    }

    private static func commands(_ figures: CommandFigures) -> [(String, String)] {
        let rows = figures.totals.withLock { $0.commands }
        return zip(CommandTable.shared.commands, rows).filter { $1.calls > 0 }.map { command, row in
            let time = row.nanoseconds / 1_000
            let text = "calls=\(row.calls),usec=\(Int(time)),usec_per_call=\(decimal(time / Double(row.calls)))"
            return ("cmdstat_\(command.name.lowercased())", text)
        }
    }

    private static func stats(_ facts: Facts) -> [(String, String)] {
        let totals = facts.services.registry.totals
        let traffic = facts.services.figures.totals.withLock { $0 }
        let cache = facts.cache ?? CacheStatistics()
        return [
            ("total_connections_received", String(totals.accepted)), ("rejected_connections", String(totals.rejected)),
            ("total_commands_processed", String(facts.services.registry.commands.load(ordering: .relaxed))),
            ("total_net_input_bytes", String(traffic.inputBytes)),
            ("total_net_output_bytes", String(traffic.outputBytes)),
            ("keyspace_hits", String(traffic.lookups.found)), ("keyspace_misses", String(traffic.lookups.absent)),
            ("evicted_keys", String(cache.evictedKeys)), ("expired_keys", String(cache.expirations)),
            ("tracking_total_keys", String(facts.services.tracking.count)),
        ]
    }

    private static func replication(_ facts: Facts, _ status: NodeStatus?) -> [(String, String)] {
        guard let master = facts.master else {
            let linked = status.map { status in status.members.count { !$0.isSelf && $0.isConnected } }
            return [("role", "master")] + (linked.map { [("connected_slaves", String($0))] } ?? [])
        }
        return [
            ("role", "slave"), ("master_host", master.host), ("master_port", String(master.port)),
            ("master_link_status", facts.services.configuration.failover.isStranded ? "down" : "up"),
            ("slave_read_only", "0"), ("connected_slaves", "0"),
        ]
    }

    private static func cluster(_ status: NodeStatus) -> [(String, String)] {
        let leads = status.shards.count { $0.leader == status.name }
        return [
            ("cluster_enabled", "0"), ("syncline_cluster_id", status.clusterID),
            ("syncline_ready", status.notReady.isEmpty ? "1" : "0"),
            ("syncline_nodes", String(status.members.count)),
            ("syncline_nodes_connected", String(status.members.count { $0.isSelf || $0.isConnected })),
            ("syncline_shards", String(status.shards.count)), ("syncline_shards_led", String(leads)),
        ]
    }
}
