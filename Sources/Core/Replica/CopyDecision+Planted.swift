// SPDX-License-Identifier: Apache-2.0
#if PLANTED_BUGS
    package import PlacementCore
    package import Primitives
    package import RaftCore

    /// Each of these bugs hides from the real decision the one fact that it would overlook.
    extension CopyDecision {
        package static func on(
            _ message: RaftMessage,
            to number: ReplicaNumber,
            _ record: CopyRecord?,
            of shard: ShardID,
            node: NodeID,
            _ map: ClusterMap,
            planted bug: PlantedClusterBug
        ) -> CopyDecision {
            if bug == .numberIgnored, record?.isHeld == true { return .deliver }
            guard bug == .begunByOlderMap, map.version < number.goal, map.version >= record?.mapVersion ?? 0 else {
                return on(message, to: number, record, of: shard, node: node, map)
            }
            var newer = map
            newer.version = number.goal
            let decision = on(message, to: number, record, of: shard, node: node, newer)
            guard case .record(var made) = decision else { return decision }
            made.mapVersion = map.version
            return .record(made)
        }

        package static func deletion(
            _ record: CopyRecord?,
            of shard: ShardID,
            node: NodeID,
            _ map: ClusterMap,
            planted bug: PlantedClusterBug
        ) -> CopyRecord? {
            var (record, map) = (record, map)
            if bug == .olderMapObeyed { record?.mapVersion = 0 }
            if bug == .deletedBeforeSettled {
                map.shards[Int(shard.rawValue)] = ShardPlacement(founders: map[shard].holders)
            }
            return deletion(record, of: shard, node: node, map)
        }
    }
#endif
