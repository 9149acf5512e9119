// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineReplica

/// Leadership returns to a shard's preferred leader within seconds unless that replica declines it. A drain and a
/// lasting transfer therefore both make replicas decline, which they remember only in memory.
extension NodeAdministrator {
    private static let attempts = 12
    private static let attemptPause = Duration.milliseconds(250)

    package func drain(_ node: String, _ isDrained: Bool) async throws(AdministrationError) -> [ShardID] {
        guard let id = context.map.node(named: node)?.id else { throw .unknownNode(node) }
        _ = try await report(of: id, named: node)
        let answers: [NodeID: [ShardID]] = await ask([(id, .drain(isDrained))])
        guard let led = answers[id] else { throw .unconfirmed(node) }
        return led
    }

    package func assignLeader(of shard: ShardID, to target: String) async throws(AdministrationError) {
        guard let id = context.map.node(named: target)?.id else { throw .unknownNode(target) }
        guard Int(shard.rawValue) < context.map.shards.count else { throw .unknownShard(shard) }
        let placed = context.map[shard]
        guard placed.voters.contains(id) else { throw .notReplica(shard, target: target) }
        guard try await !report(of: id, named: target).isDrained else { throw .drained(target) }
        let answers: [NodeID: Bool] = await ask(
            (placed.holders + placed.leaving).map { ($0, .assignLeader(shard, id)) }
        )
        guard answers[id] == true else { throw .unconfirmed(target) }
    }

    private func report(of node: NodeID, named name: String) async throws(AdministrationError) -> NodeReport {
        let reports: [NodeID: NodeReport] = await ask([(node, .report)])
        guard let report = reports[node] else { throw .unreachable(name) }
        return report
    }

    func drainSelf(_ drains: Bool) async -> [ShardID] {
        context.setDrained(drains)
        for attempt in 0..<Self.attempts where context.isDrained.load(ordering: .relaxed) && !context.board.led.isEmpty
        {
            let connected = members(of: context.map).filter { $0.status.isConnected && !$0.status.isSelf }.map(\.id)
            for (index, shard) in context.board.led.enumerated() {
                // The first attempt spreads the shards evenly, and later ones let Raft choose.
                let others = connected.filter(context.map[shard].voters.contains)
                if !others.isEmpty { begin(shard, attempt == 0 ? others[index % others.count] : nil) }
            }
            try? await Task.sleep(for: Self.attemptPause)
        }
        return context.board.led
    }

    /// Every replica of the shard runs this, so whichever leads hands over.
    func yieldLeadership(of shard: ShardID, to target: NodeID) async -> Bool {
        guard Int(shard.rawValue) < context.map.shards.count, context.map[shard].lists(context.node) else {
            return false
        }
        context.decline(shard, target != context.node && context.map[shard].holders.first == context.node)
        for _ in 0..<Self.attempts {
            let leader = context.board.leader(of: shard)
            if leader == target { return true }
            if leader == context.node { begin(shard, target) }
            try? await Task.sleep(for: Self.attemptPause)
        }
        context.decline(shard, false)
        return false
    }

}
