// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePorts

extension SettingDefinition {
    /// Every setting of a node. Flags, variables, file keys, help, documentation and checks all come from here.
    package static let all: [SettingDefinition] =
        identity + membership + network + security + raft + storage + limits + cache + backingStore + logging

    /// Whether ignoring the value under this key of a settings file could leave data unprotected.
    static func protects(_ key: String) -> Bool {
        (security + all.filter(\.kind.isList)).contains { $0.key == key || $0.pathKey == key }
    }

    private static let identity: [SettingDefinition] = [
        Self("node-id", .nodeName, default: "node-0")
            .common(
                "The node's name. It must be unique in the cluster and must never change. With `seeds` the default is "
                    + "the host's name."
            ),
        Self("peers", .peers)
            .common(
                "The name, host and peer port of every node that the cluster starts with, including this one. "
                    + "Without it and without `seeds`, a new node starts a cluster of its own."
            ),
        Self("wait-for-peers", .boolean, default: "true")
            .advanced(
                "Whether a node without data waits for all `peers` to answer before it creates a cluster. With "
                    + "`false`, nodes that have lost their disks can create a second one."
            ),
        Self("cluster-id", .hexadecimal(bytes: 16))
            .advanced(
                "The id by which nodes recognise their own cluster. By default it is chosen at random and kept on disk."
            ),
        Self("shards", .integer(1...1024), default: "16")
            .common(
                "The number of shards over which locks, queues and keys can be spread. Each shard is a Raft group "
                    + "with its own leader."
            )
            .fixedAtFirstStart,
        Self("replicas", .integer(1...9), default: "\(Settings.defaultReplicas)")
            .common(
                "The number of replicas of each shard of a new cluster, at most one on each node. Later, `syncline "
                    + "cluster set` changes the number."
            ),
        Self("key-shards", .integerOrAuto(1...1024), default: "auto")
            .advanced(
                "The number of shards that have the keys of a new cluster, unless Redis is its backing store. `auto` "
                    + "keeps them in one while each node holds everything. Later, `syncline cluster set` changes it."
            ),
        Self("virtual-nodes", .integer(1...10_000), default: "150")
            .advanced(
                "The number of points that each node has on the consistent-hash ring, which assigns shards to nodes."
            )
            .fixedAtFirstStart,
    ]

    private static let membership: [SettingDefinition] = [
        Self("seeds", .addresses)
            .common(
                "The addresses of nodes to ask for the cluster, as an alternative to `peers`. The node asks "
                    + "every address that a name resolves to. The port defaults to `peer-port`."
            ),
        Self("bootstrap-expect", .integer(0...64), default: "0")
            .common(
                "The number of nodes needed to create a cluster if none of the `seeds` belongs to one. It must "
                    + "be more than half of the nodes that have this setting, or two clusters could form. With 0 the "
                    + "node only joins an existing cluster."
            ),
        Self("advertise", .address)
            .common(
                "The address at which other nodes reach this one. It defaults "
                    + "to the node's entry in `peers`, or else to `host`. If `host` is `0.0.0.0` or `::`, the node "
                    + "uses the local address from which it reaches the seeds."
            ),
        Self("advertise-client", .address)
            .common(
                "The address at which Redis clients reach this node, which Sentinel and `NODES` tell them. Set it "
                    + "behind a mapped port or NAT. It defaults to the host of `advertise` and to `client-port`."
            ),
        Self("weight", .thousandths(NodeWeight.range), default: "1")
            .common("The node's weight. It holds replicas of shards in proportion to this number."),
        Self("zone", .zone)
            .common(
                "The rack or zone in which the node stands. Each shard's replicas are spread over the zones. An empty "
                    + "value names none."
            ),
        Self("accept-zone-change", .boolean, default: "false")
            .advanced("Whether a node that has a zone may start in another one, or give it up if `zone` is empty."),
        Self("leave-on-stop", .boolean, default: "false")
            .advanced("Whether a node that is asked to stop first gives its replicas away and leaves the cluster."),
        Self("rejoin", .boolean, default: "false")
            .advanced(
                "Whether a node that has left or was removed empties its directory at its next start and joins anew. "
                    + "With `data-pool` or `leave-on-stop` the default is `true`."
            ),
    ]

