// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The reason why a node cannot start, with what to do about it.
package struct NodeStartError: Error, CustomStringConvertible {
    package let description: String

    package init(description: String) { self.description = description }

    package static let unfinishedRestore = NodeStartError(
        description: "the restore of this data directory did not finish. Run syncline restore again."
    )
    package static let notRestored = NodeStartError(
        description: "the cluster was restored from a backup, but this node's data directory is empty. Run syncline "
            + "restore for it too. If it lost its disk later, rebuild it from its peers with --accept-data-loss."
    )

    package static let needsPeers = NodeStartError(
        description: "this node's cluster is still forming, so only peers says who the members are. Start it with its "
            + "peers until all of them have run at the same time."
    )

    package static func notAdmitted(_ reason: String) -> NodeStartError {
        NodeStartError(description: "the cluster does not take this node: \(reason).")
    }

    package static func settingsDiffer(_ differences: [String]) -> NodeStartError {
        NodeStartError(
            description: "the settings differ from those of the cluster's first start, which cannot change: "
                + "\(differences.joined(separator: "; ")). Give this node the cluster's values."
        )
    }

    package static func zoneDiffers(known: String, written: String) -> NodeStartError {
        NodeStartError(
            description:
                "the cluster has this node in the zone \(known), but its setting zone says \(written). Correct "
                + "the setting, or, if the node has moved, start it with --accept-zone-change."
        )
    }

    package static func placementDiffers(stored version: UInt64) -> NodeStartError {
        NodeStartError(
            description: "the cluster's placement table (version \(version)) names other nodes than these settings "
                + "propose. Start with the peers, replicas and virtual-nodes of the cluster's first start."
        )
    }

    /// Runs `body`; a snapshot that cannot be read is told with its shard.
    package static func naming<Result>(
        _ shard: ShardID,
        _ body: () throws(DecodingError) -> Result
    ) throws(NodeStartError) -> Result {
        do throws(DecodingError) {
            return try body()
        } catch {
            throw NodeStartError(
                description: "the snapshot of \(shard) cannot be understood (\(error)); \(error.remedy)."
            )
        }
    }
}
