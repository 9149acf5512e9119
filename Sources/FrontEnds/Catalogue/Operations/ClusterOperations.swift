// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineLockCore
import SynclinePorts
import SynclinePrimitives
import SynclineServices

/// The operations that any node answers for the whole cluster.
enum ClusterOperations {
    static let node = Field("node", .text()).means("The name of a node of the cluster.")
    private static let shard = Field("shard", .count(0...Int(UInt16.max))).means("The shard that gets another leader.")
    private static let target = Field("target", .text()).means("The node that is to lead.")
    private static let text = Field("contains", .text(0...LockLimits.namespaceBytes + 1 + LockLimits.nameBytes)).or("")
        .means("The text that a lock's `namespace/name` must contain to be listed.")
    private static let limit = Field("limit", .count(1...LockSearch.maxLocks)).or(100)
        .means("The maximum number of locks to list.")
    private static let leads = ReplyFormat.single(.named("leads", ShardID.view.list))

    static let all: [NodeDefinition] = [
        NodeDefinition("getOverview", "Shows the figures of all nodes, and the placement and leaders of all shards.")
            .note("A node's figures of locks and queues cover the shards that it leads, so they can be summed.")
            .route(.get, "/v1/cluster/overview").permissions(.node(.read))
            .serves(ClusterOverview.view) { await $1.node.overview() },
        NodeDefinition("findLocks", "Finds locks, semaphores and elections in all namespaces, contended ones first.")
            .note("This read is not linearizable, and it also works without a quorum.")
            .route(.get, "/v1/cluster/locks").takes([text, limit]).permissions(.someLock)
            .serves(FoundLocks.view) { try await $1.node.findLocks(containing: $0[text], limit: $0[limit]) },
        NodeDefinition("drainNode", "Makes a node give up leadership and returns the shards that it still leads.")
            .note("The node declines leadership until it is resumed or restarted. It still votes and serves clients.")
            .route(.post, "/v1/cluster/nodes/{node}/drain").takes([node]).permissions(.node(.admin))
            .serves(leads) { try await $1.node.drain($0[node], true) },
        NodeDefinition("resumeNode", "Lets a node lead its shards again and returns those that it leads already.")
            .route(.post, "/v1/cluster/nodes/{node}/resume").takes([node]).permissions(.node(.admin))
            .serves(leads) { try await $1.node.drain($0[node], false) },
        NodeDefinition("assignLeader", "Transfers a shard's leadership and waits until the target leads.")
            .note("The shard's preferred leader does not take it back until that node is resumed or restarted.")
            .route(.post, "/v1/cluster/leaders").takes([shard, target]).permissions(.node(.admin))
            .status(409, "The target keeps no replica of the shard (`not_replica`), or it is drained (`drained`).")
            .serves(.single(.named("leader", String.view))) { given, call in
                try await call.node.assignLeader(of: ShardID(UInt16(given[shard])), to: given[target])
                return try given[target]
            },
    ]
}

extension ClusterOverview: ReplyFormatted {
    private typealias Node = (member: MemberStatus, report: NodeReport?)

    static let view = ReplyFormat<Self>.record(
        members + ClusterGrowth.members.map { $0.of { (all: Self) in all.growth } }
    )
    private static let members: [Member<Self>] = [
        .named("nodes", node.list.of(\.nodes)), Member("shards", \.shards),
        Member("sentinel_node", \.sentinelNode, "The node that Sentinel names as the master."),
    ]
    private static let node = ReplyFormat<Node>.record(identity + [report], named: "NodeOverview")
    private static let identity: [Member<Node>] = MemberStatus.members.map { $0.of { (node: Node) in node.member } }
    private static let report =
        Member<Node>(
            "report",
            { $0.report },
            "The node's report, or null if it did not answer."
        )
}

extension NodeReport: ReplyFormatted {
    static let view = ReplyFormat.record(members + numbers, named: "NodeReport")
    private static let members: [Member<Self>] = [
        Member("version", \.version),
        Member("drained", \.isDrained),
        Member("problems", \.problems, "The reasons why the node is not ready or refuses work, as sentences."),
        Member("replicas", \.replicas),
    ]
    private static let numbers = Figure.allCases.enumerated().map { index, figure in
        Member<Self>(figure.rawValue, { $0.figures.dropFirst(index).first ?? 0 })
    }
}

extension ReplicaReport: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "ReplicaReport")
    private static let members: [Member<Self>] = [
        Member("shard", \.shard), Member("role", \.role), Member("term", \.term),
        Member("applied_index", \.appliedIndex),
    ]
}

extension ShardOverview: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "ShardOverview")
    private static let members: [Member<Self>] = [
        Member("shard", \.shard),
        Member("position", { $0.position >> 32 }, "The upper 32 bits of the shard's point on the ring."),
        Member("replicas", \.replicas, "The nodes with a replica. The first is the preferred leader."),
        Member("leader", \.leader),
    ]
}

extension FoundLocks: ReplyFormatted {
    static let view = ReplyFormat.record(members)
    private static let members: [Member<Self>] = [
        Member("locks", \.locks),
        Member("truncated", \.isTruncated, "Whether the search reached its limit of locks, bytes or time."),
        Member(
            "stale_shards",
            \.staleShards,
            "The shards for which no leader answered. Their locks may be old or missing."
        ),
    ]
}
