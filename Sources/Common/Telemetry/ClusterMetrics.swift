// SPDX-License-Identifier: Apache-2.0

/// The cluster map as this node knows it, so all nodes report about the same.
package struct ClusterMetrics: Sendable {
    package let members = Gauge("cluster_members", "The number of nodes in the cluster, including this one.")
    package let mapVersion = Gauge("cluster_map_version", "The version of the cluster map, or 0 at feature level 1.")
    package let level = Gauge("cluster_level", "The feature level that all members understand.")
    package let nodes: [Gauge] = ["joining", "active", "draining", "down"].map {
        Gauge(
            "cluster_nodes",
            "The number of members in each state. A leaving member counts as `draining`.",
            labels: [MetricLabel("state", $0)]
        )
    }
    package let missingCopies =
        Gauge("cluster_missing_copies", "The number of replicas that are on nodes that are down, or are not made yet.")
    package let shardsAtZoneRisk =
        Gauge("cluster_zone_risk_shards", "The number of shards that would not survive the loss of one zone.")
    package let moves = Gauge("cluster_moves", "The number of shards that are moving.")
    package let keyShards = Gauge("cluster_key_shards", "The number of shards that have keys of the cache.")
    package let slotsToMove =
        Gauge("cluster_slots_to_move", "The number of slots that are not yet in the shard where they are wanted.")
    package let endedMoves = LabelledCounters(
        "cluster_moves_total",
        "The number of moves of shards that have ended.",
        label: "result",
        values: ["completed", "cancelled"]
    )
    package let lastBackup = Gauge(
        "last_backup_timestamp_seconds",
        "The Unix time of the newest finished backup of which this node was told, or 0."
    )
    package let moveBytes =
        Counter("cluster_move_bytes_total", "The bytes of snapshots that this node sent to replicas that it filled.")
    package let moveTime = Histogram("cluster_move_seconds", "The duration of a move, until its shard settled.", .waits)
}