    private static let network: [SettingDefinition] = [
        Self("host", .text(maximumBytes: 255), default: "127.0.0.1")
            .common(
                "The address on which the client, HTTP and peer ports listen. Any address but loopback needs "
                    + "`tls` and `auth` set to `required`, or else `insecure`."
            ),
        Self("client-port", .integer(1...65535), default: "7700")
            .common("The port for clients of the Redis protocol."),
        Self("http-port", .integer(1...65535), default: "7701")
            .common("The port for the HTTP API, health checks and metrics."),
        Self("peer-port", .integer(1...65535), default: "7702")
            .common("The port to which other nodes connect. It defaults to the port of this node's entry in `peers`."),
        Self("serve", .choices(ServiceSet.all.names), default: "locks,queues,cache")
            .common(
                "The services that clients can use through this node. The node still stores the data of all three."
            ),
        Self("insecure", .boolean, default: "false")
            .common(
                "Permission to listen beyond loopback although `tls` or `auth` is not set to `required`. It "
                    + "turns neither of them off."
            ),
        Self("loops", .integer(0...64), default: "1")
            .advanced(
                "The number of event loops that share the shards, or 0 for one for each core. Each has batches of its "
                    + "own, so raise `io-threads` first."
            ),
        Self("io-threads", .integer(0...64), default: "0")
            .advanced(
                "The number of further threads for the connections of clients, with their TLS, HTTP and cache hits."
            ),
        Self("request-timeout-ms", .integer(10...600_000), default: "5000")
            .advanced("The time for which the node tries to get an answer to a request."),
    ]

