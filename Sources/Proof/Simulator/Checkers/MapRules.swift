// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore

/// Map versions rise, no node goes back to an older map for its replicas, and the driver comes to rest.
struct MapRules {
    /// All committed maps, from version 1 on.
    private(set) var history: [ClusterMap] = []
    /// The map that the founders have on their disks before any is committed.
    var given: ClusterMap?
    private(set) var changedAt = WorldTime.zero
    /// The number of goals that were set in calm since the nodes last changed.
    private var placements = 0

    func map(_ version: UInt64) -> ClusterMap? {
        version > 0 && version <= history.count ? history[Int(version) - 1] : nil
    }

    mutating func commits(_ map: ClusterMap, isCalm: Bool, now: WorldTime, _ violations: inout ViolationLog) {
        violations.expect(map.version == history.count + 1, .map, "map \(map.version) follows map \(history.count)")
        if let before = history.last {
            violations.expect(
                map.removed.starts(with: before.removed) && !map.nodes.contains { map.removed.contains($0.id) },
                .map,
                "a removed node is back in map \(map.version)"
            )
            let isPlacement = !map.shards.elementsEqual(before.shards) { $0.holders == $1.holders }
            if !isCalm || map.nodes != before.nodes { placements = 0 } else if isPlacement { placements += 1 }
            // Each replica may move, and move again when a node is no longer avoided. Then the leaders are spread.
            violations.expect(
                placements <= 2 * map.shards.count * (map.replicas + 1) + 8,
                .map,
                "the driver has set \(placements) goals while the nodes stayed as they were"
            )
        }
        history.append(map)
        changedAt = now
    }

    /// A node acts on a map.
    func applied(_ applied: ClusterMap, node: Int, _ violations: inout ViolationLog) {
        violations.expect(
            applied == map(applied.version) ?? given,
            .map,
            "node \(node) has its own map \(applied.version)"
        )
    }

    func logs(
        _ record: ReplicaRecord,
        after before: ReplicaRecord?,
        node: Int,
        shard: Int,
        _ violations: inout ViolationLog
    ) {
        violations.expect(
            record.mapVersion >= before?.mapVersion ?? 0,
            .map,
            "node \(node) acts on shard \(shard) by map \(record.mapVersion) after map \(before?.mapVersion ?? 0)"
        )
    }
}
