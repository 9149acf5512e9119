// SPDX-License-Identifier: Apache-2.0
import SynclineBackingStore
import SynclineCacheCore
import SynclineFormats
import SynclinePorts
import SynclinePrimitives
import SynclineSecrets
import SynclineTransport
import SynclineWire

/// The search for values that are valid one by one but wrong together.
struct SettingsContradictions {
    private let settings: Settings
    private(set) var problems: [SettingProblem] = []

    init(_ settings: Settings, flags: [String]) {
        self.settings = settings
        checkTiming()
        checkTokens()
        checkPorts()
        checkTLS()
        if !settings.startsBySeeds { checkPeers() }
        checkSeeds()
        checkExposure(flags: flags)
        checkCache()
    }

    private mutating func add(_ subject: String, _ cause: String, _ remedy: String) {
        problems.append(SettingProblem(subject, cause, remedy))
    }

    /// `tls-ca` alone is no mistake, because the command line reads the same variable.
    private mutating func checkTLS() {
        let (certificate, key) = (settings.tlsCertificate, settings.tlsKey)
        if (settings.tlsServerCertificate == nil) != (settings.tlsServerKey == nil) {
            let missing = settings.tlsServerKey == nil ? "tls-server-key" : "tls-server-cert"
            add(missing, "tls-server-cert and tls-server-key belong together, but this one is not set", "set both")
        }
        guard settings.tls != .off || (key != nil && certificate == nil) else { return }
        // A lone node needs only one certificate for its clients.
        if settings.startsAlone, (certificate == nil) == (key == nil) {
            guard certificate == nil, settings.tlsServerCertificate == nil else { return }
        }
        let files = [("tls-cert", certificate), ("tls-key", key), ("tls-ca", settings.tlsAuthorities)]
        for (key, path) in files where path == nil {
            let remedy = "make the files with: syncline certs ca && syncline certs node \(settings.nodeID)"
            add(key, "TLS needs tls-cert, tls-key and tls-ca, but this one is not set", remedy)
        }
    }

    private mutating func checkTiming() {
        let heartbeat = settings.heartbeat.milliseconds
        let (shortest, longest) = (settings.electionMin.milliseconds, settings.electionMax.milliseconds)
        if shortest < heartbeat * 2 {
            add(
                "election-min-ms",
                "\(shortest) is less than two heartbeats of \(heartbeat) ms, so a late one would start an election",
                "use --election-min-ms \(heartbeat * 3) or more"
            )
        }
        if longest <= shortest {
            add(
                "election-max-ms",
                "\(longest) is not above election-min-ms (\(shortest)), so nodes would stand for election together",
                "use --election-max-ms \(shortest * 2)"
            )
        }
    }

    private mutating func checkTokens() {
        let remedy = "write the output of `openssl rand -hex 32` to a file, and name it in SYNCLINE_ADMIN_TOKEN_FILE"
        if let tokens = settings.adminToken {
            let flaw = TokenRules.flaw(ofAdminTokens: tokens.value, mayBeWeak: settings.allowsWeakAdminToken)
            if let flaw { add("admin-token", flaw, remedy) }
        } else if settings.auth != .off {
            add("auth", "there is no admin-token, so nobody could make tokens", remedy)
        }
        if settings.allowsWeakAdminToken, !Loopback.contains(settings.host) {
            add(
                "weak-admin-token",
                "strangers could guess the token at \(settings.host)",
                "leave it out, and \(remedy)"
            )
        }
    }

    private mutating func checkPorts() {
        let keys = ["client-port", "http-port", "peer-port", "replica-port"]
        let ports = [settings.clientPort, settings.httpPort, settings.peerPort, settings.replicaPort].compactMap(\.self)
        for (index, port) in ports.enumerated() {
            for other in 0..<index where ports[other] == port {
                add(keys[index], "\(keys[other]) already uses port \(port)", "give each its own port")
            }
        }
        if settings.replicaPort == nil, settings.advertiseReplica != nil {
            add("advertise-replica", "the node has no port for replicas", "set replica-port too")
        }
    }

