// SPDX-License-Identifier: Apache-2.0
import Glibc
package import NIOCore
package import SynclineCacheCore
package import SynclineFormats
package import SynclinePorts
package import SynclinePrimitives
package import SynclineSecrets
import SynclineTransport
package import SynclineWire

/// A node's checked settings. `SettingsTable.swift` has the range, the default and the meaning of each.
package struct Settings: Sendable {
    package enum LogFormat: String, Sendable {
        /// Text on a terminal, JSON elsewhere.
        case auto
        case text
        case json
    }

    var values: SettingsResolution
    /// The bytes that the process may hold in memory, or nil if the limit is not known.
    package let memoryLimit: Int?
    /// The values that are used as they stand, although the operator may have meant something else.
    package let warnings: [SettingProblem]

    /// Each setting with its text and origin, in the table's order.
    package var resolved: [ResolvedSetting] { values.resolved }
    package var holdsSecrets: Bool { resolved.contains(where: values.isConfidential) }

    package var nodeID: String { values.text("node-id") ?? "" }
    package var peers: [PeerAddress] { values.peers("peers") }
    package var waitsForPeers: Bool { values.boolean("wait-for-peers") }
    package var clusterID: [UInt8]? { values.hexadecimal("cluster-id") }
    package var shards: Int { values.integer("shards") }
    package var replicas: Int { values.integer("replicas") }
    /// It is 0 for `auto`.
    package var keyShards: Int { values.integer("key-shards") }
    package var virtualNodes: Int { values.integer("virtual-nodes") }

    package var seeds: [HostPort] { values.addresses("seeds").map { $0.withDefault(port: peerPort) } }
    /// Whether an empty directory finds its cluster by `seeds`, and not by `peers`.
    package var startsBySeeds: Bool { values.startsBySeeds }
    /// The number of nodes that bootstrap a cluster, or nil if the node only joins.
    package var bootstrapExpect: Int? {
        values.integer("bootstrap-expect") == 0 ? nil : values.integer("bootstrap-expect")
    }
    package var advertise: HostPort? { values.addresses("advertise").first?.withDefault(port: peerPort) }
    var advertiseClient: HostPort? { values.addresses("advertise-client").first?.withDefault(port: clientPort) }
    /// The weight in thousandths.
    package var weight: Int { values.integer("weight") }
    package var leaveOnStop: Bool { values.boolean("leave-on-stop") }
    package var rejoin: Bool { values.boolean("rejoin") }

    package var host: String { values.text("host") ?? "" }
    package var clientPort: Int { values.integer("client-port") }
    package var httpPort: Int { values.integer("http-port") }
    package var peerPort: Int { values.integer("peer-port") }
    package var served: ServiceSet {
        ServiceSet(names: (values.text("serve") ?? "").split(separator: ",").map(String.init))
    }
    package var insecure: Bool { values.boolean("insecure") }
    package var loops: Int { values.integer("loops") == 0 ? Self.cores : values.integer("loops") }
    package var ioThreads: Int { values.integer("io-threads") }
    package var requestTimeout: Interval { values.interval("request-timeout-ms") }
    package var slowLogThreshold: Interval { values.interval("slow-log-ms") }
    package var slowLogEntries: Int { values.integer("slow-log-entries") }

    package var tls: Protection { values.text("tls").flatMap(Protection.init) ?? .off }
    /// The memory for values that the node has decrypted lately.
    package var decryptedBytes: Int { cacheSealed == nil ? 0 : cacheBytes / 4 }
    package var tlsCertificate: String? { values.text("tls-cert") }
    package var tlsKey: String? { values.text("tls-key") }
    package var tlsAuthorities: String? { values.text("tls-ca") }
    package var tlsServerCertificate: String? { values.text("tls-server-cert") }
    package var tlsServerKey: String? { values.text("tls-server-key") }
    package var tlsPeerNames: String { values.text("tls-peer-names") ?? "exact" }
    /// Whether the settings name no other node.
    package var startsAlone: Bool { !startsBySeeds && peers.count <= 1 }
    package var trustedProxies: NetworkList {
        (try? NetworkList(values.text("trusted-proxies") ?? "")) ?? NetworkList()
    }
    package var httpNames: [String] { values.addresses("http-names").map(\.host) }
    package var auth: Protection { values.text("auth").flatMap(Protection.init) ?? .off }
    package var adminToken: SecretSetting? { values.secret("admin-token") }
    package var allowsWeakAdminToken: Bool { values.boolean("weak-admin-token") }
    package var sqsKey: SecretSetting? { values.secret("sqs-key") }
    package var sqsURL: String? { values.text("sqs-url").map { $0.hasSuffix("/") ? String($0.dropLast()) : $0 } }
    package var replicaPort: Int? { values.integer("replica-port") == 0 ? nil : values.integer("replica-port") }
    package var advertiseReplica: HostPort? {
        values.addresses("advertise-replica").first?.withDefault(port: values.integer("replica-port"))
    }
    package var isSentinelOpen: Bool { values.text("sentinel-auth") == "optional" }
    package var sentinelName: String { values.text("sentinel-name") ?? "syncline" }
    package var isVolumeEncrypted: Bool { values.boolean("encrypted-volume") }
    package var rateOperations: Int { values.integer("rate-ops") }
    package var rateBytes: Int { values.integer("rate-bytes") }
    package var cacheSealed: String? { values.text("cache-sealed") }
    package var cacheKeys: SecretSetting? { values.secret("cache-keys") }
    package var reload: TimeAmount { .milliseconds(Int64(values.integer("reload-ms"))) }

    package var heartbeat: Interval { values.interval("heartbeat-ms") }
    package var electionMin: Interval { values.interval("election-min-ms") }
    package var electionMax: Interval { values.interval("election-max-ms") }
    package var leaseReads: Bool { values.boolean("lease-reads") }

    package var dataDirectory: String { values.text("data-dir") ?? "" }
    package var dataPool: String? { values.text("data-pool") }
    package var acceptDataLoss: Bool { values.boolean("accept-data-loss") }
    package var walSegmentBytes: Int { values.integer("wal-segment-bytes") }
    package var snapshotLogBytes: Int { values.integer("snapshot-log-bytes") }
    package var scrubPause: Interval { .milliseconds(UInt64(values.integer("scrub-ms"))) }

    package var sessionTTL: Interval { values.interval("session-ttl-ms") }
    package var maxHTTPConnections: Int { values.integer("max-http-connections") }
    package var maxClients: Int { values.integer("max-clients") }
    package var pipelineDepth: Int { values.integer("pipeline-depth") }
    package var pipelineOrder: String { values.text("pipeline-order") ?? "" }
    package var idleTimeout: Interval? {
        values.integer("idle-timeout-ms") == 0 ? nil : values.interval("idle-timeout-ms")
    }
    package var maxSessions: Int { values.integer("max-sessions") }
    package var maxLocks: Int { values.integer("max-locks") }
    package var maxWaiters: Int { values.integer("max-waiters") }
    package var maxMessageBytes: Int { values.integer("max-message-bytes") }

    package var cacheBytes: Int { values.integer("cache-bytes") }
    package var cacheEviction: EvictionPolicy { values.text("cache-eviction") == "lru" ? .leastRecentlyUsed : .s3fifo }
    package var cacheFlush: Interval { values.interval("cache-flush-ms") }
    package var cacheStoreBytes: Int { values.integer("cache-store-bytes") }
    package var cacheStorePolicy: String { values.text("cache-store-policy") ?? "" }
    package var cacheStorePolicies: StorePolicies { StorePolicies(cacheStorePolicy) ?? .none }
    package var cacheDirtyBytes: Int { values.integer("cache-dirty-bytes") }
    package var redis: RedisSettings { RedisSettings(values: values) }
    var cacheNamespaces: String { values.text("cache-namespaces") ?? "" }
    package var cacheRules: DurabilityRules {
        DurabilityRules(
            standard: values.text("cache-durability").flatMap(CacheDurability.init(word:)) ?? .replicated,
            namespaces: DurabilityRules.namespaces(cacheNamespaces) ?? []
        )
    }

    package var logLevel: String { values.text("log-level") ?? "" }
    package var logFormat: LogFormat { values.text("log-format").flatMap(LogFormat.init) ?? .auto }

    private static let cores = max(1, Int(sysconf(Int32(_SC_NPROCESSORS_ONLN))))
}

