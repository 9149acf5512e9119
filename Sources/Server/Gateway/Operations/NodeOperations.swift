// SPDX-License-Identifier: Apache-2.0
import Primitives

/// The node answers these operations itself.
enum NodeOperations {
    private static let shard = Field("shard", .count(0...Int(UInt16.max))).optional
        .means("Without a shard, all that this node leads are handed over.")
    private static let target = Field("target", .text()).optional
        .means("This node is to lead. Without it, the best other replica is chosen.")
    private static let lock = LockOperations.name.optional.means("Events of other locks are left out.")
    private static let isVerbose = Field("verbose", .text()).optional
        .means("With any value or none, the answer has a line for each check.")

    static let cluster: [NodeDefinition] = [
        NodeDefinition("getCluster", "Shows the cluster's nodes as this node sees them.").route(.get, "/v1/cluster")
            .serves(.record(NodeStatus.cluster, named: "Cluster")) { await $1.administration.status() },
        NodeDefinition("getShards", "Shows the shards with their leaders and logs.").route(.get, "/v1/cluster/shards")
            .serves(.single(.named("shards", ShardStatus.view.list))) { await $1.administration.status().shards },
        NodeDefinition("transferLeadership", "Begins to hand over leadership and returns the shards concerned.")
            .route(.post, "/v1/cluster/transfer", status: 202).takes([shard, target])
            .serves(.single(.named("shards", ShardID.view.list)), transfer),
        NodeDefinition("watchEvents", "Streams events of locks, sessions, leadership, membership and the cache.")
            .route(.get, "/v1/events").takes([CommonFields.namespace, lock])
            .servesRaw("text/event-stream") { given, _ in
                try .events(namespace: given[CommonFields.namespace], names: given[lock].map { [$0] } ?? [])
            },
    ]

    static let node: [NodeDefinition] = [
        NodeDefinition("livez", "Tells that the process is alive, without asking other nodes.")
            .route(.get, "/livez").takes([isVerbose])
            .servesRaw("text/plain") { given, _ in try given[isVerbose] == nil ? plain("ok\n") : verbose("livez", []) },
        NodeDefinition("readyz", "Tells whether the node has caught up and knows the leaders.")
            .route(.get, "/readyz").takes([isVerbose]).status(503, "The node is not ready.")
            .servesRaw("text/plain") { given, services in
                let status = await services.administration.status()
                guard try given[isVerbose] == nil else { return verbose("readyz", status.checks) }
                guard status.notReady.isEmpty else { throw Problem.notReady(status.notReady) }
                return plain("ok\n")
            },
        NodeDefinition("health", "Sums up the node's health for people.").route(.get, "/health")
            .serves(.record(NodeStatus.health, named: "Health")) { await $1.administration.status() },
        NodeDefinition("status", "Shows everything that the node knows about itself.").route(.get, "/status")
            .serves(.record(NodeStatus.everything, named: "Status")) { await $1.administration.status() },
        NodeDefinition("metrics", "Returns the metrics for Prometheus.").route(.get, "/metrics")
            .servesRaw("text/plain") {
                .text(200, contentType: "text/plain; version=0.0.4; charset=utf-8", $1.metrics())
            },
        NodeDefinition("version", "Returns the server's name and version.").route(.get, "/version")
            .serves(ServerIdentity.view) { $1.identity },
        NodeDefinition("openapi", "Returns the OpenAPI document of all routes.").route(.get, "/openapi.json")
            .servesRaw("application/json") { _, _ in .text(200, contentType: "application/json", OpenAPIDocument.text)
            },
        NodeDefinition("index", "Returns a page that lists the routes.").route(.get, "/")
            .servesRaw("text/html") {
                IndexPage.answer(IndexPage.html($1.identity))
            },
    ]

    static func plain(_ text: String, status: Int = 200) -> HTTPAnswer {
        .text(status, contentType: "text/plain; charset=utf-8", text)
    }

    /// Lists every check in the words of Kubernetes' own health endpoints. The first check is that the node answers.
    static func verbose(_ endpoint: String, _ checks: [ReadinessCheck]) -> HTTPAnswer {
        let lines = ([ReadinessCheck(name: "ping", failure: nil)] + checks).map { check in
            check.failure.map { "[-]\(check.name) failed: it \($0)\n" } ?? "[+]\(check.name) ok\n"
        }
        let isPassed = checks.allSatisfy { $0.failure == nil }
        let text = lines.joined() + "\(endpoint) check \(isPassed ? "passed" : "failed")\n"
        return plain(text, status: isPassed ? 200 : 503)
    }

    private static func transfer(_ given: Arguments, _ services: HTTPServices) async throws -> [ShardID] {
        let (shard, target) = try (given[shard].map { ShardID(UInt16($0)) }, given[target])
        do {
            return try await services.administration.transferLeadership(shard: shard, to: target)
        } catch {
            throw Problem(error)
        }
    }
}

extension Problem {
    fileprivate init(_ error: AdministrationError) {
        switch error {
        case .unknownNode(let name): self = .notFound("there is no node '\(name)'; GET /v1/cluster lists them")
        case .unknownShard(let shard):
            self = .notFound("there is no shard \(shard.rawValue); GET /v1/cluster/shards lists them")
        case .notLeader(let shard, let leader):
            let next = leader.map { "node '\($0)'" } ?? "again shortly"
            self.init(.notLeader, "this node does not lead shard \(shard.rawValue); ask \(next)")
            members = [JSONValue.Member("leader", leader.json)]
        case .notReplica(let shard, let target):
            let what = shard.map { "shard \($0.rawValue)" } ?? "any shard that this node leads"
            let hint = "GET /v1/cluster/shards lists the replicas"
            self.init(.notReplica, "node '\(target)' keeps no copy of \(what), so it cannot lead it; \(hint)")
        case .leadsAlready(let target):
            self.init(.leadsAlready, "node '\(target)' is already the leader; name another node")
        }
    }
}
