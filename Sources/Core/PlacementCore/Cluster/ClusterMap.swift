// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Says who the members are and which of them hold each shard.
///
/// At feature level 1 every node computes it from its settings, and it has version 0. From level 2 on it is a value in
/// the system shard, which only `ClusterCommand`s change.
package struct ClusterMap: FieldList, Sendable, Equatable {
    package static let vacant = ClusterMap(nodes: [], placement: [], replicas: 1)
    /// The feature level from which on the members can change.
    package static let growingLevel: UInt64 = 2
    /// The feature level from which on the next one waits for nodes that are down.
    package static let transactionLevel: UInt64 = 3
    /// The feature level from which on the map can have zones.
    package static let zoneLevel: UInt64 = 4
    /// The feature level from which on keys can move between shards and leases can be short.
    package static let pieceLevel: UInt64 = 7
    /// The feature level from which on the map has the choice of keyspace events.
    private static let eventLevel: UInt64 = 8
    /// The feature level from which on no member runs 0.14.0, so that the shards can take the newest rules.
    package static let newestLevel: UInt64 = 8

    /// A number that rises with each change.
    package var version: UInt64 = 0
    /// The feature level, all of which every member understands.
    package var level: UInt64 = 1
    /// The nodes, sorted by name and then by generation.
    package var nodes: [ClusterNode]
    /// The position is the shard's number.
    package var shards: [ShardPlacement]
    /// The ids that never come back.
    package internal(set) var removed: [NodeID] = []
    package private(set) var virtualNodes: Int
    private var options: [UInt64] = ClusterOption.first.map(\.initial)
    /// The moves of slots that have begun, and those that have ended. It does not follow the ranges between.
    package internal(set) var layout: KeyLayout
    /// The number of shards that are to have the keys, by the operator's or the cluster's choice. With 0 they stay.
    package private(set) var keyGoal = 0
    /// The kinds of keyspace events that somebody has chosen, as bits that only the services know.
    package internal(set) var keyEvents: UInt64?

    /// Makes the map of feature level 1.
    package init(
        nodes: [ClusterNode],
        placement: [[NodeID]],
        replicas: Int,
        virtualNodes: Int = HashRing.defaultVirtualNodes
    ) {
        self.nodes = nodes
        self.virtualNodes = virtualNodes
        shards = placement.map { ShardPlacement(founders: $0) }
        layout = KeyLayout(slots: placement.count)
        self[.replicas] = UInt64(replicas)
        sortNodes()
    }

    /// Returns the first map that is kept in the system shard. Its feature level is 2, or a higher one that all nodes
    /// know.
    package func begun() -> ClusterMap {
        var map = self
        (map.version, map.level) = (1, max(Self.growingLevel, commonLevel))
        return map
    }

    /// The feature level that this program and every node that is not down understand.
    var commonLevel: UInt64 {
        min(Self.newestLevel, nodes.lazy.filter { $0.state != .down }.map(\.registration.level).min() ?? 0)
    }

    /// Whether the founders have all met. Until then the cluster serves everything, but cannot change its members.
    package var isFormed: Bool { level >= Self.growingLevel }

    package var isUpgraded: Bool { level >= Self.newestLevel }

    /// Whether it has the level of 0.14.0, which some member may still run.
    package var isAtPreviousLevel: Bool { level == Self.pieceLevel }

    package subscript(option: ClusterOption) -> UInt64 {
        get { option.rawValue < options.count ? options[Int(option.rawValue)] : option.initial }
        set {
            options += ClusterOption.allCases.prefix(Int(option.rawValue) + 1).dropFirst(options.count).map(\.initial)
            options[Int(option.rawValue)] = newValue
        }
    }

    package var replicas: Int { Int(self[.replicas]) }

    package subscript(shard: ShardID) -> ShardPlacement { shards[Int(shard.rawValue)] }

    package var shardIDs: [ShardID] { shards.indices.map { ShardID(UInt16($0)) } }

    mutating func aimKeys(at count: Int) {
        keyGoal = count
        // A map writes its goal and its layout only beside this option.
        self[.keyShards] = self[.keyShards]
    }

    /// For each shard, the nodes that may lead it: the holders, and then those who are leaving.
    package var placement: [[NodeID]] { shards.map { $0.holders + $0.leaving } }

    package func node(_ id: NodeID) -> ClusterNode? { position(of: id).map { nodes[$0] } }

    /// A name belongs to its newest node. An older one is found as `name/generation`.
    package func node(named name: String) -> ClusterNode? {
        nodes.last { $0.name == name } ?? nodes.first { "\($0.name)/\($0.generation)" == name }
    }

    /// Returns the name by which `node(named:)` finds the node.
    package func name(of id: NodeID) -> String? {
        guard let place = position(of: id) else { return nil }
        let name = nodes[place].name
        return place + 1 < nodes.count && nodes[place + 1].name == name ? "\(name)/\(nodes[place].generation)" : name
    }

    /// Whether a node that tells this address may have left that of its first start. If it was started again before it
    /// had registered, there is no address to compare with, and from feature level 7 on it counts as moved.
    package func mayHaveMoved(_ node: ClusterNode, to address: String, incarnation: UInt64) -> Bool {
        guard !node.hasMoved else { return true }
        guard node.registration.incarnation == 0 else { return address != node.registration.peerAddress }
        return level >= Self.pieceLevel && incarnation > 1
    }

    package var activeCount: Int { nodes.count { $0.state == .active } }

    /// Whether no shard needs anything of the node.
    package func holdsNothing(_ node: NodeID) -> Bool { !shards.contains { $0.lists(node) } }

    /// Counts the replicas that the shard should have and does not have on a node that is up.
    package func missingCopies(of shard: ShardID) -> Int {
        let placed = self[shard]
        let wanted = min(replicas, max(placed.holders.count, activeCount))
        return max(0, wanted - placed.voters.count { node($0)?.state != .down })
    }

    func position(of id: NodeID) -> Int? {
        for place in nodes.indices where nodes[place].id == id { return place }
        return nil
    }

    mutating func sortNodes() {
        nodes.sort { (Name($0.name), $0.generation) < (Name($1.name), $1.generation) }
    }

    /// A node acts on a map without further checks, so one from a peer, a disk or a log must pass this.
    var isValid: Bool {
        let ids = nodes.map(\.id).sorted()
        func isMember(_ id: NodeID) -> Bool {
            let place = partitionPoint(to: ids.count) { ids[$0] < id }
            return place < ids.count && ids[place] == id
        }
        return (1...PlacementLimits.members).contains(ids.count) && ids.areDistinct && nodes.allSatisfy(\.isValid)
            && (1...PlacementLimits.shards).contains(shards.count)
            && (1...PlacementLimits.virtualNodes).contains(virtualNodes)
            && (level >= Self.zoneLevel || !hasZones) && options.count >= ClusterOption.first.count
            && layout.places.count == shards.count
            && ClusterOption.allCases.allSatisfy { $0.range.contains(self[$0]) }
            && shards.allSatisfy { shard in
                [shard.founders, shard.holders, shard.voters].allSatisfy(\.canHoldShard)
                    && (shard.holders + shard.leaving).allSatisfy(isMember)
            }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.amount(&version)
        try coder.amount(&level)
        try coder.field(&nodes)
        try coder.field(&shards)
        try coder.field(&removed)
        try coder.field(&virtualNodes)
        try coder.field(&options)
        if level >= Self.pieceLevel, options.count > ClusterOption.first.count {
            try coder.field(&layout)
            try coder.number(&keyGoal, limit: shards.count)
        } else if layout.places.count != shards.count {
            layout = KeyLayout(slots: shards.count)
        }
        if level >= Self.eventLevel { try coder.field(&keyEvents) }
        try coder.require(isValid, "cluster map")
    }
}

extension [NodeID] {
    fileprivate var areDistinct: Bool {
        let sorted = sorted()
        return zip(sorted, sorted.dropFirst()).allSatisfy { $0 != $1 }
    }

    var canHoldShard: Bool { ClusterOption.replicas.range.contains(UInt64(count)) && areDistinct }
}
