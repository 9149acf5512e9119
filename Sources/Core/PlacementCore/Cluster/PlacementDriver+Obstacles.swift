// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

// Tells an operator what the driver would move if it could.
extension PlacementDriver {
    func ledger(_ map: ClusterMap) -> RoomLedger {
        RoomLedger(map, sizes: sizes) { contacts[$0]?.report?.room }
    }

    /// Returns a sentence for each reason why a node is not given replicas or keys.
    package func obstacles(_ map: ClusterMap, now: Instant) -> [String] {
        let unfit = map.nodes.filter { $0.state == .active }.compactMap { node in
            unfitness(of: node.id, now).map { (node: node, reason: $0) }
        }
        let ledger = ledger(map)
        let waiting = waitingReplicas(ledger.misfits, map, avoiding: unfit.map(\.node.id))
        var sentences = unfit.map { "\($0.node.name) gets no copies, because \($0.reason)." }
        for node in map.nodes {
            for lack in Misfit.Lack.allCases {
                let shards = waiting.filter { $0.node == node.id && $0.lack == lack }.map { "\($0.shard.rawValue)" }
                guard !shards.isEmpty else { continue }
                let list = (shards.count == 1 ? "shard " : "shards ") + shards.joined(separator: ", ")
                sentences.append("\(node.name) gets no copy of \(list), because its \(lack) has too little room.")
            }
        }
        let slots = map.movesToBegin.map { ledger.misfit($0, isStale: false) }
        if !slots.contains(nil), case let misfit?? = slots.first, let name = map.name(of: misfit.node) {
            sentences.append(Self.keysWait(for: misfit.shard, at: name, lack: misfit.lack.rawValue))
        }
        return sentences
    }

    package static func keysWait(for shard: ShardID, at node: String, lack: String) -> String {
        "Keys wait to move to shard \(shard.rawValue), because the \(lack) of \(node) has too little room."
    }

    /// Returns the misfits that keep the map from what it would be if every node had room.
    private func waitingReplicas(_ misfits: [Misfit], _ map: ClusterMap, avoiding avoided: [NodeID]) -> [Misfit] {
        guard !misfits.isEmpty else { return [] }
        let wanted = PlacementPlanner.adapt(map, avoiding: avoided)
        return misfits.filter { wanted[Int($0.shard.rawValue)].contains($0.node) }
    }
}
