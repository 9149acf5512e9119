// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineClient
import SynclineCommandSupport
import SynclineRESP

/// One server of the source, as it has described itself.
struct SourceServer {
    private static let slotCount: Int64 = 16_384

    let endpoint: Endpoint
    let info: RedisInfo
    private let access: any CopySide

    init(at endpoint: Endpoint, access: any CopySide) async throws {
        self.endpoint = endpoint
        self.access = access
        info = try await access.info(of: endpoint)
    }

    /// The databases that may have keys. A Syncline node does not always know them.
    var databases: [Int] {
        info.isSyncline ? Array(0..<CacheDatabase.count) : info.databases.keys.sorted()
    }

    func links(database: Int = 0) -> LinkPool {
        LinkPool(name: access.name, database: database) { attempt in
            let link = try await access.connect(to: endpoint, attempt: attempt)
            // The keys that a restart has lost would pass for expired ones.
            guard try await link.info("server").identity == info.identity else { throw UnfitSource.changed }
            return link
        }
    }

    /// Throws unless it can be expected to have all its keys.
    func requireWhole() throws {
        guard info["role"] != nil else { throw unfit("does not tell its role in INFO, so it may hide keys too") }
        guard info.number("loading") == 0 else { throw unfit("is still loading its keys; try again later") }
        guard info.isMaster || info["master_link_status"] == "up" else { throw cutOff }
    }

    /// A replica calls its link "up" for a minute after its master has fallen silent, and for ever if that is a cut-off
    /// replica itself. Only a true master's writes and pings advance its offset.
    func awaitSignOfMaster() async throws {
        Console.note("waiting for the replica to hear from its master")
        try await links().withLink { link in
            let period = try await link.setting("repl-ping-replica-period").flatMap { Int($0) } ?? 10
            let hasHeard = try await waitUntil(within: .seconds(period) * 2 + .seconds(1)) {
                try await link.info("replication")["slave_repl_offset"] != info["slave_repl_offset"]
            }
            if !hasHeard { throw cutOff }
        }
    }

    /// Asks a Sentinel.
    func master() async throws -> SourceServer {
        let all = try await ask("SENTINEL MASTERS").elements ?? []
        let name = access.masterName
        let meant = all.filter { name == nil || $0["name"]?.string == name }
        guard meant.count == 1, let host = meant[0]["ip"]?.string, let port = Int(meant[0]["port"]?.string ?? "") else {
            let names = all.compactMap { $0["name"]?.string }.sorted().joined(separator: ", ")
            throw unfit("is a Sentinel of \(counted(all.count, "master")) (\(names)); name one with --redis-master")
        }
        let flags = meant[0]["flags"]?.string ?? ""
        let unsettled = unfit("is a Sentinel whose master is down or being replaced; try again later")
        guard !flags.contains("_down"), !flags.contains("failover") else { throw unsettled }
        let master = try await SourceServer(at: Endpoint(host: host, port: port), access: access)
        guard master.info.isMaster else { throw unsettled }
        return master
    }

    /// Asks a node of a Redis Cluster for the masters, with the first and last slots of their ranges.
    func slots() async throws -> [Endpoint: Set<[Int64]>] {
        var slots: [Endpoint: Set<[Int64]>] = [:]
        var covered: Int64 = 0
        for range in try await ask("CLUSTER SLOTS").elements ?? [] {
            guard let parts = range.elements, parts.count > 2, let first = parts[0].int, let last = parts[1].int,
                let master = parts[2].elements, master.count > 1, let port = master[1].int
            else { continue }
            let host = master[0].string ?? ""
            slots[Endpoint(host: host.isEmpty ? endpoint.host : host, port: Int(port)), default: []].insert([
                first, last,
            ])
            covered += last - first + 1
        }
        guard covered == Self.slotCount, try await ask("CLUSTER INFO").string?.contains("state:ok") == true else {
            throw unfit("belongs to a Redis Cluster that does not serve all its slots; repair that first")
        }
        // A slot on its way is listed as [7->-node] or [7-<-node].
        guard try await ask("CLUSTER NODES").string?.contains(#/-[<>]-/#) == false else {
            throw unfit("belongs to a Redis Cluster that is moving slots; try again when it has finished")
        }
        return slots
    }

    func unfit(_ predicate: String) -> UnfitSource { UnfitSource(reason: "\(endpoint) \(predicate)") }

    private var cutOff: UnfitSource {
        unfit("is a replica that is cut off, so it may lack keys; name its master, or promote it with REPLICAOF NO ONE")
    }

    private func ask(_ command: String) async throws -> RESPValue {
        try await links().withLink { try await $0.ask(command) }
    }
}
