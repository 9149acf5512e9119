// SPDX-License-Identifier: Apache-2.0
package import SynclinePlacementCore
package import SynclinePrimitives

/// A shard's leader says this about the shard.
package struct ShardLead: Sendable, FieldList {
    package static let vacant = ShardLead(shard: .system, leader: NodeID(0))

    package var shard: ShardID
    package var leader: NodeID
    package var term: UInt64
    package var move: MoveReport?
    /// A sentence for each reason why the leader does not move replicas or keys to a node.
    package var warnings: [String] = []

    package init(shard: ShardID, leader: NodeID, term: UInt64 = 0, move: MoveReport? = nil) {
        (self.shard, self.leader, self.term, self.move) = (shard, leader, term, move)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&shard)
        try coder.field(&leader)
        try coder.field(&term)
        try coder.field(&move)
        try coder.field(&warnings)
    }
}

/// An operator's report of how far the replicas are from where they should be, and why.
package struct ClusterGrowth: Sendable {
    package struct Move: Sendable {
        package let shard: ShardID
        package let arriving: [String]
        package let leaving: [String]
        package let percent: Int
        /// The end of the sentence "The move waits for …".
        package let waitsFor: String
    }

    /// Where the keys of one slot are, and where they are to be.
    package struct SlotView: Sendable {
        package let place: SlotPlace
        package let wanted: ShardID

        package static func all(in map: ClusterMap) -> [SlotView] {
            map.layout.places.map { SlotView(place: $0, wanted: map.wantedShard(of: $0.slot)) }
        }
    }

    package var moves: [Move] = []
    package var slots: [SlotView] = []
    package var warnings: [String] = []
}

extension ClusterGrowth {
    /// `silent` names the members that this node has no link to.
    package init(_ map: ClusterMap, silent: Set<String>, leads: [ShardID: ShardLead]) {
        moves = map.unsettled.map { shard in
            let (placed, report) = (map[shard], leads[shard]?.move)
            let current = report?.version == placed.version ? report : nil
            return Move(
                shard: shard,
                arriving: map.names(placed.arriving),
                leaving: map.names(placed.leaving),
                percent: current.map { $0.isComplete || $0.isJoint ? 100 : $0.percent } ?? 0,
                waitsFor: leads[shard] == nil
                    ? "the shard to have a leader that answers" : Self.obstacle(placed, current, map, silent)
            )
        }
        slots = SlotView.all(in: map)
        guard map.isFormed else { return }
        for warning in map.shardIDs.flatMap({ leads[$0]?.warnings ?? [] }) where !warnings.contains(warning) {
            warnings.append(warning)
        }
        let up = map.names(map.nodes.filter { $0.state == .active || $0.state == .draining }.map(\.id))
        let lost = up.count(where: silent.contains)
        if 3 * lost > up.count {
            warnings.append(
                "This node has no link to \(lost) of \(up.count) nodes. While more than a third are silent, "
                    + "nobody is replaced, because the network is the likelier cause."
            )
        }
        let stranded = map.nodes.filter { $0.state != .active && !map.holdsNothing($0.id) }.map(\.id)
        if !stranded.isEmpty, map.activeCount < map.replicas {
            warnings.append(
                "No node is free to take over the copies of \(map.names(stranded).joined(separator: ", ")). "
                    + "Add a node, or lower replicas."
            )
        }
        if map[.moves] == 0, stranded.contains(where: { map.node($0)?.state == .draining }) {
            warnings.append("No node can finish leaving while the setting moves is off.")
        }
        warnings += map.zoneRisks.map { risk in
            ZoneWarnings.risk(of: "\(risk.zone)", shards: risk.shards.map { Int($0.rawValue) })
        }
        let unzoned = map.nodes.filter { $0.state == .active && $0.zone == nil }.map(\.id)
        if map.hasZones, !unzoned.isEmpty { warnings.append(ZoneWarnings.missing(on: map.names(unzoned))) }
    }

    private static func obstacle(
        _ placed: ShardPlacement,
        _ report: MoveReport?,
        _ map: ClusterMap,
        _ silent: Set<String>
    ) -> String {
        guard let report else { return "the shard's leader to act on the newest map" }
        if report.isComplete { return "the system shard to record that it is complete" }
        if report.isJoint { return "a majority of the old and of the new holders to confirm it" }
        if let stalled = report.stalled.flatMap(map.name(of:)) {
            return "another node, because \(stalled) made no progress"
        }
        guard let next = (report.learner ?? placed.arriving.first).flatMap(map.name(of:)) else {
            return "the shard's leader to drop the copies that leave"
        }
        return silent.contains(next) ? "\(next), which does not answer" : "\(next) to receive its copy"
    }
}

extension ClusterMap {
    package func names(_ ids: [NodeID]) -> [String] { ids.compactMap(name(of:)) }

    var unsettled: [ShardID] { shardIDs.filter { !self[$0].isSettled } }

    /// The leaders of these shards can explain a change that is under way.
    package var busyShards: [ShardID] {
        // With as many nodes as replicas, all active, the driver has no choice to explain.
        let mayWait = nodes.count > replicas || activeCount < nodes.count || missingCopies > 0 || slotsToMove > 0
        guard mayWait || !unsettled.isEmpty else { return [] }
        return shardIDs.filter { shard in
            shard == .system || !self[shard].isSettled || layout.places.contains { $0.isMoving && $0.source == shard }
        }
    }

    package var missingCopies: Int { shardIDs.reduce(0) { $0 + missingCopies(of: $1) } }
}
