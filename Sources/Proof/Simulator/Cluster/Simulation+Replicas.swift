// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// The shell begins and deletes replicas of shards as `ReplicaDecision` says.
extension Simulation {
    func founders(of shard: Int) -> [NodeID] { firstMap?.shards[shard].founders ?? nodes.map(\.id) }

    func receive(
        _ message: RaftMessage,
        from sender: ReplicaID,
        to number: ReplicaNumber,
        _ node: SimNode,
        _ shard: Int,
        _ local: Instant
    ) {
        switch decide(message, to: number, node, shard) {
        case .deliver: break
        case .drop: return
        case .record(let record):
            guard !node.member.deleting.contains(where: { $0.shard == shard }) else { return }
            log(record, node, shard, local)
        }
        step(.message(from: sender.node, message, number: sender.number), node, shard, local)
    }

    private func decide(_ message: RaftMessage, to number: ReplicaNumber, _ node: SimNode, _ shard: Int)
        -> ReplicaDecision
    {
        guard let map = node.member.map else { return number == .zero ? .deliver : .drop }
        let (record, id) = (node.member.copies[shard], ShardID(UInt16(shard)))
        #if PLANTED_BUGS
            if let bug = options.plantedClusterBug {
                return .on(message, to: number, record, of: id, node: node.id, map, planted: bug)
            }
        #endif
        return .on(message, to: number, record, of: id, node: node.id, map)
    }

    /// Returns the record that deletes the node's replica, if the node's map asks for that.
    func deletion(_ node: SimNode, _ shard: Int) -> ReplicaRecord? {
        guard let map = node.member.map else { return nil }
        let (record, id) = (node.member.copies[shard], ShardID(UInt16(shard)))
        #if PLANTED_BUGS
            if let bug = options.plantedClusterBug {
                return ReplicaDecision.deletion(record, of: id, node: node.id, map, planted: bug)
            }
        #endif
        return ReplicaDecision.deletion(record, of: id, node: node.id, map)
    }

    func log(_ record: ReplicaRecord, _ node: SimNode, _ shard: Int, _ local: Instant) {
        let before = node.member.copies[shard]
        note(node.index, "shard \(shard): \(record)")
        trace.note(16, UInt64(node.index) << 16 | UInt64(shard), record.number.index.rawValue)
        checkers.maps.logs(record, after: before, node: node.index, shard: shard, &violations)
        if let host = node.replicas[shard] {
            // It is not observed any more, because it halts.
            host.replica.step(.cluster(.retire), now: local, into: &host.effects)
            carryOut(node, host, local)
            host.isTouched = false
            node.host(nil, shard: shard)
            node.router?.leaderChanged(ShardID(UInt16(shard)), to: nil, now: local, into: &node.routerEffects)
        }
        node.member.copies[shard] = record
        node.log.append([.replica(record)], mark: nil, shard: shard)
        guard record.isHeld else {
            probes.hit(.copyDeleted)
            checkers.memberships[shard].deletes(ReplicaID(node.id, record.number), node: node.index, &violations)
            return node.member.deleting.append((shard, node.log.openBatch))
        }
        probes.hit(before == nil ? .copyBegun : .copyCameBack)
        guard let host = host(node, shard, RecoveredLog(), ShadowLog(), local) else { return }
        for (peer, version) in node.member.links.enumerated() {
            if let version { step(.peerConnected(nodes[peer].id, version: version), host, node, local) }
        }
        if let map = node.member.map { step(.cluster(.map(map)), host, node, local) }
        step(.hindered(node.health.hindrance?.reluctance ?? .willing), host, node, local)
        if let keeper = node.cache?.keeper {
            let lease = CacheInput.membership(keeper.view, own: keeper.own(now: local), leaseEnd: keeper.leaseEnd)
            step(.cache(lease), host, node, local)
        }
    }
}