    private mutating func checkPeers() {
        let (node, peers, replicas) = (settings.nodeID, settings.peers, settings.replicas)
        let entry = "\(node)=HOST:\(settings.peerPort)"
        let need = "\(replicas) copies need \(replicas) nodes, but peers names"
        guard !peers.isEmpty else {
            guard replicas > 1 else { return }
            return add("replicas", "\(need) none", "name all nodes with --peers \(entry),…, or use --replicas 1")
        }
        guard let own = peers.first(where: { $0.name == node }) else {
            let names = peers.map(\.name)
            let suggestion = Suggestion.nearest(to: node, in: names) ?? names.joined(separator: " or ")
            let remedy = "start this node with --node-id \(suggestion), or add \(entry) to peers"
            return add("peers", "it does not name this node, \(node)", remedy)
        }
        if replicas > peers.count {
            add("replicas", "\(need) \(peers.count)", "use --replicas \(peers.count), or add nodes to peers")
        }
        if Loopback.contains(settings.host), Loopback.isAddress(own.host), !Loopback.contains(own.host) {
            let cause = "peers will look for \(node) at \(own.host), but it would listen on \(settings.host) only"
            add("host", cause, "use --host \(own.host), or loopback addresses in peers")
        }
    }

    private mutating func checkSeeds() {
        if settings.bootstrapExpect != nil, !settings.peers.isEmpty {
            add("bootstrap-expect", "peers already says who founds the cluster", "leave one of the two out")
        } else if settings.bootstrapExpect != nil, settings.seeds.isEmpty {
            add("bootstrap-expect", "there are no seeds to found a cluster with", "name them with --seeds HOST:PORT,…")
        }
        if settings.startsBySeeds, settings.clusterID != nil {
            add("cluster-id", "with seeds, two clusters might be founded with this one id", "leave cluster-id out")
        }
        if settings.dataPool != nil {
            if settings.seeds.isEmpty || !settings.peers.isEmpty {
                let cause = "its nodes have no fixed names, so only seeds can bring them together"
                add("data-pool", cause, "use --seeds HOST:PORT and no peers, or use --data-dir")
            }
            if settings.values.isWritten("node-id") {
                add("node-id", "with data-pool the node is named after its directory", "leave one of the two out")
            }
        }
        guard Loopback.contains(settings.host), settings.advertise == nil, settings.startsBySeeds,
            let far = settings.seeds.first(where: { Loopback.isAddress($0.host) && !Loopback.contains($0.host) })
        else { return }
        let cause = "the node at \(far.host) could not reach this one, which would listen on \(settings.host) only"
        add("host", cause, "use --host with an address of this machine, or 0.0.0.0")
    }

    private mutating func checkExposure(flags: [String]) {
        guard !mayLeaveLoopback, !Loopback.contains(settings.host) else { return }
        let command = (["syncline", "node"] + Self.hidingSecrets(flags) + ["--insecure"]).joined(separator: " ")
        let ways =
            protectingSteps + [
                "or, on a network you trust, run: \(command)",
                "(or set SYNCLINE_INSECURE=true); otherwise use --host 127.0.0.1",
            ]
        add(
            "host",
            "listening on \(settings.host) would let strangers in unless tls and auth are both required, "
                + "but tls is \(settings.tls.rawValue) and auth is \(settings.auth.rawValue)",
            ways.joined(separator: "\n    ")
        )
    }

    private var mayLeaveLoopback: Bool {
        settings.insecure || (settings.tls == .required && settings.auth == .required)
    }

    private var protectingSteps: [String] {
        let node = settings.nodeID
        let hasCertificate = settings.tlsCertificate != nil || settings.tlsServerCertificate != nil
        if !hasCertificate, settings.adminToken == nil {
            let peers = settings.peers.map(\.text).joined(separator: ",")
            return [
                (settings.startsBySeeds && settings.bootstrapExpect == nil
                    ? "add this node to the cluster's folder with: syncline init DIR --add "
                    : "make certificates and a token with: syncline init DIR --peers ")
                    + (peers.isEmpty ? "\(node)=HOST:\(settings.peerPort)" : peers),
                "and start this node with: syncline node --config DIR/\(node)/node.conf",
            ]
        }
        var steps: [String] = []
        if !hasCertificate {
            steps.append("make a certificate with: syncline certs ca && syncline certs node \(node) HOST")
            steps.append("and name the files with --tls-cert, --tls-key and --tls-ca")
        } else if settings.tls != .required {
            steps.append("use --tls required")
        }
        if settings.adminToken == nil {
            steps.append("make a token with: openssl rand -hex 32 > admin-token")
            steps.append("and set SYNCLINE_ADMIN_TOKEN_FILE=admin-token")
        } else if settings.auth != .required {
            steps.append("use --auth required")
        }
        return steps
    }

