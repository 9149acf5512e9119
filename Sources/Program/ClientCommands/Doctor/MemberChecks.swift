// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore

/// The checks of the cluster's map.
enum MemberChecks {
    static func findings(_ status: NodeSample.Status) -> [Finding] {
        let check = Finding.Check.members
        let (level, missing) = (status.level, status.missingCopies)
        func named(_ state: String) -> [String] { status.nodes.filter { $0.membership == state }.map(\.name) }
        let (down, draining) = (named("down"), named("draining"))
        let hasRoom = named("active").count >= status.settings.replicas
        let remedy =
            hasRoom
            ? "Follow the moves with 'syncline cluster status', and stop no other node until they have ended."
            : "Bring the nodes back or add others, because too few are active to take the copies."
        var findings: [Finding] = []
        if !down.isEmpty {
            // The nodes of a lost zone stay members after their copies have been rebuilt.
            let next =
                missing > 0 || !hasRoom
                ? remedy : "Bring the nodes back, or give them up with 'syncline cluster remove'."
            findings.append(check.found(.warning, down, "The cluster counts \(down.listed) as down.", remedy: next))
        }
        if missing > 0 {
            let message = missing == 1 ? "1 copy of a shard is missing." : "\(missing) copies of shards are missing."
            findings.append(check.found(.warning, [], message, remedy: remedy))
        }
        if !draining.isEmpty, !hasRoom {
            let message = "No node is free to take the copies of \(draining.listed)."
            let next = "Add a node, or call it back with 'syncline cluster leave --cancel'."
            findings.append(check.found(.warning, draining, message, remedy: next))
        }
        if level < ClusterMap.growingLevel {
            let message = "The cluster is still forming, so its members cannot change."
            findings.append(check.found(.warning, [], message, remedy: "Start all nodes that its 'peers' names."))
        } else if level < ClusterMap.newestLevel {
            let message = "The cluster is at level \(level), so its upgrade is not finished."
            let next = "Run 'syncline cluster upgrade' to see what the next level waits for."
            findings.append(check.found(.warning, [], message, remedy: next))
        }
        return findings.or(check.ok("The cluster is at level \(level), and its map marks no member as down."))
    }
}
