// SPDX-License-Identifier: Apache-2.0
#if PLANTED_BUGS
    package import SynclinePlacementCore
    package import SynclinePrimitives
    package import SynclineRaftCore

    /// Each of these bugs hides from the real decision the one fact that it would overlook.
    extension ReplicaDecision {

        package static func deletion(
            _ record: ReplicaRecord?,
            of shard: ShardID,
            node: NodeID,
            _ map: ClusterMap,
            planted bug: PlantedClusterBug
        ) -> ReplicaRecord? {
            var (record, map) = (record, map)
            if bug == .olderMapObeyed { record?.mapVersion = 0 }
            if bug == .deletedBeforeSettled {
                map.shards[Int(shard.rawValue)] = ShardPlacement(founders: map[shard].holders)
            }
            return deletion(record, of: shard, node: node, map)
        }
    }
#endif
