// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclinePlacementCore
import SynclinePrimitives
import SynclineTelemetry

/// Tells the log and the metrics what each new map has changed.
struct MapJournal {
    let metrics: ClusterMetrics
    let log: Logger
    private var movingSince: [ShardID: Instant] = [:]

    init(_ map: ClusterMap, metrics: ClusterMetrics, log: Logger) {
        (self.metrics, self.log) = (metrics, log)
        publish(map)
    }

    mutating func note(_ old: ClusterMap, _ new: ClusterMap, now: Instant) {
        publish(new)
        if new.level != old.level { log.notice("the cluster has reached level \(new.level)") }
        let before = Dictionary(uniqueKeysWithValues: old.nodes.map { ($0.id, $0.state) })
        for node in new.nodes where before[node.id] != node.state { tell(new.name(of: node.id), "\(node.state)") }
        for node in new.nodes where old.node(node.id)?.zone != node.zone {
            let zone = node.zone?.description ?? ""
            log.notice("a member changed its zone", metadata: ["member": "\(node.name)", "zone": "\(zone)"])
        }
        for id in new.removed.dropFirst(old.removed.count) { tell(old.name(of: id), "removed") }
        if new.slotsToMove > 0, new.keyGoal != old.keyGoal {
            log.notice("the keys begin to move", metadata: ["shards": "\(new.keyGoal)"])
        } else if new.slotsToMove == 0, old.slotsToMove > 0 {
            log.notice("the keys have moved", metadata: ["shards": "\(new.keyGoal)"])
        }
        for shard in new.shardIDs where new[shard].version != old[shard].version || !old[shard].isSettled {
            let since = movingSince[shard] ?? now
            movingSince[shard] = new[shard].isSettled ? nil : since
            guard new[shard].isSettled else { continue }
            let hasMoved = !new[shard].isHeld(by: old[shard].voters)
            metrics.endedMoves[hasMoved ? "completed" : "cancelled"].increment()
            if hasMoved, since < now { metrics.moveTime.observe(now.since(since)) }
        }
    }

    private func tell(_ name: String?, _ state: String) {
        guard let name else { return }
        log.notice("a member changed its state", metadata: ["member": "\(name)", "state": "\(state)"])
    }

    private func publish(_ map: ClusterMap) {
        metrics.members.set(map.nodes.count)
        metrics.mapVersion.set(Int(clamping: map.version))
        metrics.level.set(Int(clamping: map.level))
        for (state, gauge) in zip(ClusterNode.State.allCases, metrics.nodes) {
            gauge.set(map.nodes.count { $0.state == state })
        }
        metrics.missingCopies.set(map.shardIDs.reduce(0) { $0 + map.missingCopies(of: $1) })
        metrics.shardsAtZoneRisk.set(Set(map.zoneRisks.flatMap(\.shards)).count)
        metrics.moves.set(map.shards.count { !$0.isSettled })
        metrics.keyShards.set(Set(map.layout.places.flatMap { [$0.target, $0.shard(at: SlotPlace.end - 1)] }).count)
        metrics.slotsToMove.set(map.slotsToMove)
    }
}