    private static let security: [SettingDefinition] = [
        Self("tls", .choice(["off", "optional", "required"]), default: "off")
            .common(
                "The use of TLS on all three ports. `optional` also accepts plain connections, so it keeps "
                    + "nobody out. With a certificate the default is `required`."
            ),
        Self("tls-cert", .text(maximumBytes: 4096))
            .common("The PEM file with the node's certificate chain, for its peers and by default for its clients."),
        Self("tls-key", .text(maximumBytes: 4096))
            .common("The PEM file with the private key for `tls-cert`."),
        Self("tls-ca", .text(maximumBytes: 4096))
            .common("The PEM file with the authorities that sign the certificates of nodes."),
        Self("tls-server-cert", .text(maximumBytes: 4096))
            .common(
                "The PEM file with a certificate chain to show to clients instead of `tls-cert`, such as one "
                    + "from a public authority."
            ),
        Self("tls-server-key", .text(maximumBytes: 4096))
            .common("The PEM file with the private key for `tls-server-cert`."),
        Self("tls-peer-names", .choice(["exact", "host", "any"]), default: "exact")
            .advanced(
                "The check of the names in a node's certificate. `exact` requires its `node-id`, `host` also "
                    + "accepts a wildcard or the connection's IP address, and `any` checks no name."
            ),
        Self("trusted-proxies", .networks)
            .common("The addresses of proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` are believed."),
        Self("http-names", .addresses)
            .common(
                "Further host names under which browsers may use the HTTP port without tokens or TLS. Addresses, "
                    + "`localhost` and the names in other settings need no entry. Ports are ignored."
            ),
        Self("sentinel-name", .nodeName, default: "syncline")
            .advanced("The master's name for clients that use the nodes as Sentinels, the same at all nodes."),
        Self("sentinel-auth", .choice(["required", "optional"]), default: "required")
            .advanced(
                "Whether Sentinel needs a token where data does. With `optional`, anybody may ask for the nodes' "
                    + "addresses and hear of failovers."
            ),
        Self("replica-port", .integer(0...65535), default: "0")
            .advanced(
                "A second port for Redis clients, at which the node calls itself a replica. Sentinel sends those there "
                    + "that ask for one. With 0 it sends them to `client-port`, where the node calls itself master."
            ),
        Self("advertise-replica", .address)
            .advanced(
                "The address at which clients reach `replica-port`. Set it behind a mapped port. It defaults to the "
                    + "host of `advertise-client` and to `replica-port`."
            ),
        Self("sqs-url", .text(maximumBytes: 300))
            .advanced(
                "The scheme, host and port in the URLs of SQS queues. Without it, they are those of the request."
            ),
        Self("encrypted-volume", .boolean, default: "false")
            .advanced(
                "Whether the data lies on an encrypted volume, which lets SQS queues have `SqsManagedSseEnabled`."
            ),
        Self("auth", .choice(["off", "optional", "required"]), default: "off")
            .common(
                "Whether clients must log in with a token. `optional` checks tokens, but also serves clients "
                    + "without one. With `admin-token` the default is `required`."
            ),
        Self("admin-token", .text(maximumBytes: 4096), secret: true).onlyFromFile
            .common(
                "The token whose holder may do everything. While you replace it, its file may hold two tokens, "
                    + "one on each line."
            ),
        Self("weak-admin-token", .boolean, default: "false")
            .advanced(
                "Permission for `admin-token` to be any line of text, such as a short password. The node must then "
                    + "listen on loopback. `syncline dev --password` sets it."
            ),
        Self("sqs-key", .text(maximumBytes: 4096), secret: true).onlyFromFile
            .common(
                "The key from which each token's SQS credentials are derived. All nodes need the same one. While "
                    + "you replace it, its file may hold two keys, and new credentials come from the first."
            ),
        Self("rate-ops", .integer(0...1_000_000_000), default: "0")
            .common(
                "The number of operations a second that this node allows each principal, which is the owner of a "
                    + "token. Clients without a token are counted by address. With 0 there is no limit."
            ),
        Self("rate-bytes", .bytes(0...(1 << 40)), default: "0")
            .common("The limit on the bytes of requests and answers in a second. It applies like `rate-ops`."),
        Self("cache-sealed", .prefixes)
            .common("The prefixes of the keys whose values the node encrypts, as in `card:,user:`, or `*` for all."),
        Self("cache-keys", .text(maximumBytes: 4096), secret: true).onlyFromFile
            .common(
                "The encryption keys for the values that `cache-sealed` selects, one on each line. The first key "
                    + "encrypts new values, and all of them can decrypt."
            ),
        Self("reload-ms", .integer(50...3_600_000), default: "10000")
            .advanced("The interval at which the node reads the files of its certificates and secrets again."),
    ]

    private static let raft: [SettingDefinition] = [
        Self("heartbeat-ms", .integer(5...10_000), default: "50")
            .advanced("The interval between a leader's heartbeats."),
        Self("election-min-ms", .integer(20...60_000), default: "150")
            .advanced(
                "The shortest election timeout, which is how long a follower waits to hear from its shard leader "
                    + "before it calls an election. It must be at least twice `heartbeat-ms`."
            ),
        Self("election-max-ms", .integer(25...120_000), default: "300")
            .advanced(
                "The longest election timeout. A node that is silent but still connected is probably busy, so "
                    + "the others wait up to eight timeouts for it."
            ),
        Self("lease-reads", .boolean, default: "false")
            .advanced(
                "Whether a shard leader that has recently heard from a majority answers reads without asking it "
                    + "again. This saves a round trip, but slows failover and relies on clocks that drift by less than "
                    + "10 %."
            ),
    ]

