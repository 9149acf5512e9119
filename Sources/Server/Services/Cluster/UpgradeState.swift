// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePorts

/// A report of who runs what, and what keeps the cluster from the newest feature level that this program understands.
package struct UpgradeState: Sendable {
    package struct Node: Sendable {
        package let name: String
        package let version: String?
        package let level: UInt64?
    }

    package let level: UInt64
    package let nodes: [Node]
    /// The end of the sentence "The next level waits for …", or nil at the newest level.
    package let waitsFor: String?

    init(level: UInt64, _ overview: ClusterOverview) {
        self.level = level
        nodes = overview.nodes.map { Node(name: $0.member.name, version: $0.report?.version, level: $0.member.level) }
        let members = overview.nodes.map(\.member)
        let older = members.filter { $0.isConnected && $0.level ?? 0 <= level }
        let away = members.filter {
            !$0.isConnected && ($0.membership != .down || level >= ClusterMap.transactionLevel && $0.level == level)
        }
        let reasons =
            older.map { "\($0.name) to be restarted with the newer program" }
            + away.map { "\($0.name) to answer, or to be left out" }
        let awaited = reasons.isEmpty ? "the next reports of the nodes" : reasons.joined(separator: "; ")
        waitsFor = level >= ClusterMap.newestLevel ? nil : awaited
    }
}
