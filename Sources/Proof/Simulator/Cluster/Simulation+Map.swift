// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// The shell passes the cluster map on, reports to the driver, and leaves.
extension Simulation {
    /// The newest map that any replica has committed.
    var committedMap: ClusterMap? { checkers.maps.history.last }

    // MARK: Maps

    /// A node with a replica of the system shard reads the map from there too.
    func followSystemShard(_ node: SimNode, _ host: SimReplica, _ local: Instant) {
        guard host.replica.state.cluster.version > node.member.map?.version ?? 0,
            let map = host.replica.state.cluster.map
        else { return }
        checkers.maps.applied(map, node: node.index, &violations)
        adopt(map, node, local)
    }

    /// Only a newer map is taken, and it is on the disk before anything is done by it.
    func adopt(_ map: ClusterMap, _ node: SimNode, _ local: Instant) {
        guard map.version > node.member.map?.version ?? 0 else { return }
        note(node.index, "has map \(map.version)")
        let known = node.member.map?.removed.count ?? 0
        (node.disk.map, node.member.map) = (map, map)
        node.router?.place(map.placement, now: local)
        for host in node.hosted { step(.cluster(.map(map)), host, node, local) }
        for host in node.hosted {
            if let record = deletion(node, host.shard) { log(record, node, host.shard, local) }
        }
        for id in map.removed.dropFirst(known) {
            guard let other = positions[id] else { continue }
            if other == node.index { queue.schedule(.end(node: other), at: now) }
            breakConnection(node.index, other)
        }
    }

    func inform(_ peers: [NodeID], _ node: SimNode) {
        guard let map = node.member.map else { return }
        for peer in peers where peer != node.id { send(.map(map), to: peer, from: node) }
    }

    func tickMember(_ node: SimNode, _ local: Instant) {
        guard let map = node.member.map, let growth = swarm.growth else { return }
        if map.version > node.member.announced, local >= node.member.nextAnnouncement, node.leads(0) {
            (node.member.announced, node.member.nextAnnouncement) = (map.version, local + .milliseconds(200))
            inform(map.nodes.map(\.id), node)
        }
        let moves = node.hosted.compactMap { $0.replica.moveReport }
        let complete = moves.filter(\.isComplete)
        defer { node.member.complete = complete }
        guard local >= node.member.nextReport || complete.contains(where: { !node.member.complete.contains($0) })
        else { return }
        node.member.nextReport = local + growth.reportInterval
        if !node.member.isDone, node.hosted.isEmpty, map.node(node.id)?.state == .draining, map.holdsNothing(node.id) {
            finishLeaving(node, local)
        }
        var report = MemberReport()
        (report.mapVersion, report.registration, report.moves) = (map.version, node.registration, moves)
        (report.hasRoom, report.isDone, report.zone) = (!node.isDiskFull, node.member.isDone, node.zone)
        for holder in map.shards[0].holders + map.shards[0].leaving {
            deliver(.report(report), to: holder, from: node, local)
        }
    }

    // MARK: Leaving

    /// Half of the nodes do not get to give their lease back, so the map has to wait for its end.
    private func finishLeaving(_ node: SimNode, _ local: Instant) {
        note(node.index, "holds nothing any more")
        node.member.isDone = true
        guard let cache = node.cache else { return }
        losesLines(cache)
        node.cache = nil
        loseCacheCalls(on: node)
        if random.chance(1, in: 2) { ask(.leave(cache.keeper.member), Self.nobody, node, local) }
    }

    /// The node has learned that it was removed, and it never starts again.
    func end(_ node: SimNode) {
        guard node.condition != .gone else { return }
        probes.hit(.nodeEnded)
        note(node.index, "learns that it was removed")
        kill(node)
        node.condition = .gone
        present.removeAll { $0 == node.index }
    }

    // MARK: Links

    /// Returns whether the two find and accept each other. A node that is refused as removed ends.
    func shakeHands(_ one: SimNode, _ other: SimNode) -> Bool {
        guard firstMap != nil else { return true }
        var isFound = false
        for (node, peer) in [(one, other), (other, one)] {
            guard let map = node.member.map else {
                isFound = true
                continue
            }
            if map.removed.contains(peer.id) { end(peer) }
            guard peer.isUp, peer.version >= PeerFeature.growth.version else { return false }
            isFound = isFound || map.node(peer.id)?.registration.peerAddress == peer.address
        }
        // Whoever finds nobody where its map says asks the seeds, which takes longer.
        return isFound || random.chance(1, in: 8)
    }

    func linkCameUp(to peer: Int, _ node: SimNode) {
        guard let map = node.member.map, map.version > nodes[peer].member.map?.version ?? 0 else { return }
        node.send(.map(map), to: peer)
    }
}
