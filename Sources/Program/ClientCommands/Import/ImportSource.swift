// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineRESP

/// The servers that together have all keys to copy.
struct ImportSource {
    private(set) var servers: [SourceServer] = []
    /// Whether the URL names a Sentinel, which has led to the server.
    private(set) var hasSentinel = false
    private var slots: [Endpoint: Set<[Int64]>] = [:]
    private let access: any CopySide
    private let onlyDatabase: Int?

    init(access: any CopySide, onlyDatabase: Int?) async throws {
        self.access = access
        self.onlyDatabase = onlyDatabase
        let named = try await SourceServer(at: access.endpoint, access: access)
        if named.info.isCluster {
            slots = try await named.slots()
            for endpoint in slots.keys.sorted(by: { $0.description < $1.description }) {
                let master = try await SourceServer(at: endpoint, access: access)
                guard try await master.slots() == slots else {
                    throw master.unfit("and \(named.endpoint) disagree on the slots of their cluster; try again later")
                }
                servers.append(master)
            }
        } else {
            hasSentinel = named.info.isSentinel
            servers = [hasSentinel ? try await named.master() : named]
        }
        for server in servers { try server.requireWhole() }
    }

    var name: String { access.name }
    var isExported: Bool { access is ClusterAccess }

    /// Whether the URL asks for this database.
    func includes(database: Int) -> Bool { onlyDatabase ?? database == database }

    /// The figures of all servers together.
    var databases: [Int: RedisInfo.Database] {
        Dictionary(servers.flatMap { $0.info.databases.map { ($0, $1) } }) { one, other in
            RedisInfo.Database(
                keys: one.keys + other.keys,
                lastingKeys: one.lastingKeys + other.lastingKeys,
                hasExpiringFields: one.hasExpiringFields || other.hasExpiringFields
            )
        }
    }

    /// Returns the same servers with their present figures, or throws if others have the keys now.
    @discardableResult
    func confirmed() async throws -> ImportSource {
        let now = try await ImportSource(access: access, onlyDatabase: onlyDatabase)
        guard now.slots == slots, now.servers.map(\.info.identity) == servers.map(\.info.identity) else {
            throw UnfitSource.changed
        }
        return now
    }

    /// Throws if this Redis is the cluster itself, or stands behind it.
    func requireDistinct(from cluster: ImportTarget, calling role: String) async throws {
        guard let id = cluster.info.identity, let fence = cluster.info.fence else { return }
        for server in servers where server.info.identity == id {
            throw server.unfit("belongs to the \(role) itself; name another Redis")
        }
        for database in Set(servers.flatMap(\.databases)) where cluster.hasBackingStore {
            guard try await unlessRefused({ try await absent(among: [fence], in: database) }) == [] else { continue }
            throw servers[0].unfit("is the backing store of the \(role) itself; name another Redis")
        }
    }

    /// A cluster with a backing Redis does not count its keys.
    private var mayLackCounts: Bool { isExported && databases.isEmpty }

    /// Returns whether the URL's databases have a key.
    func hasKeys() async throws -> Bool {
        var isFound = databases.keys.contains(where: includes)
        for database in servers[0].databases where mayLackCounts && !isFound && includes(database: database) {
            try await servers[0].links(database: database).forEachPageOfKeys { _ in isFound = true }
        }
        return isFound
    }

    /// `SCAN` leaves out what the token may not read, and without counts nothing else would show the loss.
    func hiddenKeys() async throws -> [String] {
        // No pattern but `*` covers this name.
        let probe: [UInt8] = [0xFF, 0x00]
        for database in servers[0].databases where mayLackCounts && includes(database: database) {
            guard try await unlessRefused({ try await absent(among: [probe], in: database) }) == nil else { continue }
            let remedy = "grant it read cache:* and read cache/*:*, or name one database in the URL"
            return ["the token may not read all keys of database \(database), so some may be left behind; \(remedy)"]
        }
        return []
    }

    /// Returns the keys of which a server has said that they do not exist.
    func absent(among keys: RedisWords, in database: Int) async throws -> RedisWords {
        guard servers.contains(where: { $0.databases.contains(database) }) else { return keys }
        var open = keys
        var absent: RedisWords = []
        for server in servers where !open.isEmpty {
            let answers = try await server.links(database: database).withLink { link in
                try await link.pipeline.send(open.map { RedisWords("EXISTS", key: $0) })
            }
            for (key, answer) in zip(exchange(&open, with: []), answers) {
                switch answer {
                case .error(let line) where line.hasPrefix("MOVED"): open.append(key)
                case .error(let line): throw ImportRefusal(reason: line)
                default: if answer.int == 0 { absent.append(key) }
                }
            }
        }
        guard open.isEmpty else { throw UnfitSource.changed }
        return absent
    }
}
