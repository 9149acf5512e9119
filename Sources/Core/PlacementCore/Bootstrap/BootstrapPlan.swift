// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The settings that nodes must have in common to bootstrap a cluster together.
package struct BootstrapTerms: FieldList, Sendable, Equatable {
    package static let vacant = BootstrapTerms(quorum: 0, shards: 1, replicas: 1)
    package static let maxQuorum: Int = 64
    package static let maxQuotas: Int = 64

    /// The setting `bootstrap-expect`. With 0 the node only joins, and takes no part in a bootstrap.
    package var quorum: Int
    package var shards: Int
    package var replicas: Int
    package var virtualNodes: Int = HashRing.defaultVirtualNodes
    package var quotas: [UInt64] = []

    package init(quorum: Int, shards: Int, replicas: Int) {
        (self.quorum, self.shards, self.replicas) = (quorum, shards, replicas)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.number(&quorum, limit: Self.maxQuorum)
        try coder.number(&shards, limit: PlacementLimits.shards)
        try coder.number(&replicas, limit: Int(ClusterOption.replicas.range.upperBound))
        try coder.number(&virtualNodes, limit: PlacementLimits.virtualNodes)
        try coder.field(&quotas)
        try coder.require(min(shards, replicas, virtualNodes) > 0 && quotas.count <= Self.maxQuotas, "founding terms")
    }
}

/// An empty directory says this about itself.
package struct EmptyNode: FieldList, Sendable, Equatable {
    package static let vacant = EmptyNode(name: "", ticket: [], terms: .vacant)

    /// The node would have this entry in the map. Its ticket tells it from every other directory.
    package var node: ClusterNode
    package var terms: BootstrapTerms

    package init(name: String, ticket: [UInt8], registration: Registration = Registration(), terms: BootstrapTerms) {
        node = ClusterNode(name: name)
        (node.ticket, node.registration, self.terms) = (ticket, registration, terms)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&node)
        try coder.field(&terms)
        try coder.require(node.canFound, "empty node")
    }
}

/// The value that the empty nodes agree on. Every founder computes the same first map from it.
package struct BootstrapPlan: FieldList, Sendable, Equatable {
    package static let vacant = BootstrapPlan(clusterID: [], founders: [], terms: .vacant)
    package static let clusterIDBytes: Int = 16

    package var clusterID: [UInt8]
    /// The founders, sorted by name.
    package private(set) var founders: [ClusterNode]
    package var terms: BootstrapTerms

    package init(clusterID: [UInt8], founders: [ClusterNode], terms: BootstrapTerms) {
        (self.clusterID, self.terms) = (clusterID, terms)
        self.founders = founders.sorted { Name($0.name) < Name($1.name) }
    }

    /// The number of replicas that each shard begins with.
    package var copies: Int { min(terms.replicas, founders.count) }

    /// Returns the first map, which has feature level 2. The weights come into play when the driver begins.
    package func map() throws(PlacementError) -> ClusterMap {
        let table = try PlacementPlanner.initial(
            members: founders.map { Name($0.name) },
            shards: terms.shards,
            replicas: copies,
            virtualNodes: terms.virtualNodes
        )
        return ClusterMap(
            nodes: founders,
            placement: table.assignments,
            replicas: terms.replicas,
            virtualNodes: terms.virtualNodes
        ).begun()
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.bytes(&clusterID, limit: Self.clusterIDBytes)
        try coder.field(&founders)
        try coder.field(&terms)
        try coder.require(isValid, "charter")
    }

    private var isValid: Bool {
        clusterID.count == Self.clusterIDBytes && (1..<2 * BootstrapTerms.maxQuorum).contains(founders.count)
            && founders.allSatisfy(\.canFound)
            && zip(founders, founders.dropFirst()).allSatisfy { Name($0.name) < Name($1.name) }
    }
}

extension ClusterNode {
    fileprivate var canFound: Bool {
        isValid && !ticket.isEmpty && id == NodeID(name: name) && state == .active && zone == nil
    }
}
