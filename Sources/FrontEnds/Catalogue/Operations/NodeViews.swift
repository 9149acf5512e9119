// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePorts

extension MemberStatus: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Member")
    static let members: [Member<Self>] = [
        Member("name", \.name),
        Member("address", \.address, "The address at which peers reach the node."),
        Member("client_address", \.clientAddress, "The address for clients, or null until the node has been met."),
        Member("http_address", \.httpAddress),
        Member("self", \.isSelf),
        Member("connected", { $0.isSelf || $0.isConnected }),
        Member(
            "serve",
            { $0.served?.names },
            "The services that the node's ports take. It is null until the node is met."
        ),
        Member("membership", \.membership),
        Member("level", \.level, "The feature level that the node's program understands, or null if not known."),
        Member("weight", \.weight, "The weight, in proportion to which nodes hold replicas."),
        Member("copies", \.copies, "The number of the node's replicas, including those that arrive or leave."),
        Member("zone", \.zone, "The node's zone, or null if the cluster knows of none."),
        Member("round_trip_ms", \.roundTripMilliseconds, "The round trip to the node, or null if it is not measured."),
    ]
}

extension ShardStatus: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Shard")
    private static let members: [Member<Self>] = [
        Member("shard", \.shard),
        Member("role", \.role, "This node's role in the shard's Raft group."),
        Member("term", \.term),
        Member("leader", \.leader),
        Member("replicas", \.replicas),
        Member("first_index", \.firstIndex),
        Member("last_index", \.lastIndex),
        Member("durable_index", \.durableIndex, "The index up to which the log is on this node's disk."),
        Member("commit_index", \.commitIndex),
        Member("applied_index", \.appliedIndex),
        Member("sessions", \.sessions),
        Member("objects", \.objects, "The number of the shard's locks, semaphores and elections."),
        Member("holders", \.holders, "The nodes that are to hold the replicas. The first is the preferred leader."),
        Member("leaving", \.leaving, "The nodes that keep their replicas until the shard has settled."),
        Member("learners", \.learners, "The nodes that receive a replica and do not vote yet."),
        Member("settled", \.isSettled, "Whether exactly the holders vote."),
    ]
}

extension ShardProbe: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "ShardProbe")

    private static let members: [Member<Self>] = [
        Member("shard", \.shard),
        Member("duration_ms", \.milliseconds),
        Member("error", \.error, "The reason why a request failed, or null."),
    ]
}

extension NodeStatus {
    typealias Grown = (status: NodeStatus, growth: ClusterGrowth)

    static let clusterWithGrowth: [Member<Grown>] =
        (cluster + ofMap).map { $0.of { (all: Grown) in all.status } }
        + ClusterGrowth.members.map { $0.of { (all: Grown) in all.growth } }

    private static let formatsMember = Member<Self>("formats", \.formats, "The newest formats that the program knows.")

    private static let ofMap: [Member<Self>] = [
        Member("map_version", \.map.version, "A number that rises with each change of members, holders or settings."),
        Member("level", \.map.level, "The cluster's feature level. Members can change from level 2 on."),
        Member(
            "missing_copies",
            \.map.missingCopies,
            "The number of replicas on a node that is down, or still to come."
        ),
        Member("zone_risks", \.map.zoneRisks, "The zones whose loss some shard would not survive."),
        .named("settings", MemberOperations.settings.of(\.map)),
    ]

    private static let cluster: [Member<Self>] = [
        Member("cluster_id", \.clusterID),
        Member("node", \.name),
        Member("version", \.version),
        formatsMember,
        Member("ready", \.notReady.isEmpty),
        Member("not_ready", \.notReady, "The things that the node lacks, as sentences."),
        Member("shards", \.shards.count),
        Member("shards_led", { status in status.shards.count { $0.leader == status.name } }),
        Member("nodes", \.members),
    ]

    static let health: [Member<Self>] = [
        Member("status", { $0.notReady.isEmpty ? "ok" : "degraded" }, "The node's health: `ok` or `degraded`."),
        Member("node", \.name),
        Member("version", \.version),
        Member("uptime_ms", \.uptimeMilliseconds),
        Member("nodes", \.members.count),
        Member("nodes_connected", { status in status.members.count { $0.isSelf || $0.isConnected } }),
        Member("problems", \.notReady),
    ]

    static let everything: [Member<Self>] = own + ofMap

    private static let own: [Member<Self>] = [
        Member("node", \.name),
        Member("version", \.version),
        formatsMember,
        Member("cluster_id", \.clusterID),
        Member("incarnation", \.incarnation, "The number of the node's starts."),
        Member("uptime_ms", \.uptimeMilliseconds),
        Member("time_ms", \.unixMilliseconds, "The Unix time on the node's wall clock."),
        Member("data_directory", \.dataDirectory),
        Member("cache_sealed", \.encryptedPrefixes, "The prefixes of the keys whose values the node encrypts."),
        Member("cache_key_ids", \.cacheKeyIDs, "The ids of the lines of `cache-keys` in force, in their order."),
        Member("auth", \.auth, "The node's setting `auth`."),
        Member("access_version", \.accessVersion, "The version of the table of principals that the node enforces."),
        Member("ready", \.notReady.isEmpty),
        Member("not_ready", \.notReady),
        Member("nodes", \.members),
        Member("shards", \.shards),
        Member("slots", { ClusterGrowth.SlotView.all(in: $0.map) }),
    ]
}

extension ProgramFormats: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "ProgramFormats")
    private static let members: [Member<Self>] = [
        Member("level", \.level), Member("rule_set", \.ruleSet), Member("peer_version", \.peerVersion),
    ]
}

extension ServerIdentity: ReplyFormatted {
    static let view = ReplyFormat<Self>.record([
        Member("name", { _ in "syncline" }), Member("version", \.version), Member("node", \.nodeName),
        Member("api", { _ in "v1" }),
    ])
}