extension Settings {
    /// Finds every setting's value: flag before environment before file before default.
    ///
    /// Defaults that bound the node's memory follow `memoryLimit`, in bytes.
    ///
    /// Throws everything that is wrong at once: unknown flags, variables and keys (with the nearest known one), values
    /// outside their range, and values that contradict each other.
    package static func resolve(
        flags: [String],
        environment: [String: String],
        file: SettingsFile? = nil,
        memoryLimit: Int? = nil
    ) throws(SettingsError) -> Settings {
        let table = SettingDefinition.all
        let sources = try SettingsSources(flags: flags, environment: environment, file: file, table: table)
        var resolution = try SettingsResolution(sources, table: table)
        resolution.derive()
        if let memoryLimit { resolution.fit(into: memoryLimit) }
        let warnings = sources.warnings + resolution.exposedPasswords
        let settings = Settings(values: resolution, memoryLimit: memoryLimit, warnings: warnings)
        let problems = SettingsContradictions(settings, flags: flags).problems + settings.folderProblems(sources)
        // A misunderstood value may well be the cause.
        guard problems.isEmpty else { throw SettingsError(problems + sources.warnings) }
        return settings
    }

    /// Takes the defaults, which describe a cluster of one node.
    package init() {
        do { self = try Self.resolve(flags: [], environment: [:]) } catch { invariantFailure("the defaults are valid") }
    }
}
