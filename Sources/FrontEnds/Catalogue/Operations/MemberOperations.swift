// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineServices

/// The operations that change who the members are and what they hold.
enum MemberOperations {
    private static let node = ClusterOperations.node
    private static let nodeName = FieldType.text(1...2 * PlacementLimits.nameBytes)
    private static let shard = Field("shard", .count(0...Int(UInt16.max))).means("The shard of which a replica moves.")
    private static let target = Field("to", nodeName).means("The node that gets the replica.")
    private static let source = Field("from", nodeName).optional
        .means("The node that gives up its replica. Without it, the fullest holder that the zones allow does.")
    private static let without = Field("without", nodeName.list(0...PlacementLimits.members)).optional
        .means("The nodes that are dead for good. They count as down, and are replaced.")
    private static let options: [(option: ClusterOption, field: Field<UInt64?>)] = ClusterOption.allCases.map {
        let type = $0 == .moves ? FieldType.flag().map { isOn, _ -> UInt64 in isOn ? 1 : 0 } : .number($0.range)
        return ($0, Field($0.word, type).optional.means($0.help))
    }

    static let settings = ReplyFormat<ClusterMap>.record(
        ClusterOption.allCases.map { option in
            option == .moves
                ? Member(option.word, { $0[option] != 0 }, option.help)
                : Member(option.word, { $0[option] }, option.help)
        },
        named: "ClusterSettings"
    )

    static let all: [NodeDefinition] = [
        NodeDefinition("leaveCluster", "Makes a node give its replicas away and then leave the cluster.")
            .note("The node serves until it holds nothing. Like every change of this section, this may be repeated.")
            .changes(.post, "/nodes/{node}/leave", [node]) { .leave(try $0[node]) }
            .status(409, "Fewer active nodes than `replicas` would be left (`too_few_nodes`)."),
        NodeDefinition("cancelLeave", "Calls back a node that is leaving.")
            .changes(.delete, "/nodes/{node}/leave", [node]) { .cancelLeave(try $0[node]) }
            .status(409, "The node has already given up all of its replicas (`wrong_state`)."),
        NodeDefinition("removeNode", "Replaces a dead node without waiting for `replace_after_ms`.")
            .changes(.delete, "/nodes/{node}", [node]) { .remove(try $0[node]) }
            .status(409, "The node still answers (`node_answers`)."),
        NodeDefinition("moveCopy", "Moves one replica of a shard to another node.")
            .note("The shard's holders are then no longer changed for the sake of balance.")
            .changes(.post, "/moves", [shard, target, source]) {
                try .move(ShardID(UInt16($0[shard])), to: $0[target], from: $0[source])
            }
            .status(409, "The target is not active or has no room, or the source has no replica (`wrong_state`)."),
        NodeDefinition("configureCluster", "Changes the given settings of the cluster and keeps the others.")
            .changes(.patch, "", options.map(\.field)) { given in
                .configure(try options.compactMap { option, field in try given[field].map { .init(option, $0) } })
            }
            .status(409, "The active nodes cannot hold that many replicas (`too_few_nodes`)."),
        NodeDefinition("getUpgrade", "Shows which node runs which program, and what the next feature level waits for.")
            .route(.get, "/v1/cluster/upgrade").permissions(.node(.read))
            .serves(UpgradeState.view) { await $1.node.upgrade() },
        NodeDefinition("finishUpgrade", "Raises the cluster to the feature level that all its nodes understand.")
            .note("Afterwards no node can go back to the older program.")
            .note("At feature level 1, the other changes of this section are refused with `upgrade_first`.")
            .changes(.post, "/upgrade", [without]) { .finishUpgrade(without: try $0[without] ?? []) }
            .status(409, "A node runs an older program or does not answer."),
    ]
}

extension NodeDefinition {
    fileprivate func changes(
        _ method: HTTPMethod,
        _ path: String,
        _ fields: [any AnyField],
        _ change: @escaping @Sendable (Arguments) throws -> ClusterChange
    ) -> Self {
        route(method, "/v1/cluster" + path, status: 202).takes(fields).permissions(.node(.admin))
            .serves(.single(.number("map_version"))) { try await $1.node.change(change($0)) }
    }
}

extension ClusterOption {
    fileprivate var help: String {
        switch self {
        case .replicas: "The number of replicas of each shard, as far as there are nodes."
        case .moves: "Whether replicas may move freely. If it is false, they move only for repairs."
        case .movesIn: "The number of replicas that may be on their way to one node."
        case .movesOut: "The number of replicas that may be on their way off one node."
        case .moveBytes: "The most bytes of snapshots that a node sends for moves in a second."
        case .replaceAfter: "The length of silence after which a node is replaced, or 0 for never."
        case .keyShards:
            "The number of shards that are to have the keys of the cache, or 0 to spread them when they need room."
        }
    }
}