    private mutating func checkStorePolicy() {
        guard let policies = StorePolicies(settings.cacheStorePolicy) else {
            let words = StorePolicy.allCases.map { "`\($0.rawValue)`" }.joined(separator: ", ")
            return add(
                "cache-store-policy",
                "`\(settings.cacheStorePolicy)` is not a list of the policies \(words)",
                "write it as `allkeys-lru` or `volatile-lru,lock:=noeviction`, with each prefix once and without a star"
            )
        }
        guard policies.evicts, settings.redis.isBackingStore else { return }
        add(
            "cache-store-policy",
            "Redis is the backing store, so the store evicts no keys",
            "leave it out, and give keys a time to live to keep Redis from filling up"
        )
    }

    private mutating func checkCache() {
        checkStorePolicy()
        problems += settings.sealingProblems + settings.sqsProblems
        let namespaces = settings.cacheNamespaces
        if DurabilityRules.namespaces(namespaces) == nil {
            add(
                "cache-namespaces",
                "`\(namespaces)` is not a list of prefixes, each with `replicated`, `through`, `local` or `volatile`",
                "write it as `session:=volatile,price:=replicated`"
            )
        }
        guard settings.redis.isBackingStore else {
            guard settings.redis.url != nil || settings.redis.password != nil else { return }
            let cause = "an address or a password for Redis is set, but the cache's backing store is the cluster"
            return add("memory", cause, "use --memory redis, or leave redis-url and redis-password out")
        }
        checkRedis()
        guard settings.cacheDirtyBytes > settings.cacheStoreBytes else { return }
        let dirty = SettingKind.bytesText(settings.cacheDirtyBytes)
        let held = SettingKind.bytesText(settings.cacheStoreBytes)
        let cause = "\(dirty) may wait to be written back, but cache-store-bytes allows only \(held) to be held"
        add("cache-dirty-bytes", cause, "use --cache-dirty-bytes \(held) or less")
    }

    private mutating func checkRedis() {
        guard let url = settings.redis.url else {
            let cause = "the cache's backing store is Redis, but its address is not set"
            return add("redis-url", cause, "use --redis-url redis://HOST:6379, or --memory cluster")
        }
        do throws(RedisAddressError) {
            let (address, tls) = (try RedisAddress(url.revealed), settings.redis.configuration.tls)
            if address.password != nil, settings.redis.password != nil {
                add("redis-password", "redis-url already has a password", "leave one of the two out")
            }
            if (tls.certificateFile == nil) != (tls.keyFile == nil) {
                let cause = "\(RedisConfigurationError.certificateWithoutKey)"
                add("redis-tls-cert", cause, "set both redis-tls-cert and redis-tls-key, or neither")
            } else if !address.usesTLS, tls != RedisConfiguration.TLS() {
                let remedy = address.isCluster ? "use rediss+cluster://" : "use rediss://"
                add("redis-url", "TLS settings are given, but the address does not use TLS", remedy)
            }
        } catch {
            add("redis-url", "\(error)", "write it as redis://HOST:6379 or redis+cluster://HOST:6379,HOST:6379")
        }
    }

    /// Returns the command line in a form that may be shown to anyone.
    private static func hidingSecrets(_ flags: [String]) -> [String] {
        let secrets = SettingDefinition.all.filter(\.isSecret).map(\.flag)
        return flags.indices.map { index in
            if index > 0, secrets.contains(flags[index - 1]) { return "…" }
            return secrets.first { flags[index].hasPrefix($0 + "=") }.map { $0 + "=…" } ?? flags[index]
        }
    }
}

package enum Loopback {
    package static func contains(_ host: String) -> Bool {
        host == "localhost" || host == "::1" || isIPv4(host, prefix: "127.")
    }

    /// A numeric address; what a name stands for is not known before it is looked up.
    static func isAddress(_ host: String) -> Bool { host.contains(":") || isIPv4(host, prefix: "") }

    private static func isIPv4(_ host: String, prefix: String) -> Bool {
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        return host.hasPrefix(prefix) && parts.count == 4 && parts.allSatisfy { UInt8($0) != nil }
    }
}
