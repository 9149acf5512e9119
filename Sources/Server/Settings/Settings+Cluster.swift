// SPDX-License-Identifier: Apache-2.0
package import SynclineFormats
package import SynclinePlacementCore
package import SynclinePorts
import SynclinePrimitives
import SynclineTransport
package import SynclineWire

extension Settings {
    static let defaultReplicas = 3
    /// The keys of the quotas. Their order is part of the identity file and of the handshake.
    package static let quotaKeys = ["virtual-nodes", "max-sessions", "max-locks", "max-waiters", "max-message-bytes"]

    package var quotas: [UInt64] {
        Self.quotaKeys.map { UInt64(values.integer($0)) }
            + (redis.isBackingStore ? [ClusterConfiguration.redisBackingStore] : [])
    }

    /// The nodes that `peers` names, or this node alone, sorted by name.
    package var firstMembers: [PeerAddress] {
        peers.isEmpty ? [PeerAddress(name: nodeID, host: host, port: peerPort)] : peers.sorted { $0.name < $1.name }
    }

    /// This node's name and host, and the hosts of its first peers.
    package var namesAndHosts: [String] { [nodeID, advertise?.host ?? host] + peers.map(\.host) }

    /// The names of this node and its cluster that the machine or a setting other than `http-names` knows.
    package var ownNames: [String] {
        let sqs = sqsURL?.split(separator: "/").last.flatMap { try? HostPort(parsing: String($0)) }
        let addresses = seeds + [advertiseClient, sqs].compactMap { $0 }
        return namesAndHosts + [host, NodeName.wholeHostName] + addresses.map(\.host)
    }

    /// The number of replicas to aim for. A cluster that begins with few nodes gets the default number as it grows.
    var wantedReplicas: Int { values.isWritten("replicas") ? replicas : Self.defaultReplicas }

    /// Returns what the node says about itself, without an incarnation.
    package func registration(at address: HostPort) -> Registration {
        var registration = Registration()
        registration.peerAddress = address.text
        registration.clientAddress = advertiseClient?.text ?? HostPort.text(address.host, clientPort)
        registration.httpAddress = HostPort.text(address.host, httpPort)
        (registration.weight, registration.served) = (weight, served.rawValue)
        return registration
    }

    /// The zone that the operator has written.
    package var zone: Zone? { values.text("zone").flatMap { Zone($0) } }

    /// Returns the zone of a node that the map has in `known`. A misspelt or forgotten setting would let the driver put
    /// a shard's majority into one real zone, so the first is refused and the second changes nothing.
    package func zone(after known: Zone?) throws(NodeStartError) -> Zone? {
        guard let known, !values.boolean("accept-zone-change") else { return zone }
        if let zone, zone != known { throw .zoneDiffers(known: "\(known)", written: "\(zone)") }
        return known
    }

    /// Returns these settings with the cluster's shards and quotas in place of their defaults.
    ///
    /// - Throws: if the operator has written another value.
    package func adopting(shards: Int, quotas: [UInt64]) throws(NodeStartError) -> Settings {
        var adopted = self
        var differences: [String] = []
        for (key, value) in zip(["shards"] + Self.quotaKeys, [shards] + quotas.map { Int(clamping: $0) })
        where values.integer(key) != value {
            let kind = SettingDefinition.all.first { $0.key == key }?.kind
            if values.isWritten(key) || kind.flatMap({ try? SettingValue("\(value)", as: $0) }) == nil {
                differences.append("\(key) is \(values.integer(key)) here and \(value) in the cluster")
            }
            adopted.values.replace(key, with: .integer(value), text: "\(value)", from: "the cluster")
        }
        let usesRedis = quotas.contains(ClusterConfiguration.redisBackingStore)
        if usesRedis != redis.isBackingStore {
            differences.append("memory is \(usesRedis ? "cluster here and redis" : "redis here and cluster") there")
        }
        guard differences.isEmpty else { throw .settingsDiffer(differences) }
        if let memoryLimit { adopted.values.fit(into: memoryLimit) }
        return adopted
    }
}

extension ClusterConfiguration {
    /// Makes the configuration of a cluster whose first start `peers` describes.
    package init(_ settings: Settings) {
        let names = settings.firstMembers.map(\.name)
        self.init(names: names, copies: UInt32(min(settings.replicas, names.count)), quotas: settings.quotas)
    }
}

extension PlacementTable {
    /// The consistent-hash ring proposes the same first table on every node.
    package init(_ settings: Settings) throws(PlacementError) {
        let configuration = ClusterConfiguration(settings)
        self = try PlacementPlanner.initial(
            members: configuration.names.map { Name($0) },
            shards: settings.shards,
            replicas: Int(configuration.copies),
            virtualNodes: settings.virtualNodes
        )
    }
}

extension ClusterMap {
    /// Makes the map of feature level 1 from the members that the settings name, or from this node alone.
    ///
    /// - Throws: if there are more members or shards than a cluster may have.
    package init(_ settings: Settings) throws(PlacementError) {
        let nodes = settings.firstMembers.map { peer in
            var node = ClusterNode(name: peer.name)
            node.registration.peerAddress = HostPort.text(peer.host, peer.port)
            return node
        }
        self.init(
            nodes: nodes,
            placement: try PlacementTable(settings).assignments,
            replicas: settings.wantedReplicas,
            virtualNodes: settings.virtualNodes
        )
    }
}
