// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
package import SynclinePorts
import SynclinePrimitives
import SynclineSecrets
import SynclineServices
import SynclineTelemetry

/// The operations that the node answers itself.
package enum NodeOperations {
    private static let shard = Field("shard", .count(0...Int(UInt16.max))).optional
        .means("The shard to hand over. Without it, all that this node leads are handed over.")
    private static let target = Field("target", .text()).optional
        .means("The node that is to lead. Without it, the best other replica is chosen.")
    private static let lock = LockOperations.name.optional.means("The only lock whose events are shown.")
    private static let everywhere = Field("all_namespaces", .flag()).or(false)
        .means("Whether the stream covers every namespace, whatever `namespace` says.")
    private static let allShards = Field("all", .flag()).or(false)
        .means("Whether to list shards without a replica here too, with the role `none` and zeros for their logs.")
    private static let isVerbose = Field("verbose", .text()).optional
        .means("A switch that, with any value or none, gives the answer a line for each check.")

    static let cluster: [NodeDefinition] = [
        NodeDefinition("getCluster", "Shows the cluster's nodes as this node sees them.").route(.get, "/v1/cluster")
            .permissions(.node(.read))
            .serves(.record(NodeStatus.clusterWithGrowth, named: "Cluster")) { _, call in
                let status = await call.node.status()
                return (status, await call.node.growth(status))
            },
        NodeDefinition("getShards", "Shows the shards with their leaders and logs.").route(.get, "/v1/cluster/shards")
            .takes([allShards]).permissions(.node(.read))
            .serves(.single(.named("shards", ShardStatus.view.list))) { try await $1.node.shards(all: $0[allShards]) },
        NodeDefinition("probeShards", "Tries every shard from this node, and tells which fail.")
            .note("Each shard commits a log entry that changes nothing, and reads a key that does not exist.")
            .route(.get, "/v1/cluster/probe").permissions(.node(.read))
            .serves(.single(.named("shards", ShardProbe.view.list))) { await $1.node.probe() },
        NodeDefinition("transferLeadership", "Begins to hand over leadership and returns the shards concerned.")
            .route(.post, "/v1/cluster/transfer", status: 202).takes([shard, target]).permissions(.node(.admin))
            .serves(.single(.named("shards", ShardID.view.list))) { given, call in
                try await call.node.transferLeadership(
                    shard: given[shard].map { ShardID(UInt16($0)) },
                    to: given[target]
                )
            },
        NodeDefinition("watchEvents", "Streams events of locks, sessions, leadership, membership and the cache.")
            .note("The event `membership` tells that a link to a node came or went.")
            .note("The event `member` tells that a node is `joining`, `active`, `draining`, `down` or `removed`.")
            .note("The event `move` tells that a shard `began` to move or has `settled`.")
            .note("An event of a lock needs `read` for that lock, and the other events need `read node:*`.")
            .route(.get, "/v1/events").takes([CommonFields.namespace, lock, everywhere]).permissions()
            .servesRaw("text/event-stream", events),
    ]

    static let node: [NodeDefinition] = [
        NodeDefinition("livez", "Tells that the process is alive, without asking other nodes.")
            .route(.get, "/livez").takes([isVerbose]).open.free
            .status(503, "An event loop or the disk has been paused for 10 s.")
            .servesRaw("text/plain") { given, call in
                let stall = call.node.stall
                let checks = stall < .milliseconds(10_000) ? [] : [stalled(for: stall)]
                return try given[isVerbose] == nil && checks.isEmpty ? plain("ok\n") : verbose("livez", checks)
            },
        NodeDefinition("readyz", "Tells whether the node can take requests for every shard.")
            .note("A node that is joining or has left is not ready. Replicas that arrive or leave do not count.")
            .route(.get, "/readyz").takes([isVerbose]).open.free.status(503, "The node is not ready.")
            .servesRaw("text/plain") { given, call in
                let status = await call.node.status()
                guard try given[isVerbose] == nil else { return verbose("readyz", status.checks) }
                guard status.notReady.isEmpty else { throw Problem.notReady(status.notReady) }
                return plain("ok\n")
            },
        NodeDefinition("health", "Sums up the node's health for people.").route(.get, "/health")
            .permissions(.node(.read))
            .serves(.record(NodeStatus.health, named: "Health")) { await $1.node.status() },
        NodeDefinition("status", "Shows everything that the node knows about itself.").route(.get, "/status")
            .permissions(.node(.read))
            .serves(.record(NodeStatus.everything, named: "Status")) { await $1.node.status() },
        NodeDefinition("metrics", "Returns the metrics for Prometheus.").route(.get, "/metrics")
            .permissions(.node(.read))
            .servesRaw("text/plain") {
                .text(200, contentType: MetricsRegistry.contentType, $1.metrics())
            },
        NodeDefinition("version", "Returns the server's name and version.").route(.get, "/version")
            .permissions()
            .serves(ServerIdentity.view) { $1.identity },
        NodeDefinition("whoami", "Shows the caller's principal and grants.").route(.get, "/v1/whoami").permissions()
            .serves(.pair(.named("name", String.view), .named("grants", Grant.view.list))) {
                ($1.accessContext.login.name, $1.accessContext.login.grants)
            },
        NodeDefinition("sqsCredentials", "Shows the credentials with which an SQS client acts as the caller's token.")
            .route(.get, "/v1/whoami/sqs").permissions().status(409, "The node has no `sqs-key`.")
            .serves(.pair(.named("access_key_id", String.view), .named("secret_access_key", String.view))) {
                let (id, secret) = try $1.accessContext.sqsCredentials()
                return (id, secret.revealed)
            },
        NodeDefinition("openapi", "Returns the OpenAPI document of all routes.").route(.get, "/openapi.json").open
            .servesRaw("application/json") { _, _ in .page(.openAPI) },
        NodeDefinition("index", "Returns the dashboard.").route(.get, "/").open
            .servesRaw("text/html") { _, _ in .page(.dashboard) },
        NodeDefinition("routes", "Returns a page that lists the routes.").route(.get, "/routes").open
            .servesRaw("text/html") { _, _ in .page(.routes) },
    ]

    private static func stalled(for stall: Interval) -> ReadinessCheck {
        ReadinessCheck(name: "loop or disk", failure: "has stood still for \(stall.milliseconds / 1_000) s")
    }

    package static func plain(_ text: String, status: Int = 200) -> HTTPAnswer {
        .text(status, contentType: "text/plain; charset=utf-8", text)
    }

    /// Lists every check in the words of Kubernetes' own health endpoints. The first check is that the node answers.
    package static func verbose(_ endpoint: String, _ checks: [ReadinessCheck]) -> HTTPAnswer {
        let lines = ([ReadinessCheck(name: "ping", failure: nil)] + checks).map { check in
            check.failure.map { "[-]\(check.name) failed: it \($0)\n" } ?? "[+]\(check.name) ok\n"
        }
        let isPassed = checks.allSatisfy { $0.failure == nil }
        let text = lines.joined() + "\(endpoint) check \(isPassed ? "passed" : "failed")\n"
        return plain(text, status: isPassed ? 200 : 503)
    }

    /// A stream that could never show anything is refused.
    private static func events(_ given: Arguments, _ call: NodeCall) throws -> HTTPAnswer {
        let (namespace, name) = try (
            given[everywhere] ? Name.everyNamespace : given[CommonFields.namespace], given[lock]
        )
        if name != nil || !call.node.mayRead {
            let permission = Permission.lock(.read, namespace, name ?? "", name == nil ? .some : .exact)
            try call.accessContext.require(
                [namespace == .everyNamespace ? .someLock : permission],
                for: "GET /v1/events"
            )
        }
        return .events(namespace: namespace, names: name.map { [$0] } ?? [])
    }
}