    private static let storage: [SettingDefinition] = [
        Self("data-dir", .text(maximumBytes: 4096), default: "syncline-data")
            .common("The directory of the node's log and snapshots."),
        Self("data-pool", .text(maximumBytes: 4096))
            .advanced(
                "A folder that several nodes share. Each takes a free data directory in it (`node-1`, `node-2`, "
                    + "…) and is named after that directory. This replaces `data-dir` and `node-id`."
            ),
        Self("accept-data-loss", .boolean, default: "false")
            .advanced(
                "Permission for a node that has lost data to return as the same member. Confirmed writes that no "
                    + "other node has are then lost. Set it for one start only."
            ),
        Self("wal-segment-bytes", .bytes((1 << 20)...(1 << 30)), default: "64MiB")
            .advanced("The size of the segments in which the log is preallocated."),
        Self("snapshot-log-bytes", .bytes((64 << 10)...(16 << 30)), default: "16MiB")
            .advanced("The amount of log after which a shard takes a snapshot and drops the entries that it covers."),
        Self("scrub-ms", .integer(0...31_536_000_000), default: "21600000")
            .advanced(
                "The pause between two checks of the log, snapshots and message bodies for damage. With 0 these "
                    + "checks are off."
            ),
    ]

    private static let limits: [SettingDefinition] = [
        Self("session-ttl-ms", .integer(1_000...3_600_000), default: "10000")
            .common(
                "The time after which a session that is not renewed expires and loses its locks. A client may "
                    + "ask for another time."
            ),
        Self("max-clients", .integer(1...1_000_000), default: "10000")
            .common(
                "The number of client connections beyond which the node refuses more. If the limit of open files "
                    + "allows fewer, the node logs a warning."
            ),
        Self("max-http-connections", .integer(2...1_000_000), default: "2000")
            .common(
                "The number of HTTP connections, SQS included, beyond which the node refuses more. Half of them may "
                    + "wait or stream events."
            ),
        Self("pipeline-depth", .integer(1...1_000_000), default: "1024")
            .advanced("The number of unanswered requests beyond which the node stops reading from a connection."),
        Self("pipeline-order", .choice(["redis", "relaxed", "strict"]), default: "redis")
            .advanced(
                "The order of a connection's pipelined commands. With `redis`, Redis' commands take effect in their "
                    + "order. With `relaxed`, those on different keys may overtake each other, which is faster where "
                    + "keys are spread. With `strict`, all other commands keep their order too, which is slower."
            ),
        Self("idle-timeout-ms", .integer(0...86_400_000), default: "0")
            .advanced(
                "The time after which the node closes a silent client connection with nothing pending. With 0 it "
                    + "never does."
            ),
        Self("max-sessions", .integer(1...10_000_000), default: "100000")
            .advanced("The maximum number of sessions in a namespace.")
            .fixedAtFirstStart,
        Self("max-locks", .integer(1...100_000_000), default: "1000000")
            .advanced("The maximum number of locks, semaphores and elections in a namespace.")
            .fixedAtFirstStart,
        Self("max-waiters", .integer(1...1_000_000), default: "10000")
            .advanced("The maximum number of requests that wait for one lock, semaphore or election.")
            .fixedAtFirstStart,
        Self("max-message-bytes", .integer(1_024...16_777_216), default: "1048576")
            .common("The maximum size of the body of a queue message, in bytes.")
            .fixedAtFirstStart,
    ]

