// SPDX-License-Identifier: Apache-2.0
import NIOCore
package import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineRaftCore
package import SynclineReplica
import SynclineStorage

extension NodeAdministrator {
    package var map: ClusterMap { context.map }

    package func change(_ command: ClusterCommand) async -> Response {
        let first = context.loops[0]
        return await withCheckedContinuation { continuation in
            first.loop.execute {
                first.submit(.cluster(command), to: .system, timeout: nil) { continuation.resume(returning: $0) }
            }
        }
    }

    package func watchMap(_ sink: @escaping @Sendable (ClusterMap, ClusterMap) -> Void) -> @Sendable () -> Void {
        let number = context.mapWatchers.add(sink)
        return { [context] in context.mapWatchers.remove(number) }
    }

    package func leaders(of shards: [ShardID]) async -> [ShardID: ShardLead] {
        guard !shards.isEmpty else { return [:] }
        let map = context.map
        let nodes = Set(shards.flatMap { map[$0].holders + map[$0].leaving })
        let answers: [NodeID: [ShardLead]] = await ask(nodes.map { ($0, .leads) })
        let leads = answers.values.joined().map { ($0.shard, $0) }
        return Dictionary(leads) { $0.term >= $1.term ? $0 : $1 }
    }

    func ownLeads() async -> [ShardLead] {
        var leads: [ShardLead] = []
        for loop in context.loops { leads += (try? await loop.loop.submit { loop.leads() }.get()) ?? [] }
        return leads
    }
}

extension ShardLoop {
    fileprivate func leads() -> [ShardLead] {
        hosted.compactMap { hosted in
            guard let hosted, hosted.isLeader else { return nil }
            var lead = ShardLead(
                shard: hosted.shard,
                leader: context.node,
                term: hosted.replica.raft.term.rawValue,
                move: hosted.replica.moveReport
            )
            lead.warnings = hosted.replica.driver?.obstacles(map, now: context.clock.now()) ?? []
            if let move = map.layout.places.first(where: { $0.isMoving && $0.source == hosted.shard }),
                let node = hosted.store.awaitedHolder.flatMap(map.name(of:))
            {
                lead.warnings.append(PlacementDriver.keysWait(for: move.target, at: node, lack: "store"))
            }
            return lead
        }
    }
}
