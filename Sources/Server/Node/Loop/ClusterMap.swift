// SPDX-License-Identifier: Apache-2.0
package import PlacementCore
package import Primitives
package import Transport
package import Wire

/// The members of a cluster with a fixed start, and which of them hold which shard.
package struct ClusterMap: Sendable {

    /// Sorted by name, so that every node computes the same placement from the same `peers` setting.
    package let members: [PeerAddress]
    /// The consistent-hash ring proposes the same on every node: version 1 of the table, which the system shard
    /// keeps from its first leader on.
    package let table: PlacementTable
    /// This lists the nodes that hold each shard, with its preferred leader first.
    package var placement: [[NodeID]] { table.assignments }
    /// All nodes must have the same configuration.
    package let configuration: ClusterConfiguration

    init(peers: [PeerAddress], table: PlacementTable, configuration: ClusterConfiguration) {
        members = peers.sorted { $0.name < $1.name }
        self.table = table
        self.configuration = configuration
    }

    /// Takes the members that the settings name, or this node alone if they name none.
    ///
    /// - Throws: if there are more members or shards than a cluster may have.
    package init(_ settings: Settings) throws(PlacementError) {
        let alone = PeerAddress(name: settings.nodeID, host: settings.host, port: settings.peerPort)
        let peers = settings.peers.isEmpty ? [alone] : settings.peers
        let names = peers.map(\.name).sorted()
        let table = try PlacementPlanner.initial(
            members: names.map { Name($0) },
            shards: settings.shards,
            replicas: settings.replicas,
            virtualNodes: settings.virtualNodes
        )
        // The order of the quotas is part of the identity file and of the handshake.
        let limits = [settings.maxSessions, settings.maxLocks, settings.maxWaiters, settings.maxMessageBytes]
        var quotas = ([settings.virtualNodes] + limits).map { UInt64($0) }
        if settings.redis.isBackingStore { quotas.append(ClusterConfiguration.redisBackingStore) }
        let configuration = ClusterConfiguration(names: names, copies: UInt32(settings.replicas), quotas: quotas)
        self.init(peers: peers, table: table, configuration: configuration)
    }

    package func name(of id: NodeID) -> String? { members.first { $0.id == id }?.name }

    package func member(named name: String) -> PeerAddress? { members.first { $0.name == name } }
}