    private static let cache: [SettingDefinition] = [
        Self("cache-bytes", .bytes((1 << 20)...(1 << 40)), default: "256MiB")
            .common(
                "The memory for this node's cached copies. Above it, the node evicts copies, but their keys stay "
                    + "in the backing store. See `cache-store-bytes` for the limit on stored keys."
            ),
        Self("cache-eviction", .choice(["lru", "s3-fifo"]), default: "lru")
            .advanced(
                "The policy that chooses the cached copies to evict when `cache-bytes` is reached: least "
                    + "recently used, or S3-FIFO."
            ),
        Self("cache-durability", .choice(["replicated", "through", "local", "volatile"]), default: "replicated")
            .common(
                "The point at which a write is acknowledged: on a majority's disks (`replicated`), also in the "
                    + "backing Redis (`through`), on one node's disk (`local`) or in its memory (`volatile`). The last "
                    + "two can lose writes if that node fails. `cache-namespaces` or the write itself may name another "
                    + "mode."
            ),
        Self("cache-namespaces", .prefixRules)
            .advanced(
                "The durability by key prefix, as in `session:=volatile,price:=replicated`. The longest matching "
                    + "prefix applies."
            ),
        Self("cache-flush-ms", .integer(100...3_600_000), default: "1000")
            .advanced(
                "The time after which a write in mode `local` or `volatile` is replicated. Until then only one "
                    + "node has it."
            ),
        Self("cache-store-bytes", .bytes((1 << 20)...(1 << 40)), default: "1GiB")
            .common(
                "The limit on the keys and values that a node stores in all its shards, like Redis\' "
                    + "`maxmemory`. With `--memory redis` it limits what the shards keep beside Redis."
            ),
        Self("cache-store-policy", .prefixRules, default: "noeviction")
            .common(
                "The policy for a full store, like Redis' `maxmemory-policy`: `noeviction`, `volatile-lru`, "
                    + "`allkeys-lru` or `volatile-ttl`. A key prefix may have its own, as in "
                    + "`allkeys-lru,lock:=noeviction`. All nodes need the same value."
            ),
    ]

    private static let backingStore: [SettingDefinition] = [
        Self("memory", .choice(["cluster", "redis"]), default: "cluster")
            .common("The cache's backing store: the cluster's replicated store, or a Redis that it writes back to.")
            .fixedAtFirstStart,
        Self("redis-url", .text(maximumBytes: 4096), secret: true)
            .common(
                "The address of Redis, `redis://[user:password@]host[:port]`, or of a Redis Cluster, "
                    + "`redis+cluster://host[:port],…`. Use `rediss://` or `rediss+cluster://` for TLS."
            ),
        Self("redis-password", .text(maximumBytes: 4096), secret: true)
            .common("The password with which the node logs in to Redis if `redis-url` has none."),
        Self("redis-timeout-ms", .integer(10...60_000), default: "1000")
            .advanced("The time that Redis may take to answer a command or to accept a connection."),
        Self("redis-tls-ca", .text(maximumBytes: 4096))
            .advanced(
                "The PEM file with the authority that signed Redis' certificate. By default the node trusts the "
                    + "system's authorities."
            ),
        Self("redis-tls-cert", .text(maximumBytes: 4096))
            .advanced("The PEM file with the certificate that the node presents to Redis."),
        Self("redis-tls-key", .text(maximumBytes: 4096))
            .advanced("The PEM file with the private key for `redis-tls-cert`."),
        Self("redis-tls-verify", .boolean, default: "true")
            .advanced("Whether the node verifies Redis' certificate. Without this, anybody can pretend to be Redis."),
        Self("cache-dirty-bytes", .bytes((1 << 20)...(1 << 40)), default: "256MiB")
            .advanced(
                "The amount that may wait to be written back to Redis, over all shards. A shard that has used up its "
                    + "share refuses writes as busy."
            ),
    ]

    private static let logging: [SettingDefinition] = [
        Self(
            "log-level",
            .choice(["trace", "debug", "info", "notice", "warning", "error", "critical"]),
            default: "info"
        )
        .common("The lowest level of logged messages. With `auth` or `tls` the node also logs all audit lines."),
        Self("log-format", .choice(["auto", "text", "json"]), default: "auto")
            .common("The format of the log on standard output. `auto` is text on a terminal, otherwise JSON."),
        Self("slow-log-ms", .integer(0...3_600_000), default: "100")
            .advanced("The shortest duration with which an operation enters the slow log."),
        Self("slow-log-entries", .integer(0...RequestLimits.slowLogEntries), default: "128")
            .advanced("The number of operations that the slow log keeps. With 0, they are only counted."),
    ]
}
