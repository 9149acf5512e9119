// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// One turn of a node: step everything that waits, flush, hand one batch to the log, then send.
extension Simulation {
    /// When the world began, in milliseconds since 1970.
    private static let epoch: UInt64 = 1_700_000_000_000

    func turn(_ node: SimNode, _ incarnation: UInt32) {
        guard node.incarnation == incarnation else { return }
        node.isTurnScheduled = false
        guard node.condition == .running else { return }
        let local = node.clock.local(now)
        let inputs = node.inbox
        let count = min(inputs.count, swarm.turnInputs)
        node.inbox.removeAll(keepingCapacity: true)
        if count < inputs.count { node.inbox.append(contentsOf: inputs[count...]) }
        for input in inputs[..<count] {
            dispatch(input, node, local)
            guard violations.isClean else { return }
        }
        settle(node, local)
        writeBatch(node)
        sendFrames(node)
        if !node.inbox.isEmpty { scheduleTurn(node) }
    }

    private func dispatch(_ input: NodeInput, _ node: SimNode, _ local: Instant) {
        switch input {
        case .tick:
            let date = UInt64(Int64(Self.epoch + now.nanoseconds / 1_000_000) + node.wallError)
            for host in node.hosted where local >= host.replica.nextTick(now: local) {
                step(.date(date), host, node, local)
                step(.tick, host, node, local)
            }
            tickMember(node, local)
            tickHealth(node, local)
            node.router?.tick(now: local, into: &node.routerEffects)
            tickCache(node, local)
            tickAccess(node, local)
        case .frame(let from, let messages):
            for message in messages { receive(message, from: from, node, local) }
        case .peerConnected(let peer, let version):
            node.member.links[peer] = version
            for host in node.hosted { step(.peerConnected(nodes[peer].id, version: version), host, node, local) }
            node.health.connected(nodes[peer].id, version: version)
            linkCameUp(to: peer, node)
        case .peerDisconnected(let peer):
            node.member.links[peer] = nil
            node.health.disconnected(nodes[peer].id)
            for host in node.hosted { step(.peerDisconnected(nodes[peer].id), host, node, local) }
            node.router?.peerDisconnected(nodes[peer].id, now: local, into: &node.routerEffects)
        case .batchSynced(let batch): batchSynced(batch, node, local)
        case .snapshotWritten(let shard, let snapshot):
            step(.snapshotTaken(snapshot.metadata), node, shard, local)
        case .snapshotRead(let shard, let read): answerSnapshotRead(read, node, shard, local)
        case .snapshotStored(let shard, let store): storeChunk(store, node, shard, local)
        case .snapshotInstalled(let shard, let from, let snapshot):
            probes.hit(.snapshotInstalled)
            step(.snapshotInstalled(from: from, snapshot.metadata, bytes: snapshot.bytes), node, shard, local)
        case .bodiesRead(let shard, let read): answerRead(read, node, shard, local)
        case .paused:
            for host in node.hosted { step(.paused, host, node, local) }
            leaseGivenUp(node, local)
        case .transferLeadership(let shard): step(.transferLeadership(to: nil), node, shard, local)
        case .clientRequest(let operation): submit(operation, node, local)
        case .clientCancel(let operation): cancelAbandoned(operation, node, local)
        case .cacheCall(let call): begin(call, node, local)
        case .deferred(let body): body()
        case .outgoing(let position): submitOutgoing(position, node, local)
        }
    }

    private func receive(_ message: PeerMessage, from sender: Int, _ node: SimNode, _ local: Instant) {
        let from = nodes[sender].id
        switch message {
        case .raft(let shard, let message):
            receive(message, from: ReplicaID(from), to: .zero, node, Int(shard.rawValue), local)
        case .member(let shard, let sender, let number, let message):
            receive(message, from: ReplicaID(from, sender), to: number, node, Int(shard.rawValue), local)
        case .map(let map): adopt(map, node, local)
        case .report(let report): step(.cluster(.report(from: from, report)), node, 0, local)
        case .note(let shard, let note): step(.note(from: from, note), node, Int(shard.rawValue), local)
        case .health(let report): node.health.heard(report, from: from)
        case .digest(let shard, let index, let hash):
            probes.hit(.digestCompared)
            step(.digest(from: from, index: index, hash: hash), node, Int(shard.rawValue), local)
        case .request(let request) where node.replicas[Int(request.shard.rawValue)] == nil:
            deliver(.reply(request.shard, request.id, .notLeader(hint: nil)), to: from, from: node, local)
        case .request(let request):
            step(.request(from: from, request), node, Int(request.shard.rawValue), local)
        case .reply(let shard, let id, let reply):
            node.router?.receive(reply, shard: shard, id: id, from: from, now: local, into: &node.routerEffects)
        case .ownerWaits(let shard, let term, let waits):
            // The detector could not otherwise find the leader of a shard of which its node has no replica.
            if node.replicas[Int(shard.rawValue)] == nil {
                node.router?.leaderChanged(shard, to: from, now: local, into: &node.routerEffects)
            }
            step(.ownerWaits(from: from, shard, term, waits), node, 0, local)
        case .waitsConfirmed(let shard, let query, let requests):
            step(.waitsConfirmed(shard, query: query, requests), node, 0, local)
        case .confirmWaits(let shard, let query, let requests):
            step(.confirmWaits(from: from, query: query, requests), node, Int(shard.rawValue), local)
        case .abortWait(let shard, let request, let cycle):
            step(.abortWait(request, cycle: cycle), node, Int(shard.rawValue), local)
        case .cacheRequest(let shard, let member, let epoch, let request):
            // A node speaks for itself alone.
            guard member.node == from else { return }
            step(.cache(.request(from: member, epoch, request)), node, Int(shard.rawValue), local)
        case .cacheNotice(let shard, let envelope): receive(envelope, shard, from: from, node, local)
        case .cacheView(let view): learn(view, node, local)
        case .watch, .events, .inspectLine, .lineInspected, .flushLines, .linesFlushed, .question, .answer, .scripts,
            .sealing, .pulse:
            break
        }
    }

    /// What is meant for a shard of which the node has no replica is dropped.
    func step(_ input: ReplicaInput, _ node: SimNode, _ shard: Int, _ local: Instant) {
        if let host = node.replicas[shard] { step(input, host, node, local) }
    }

    func step(_ input: ReplicaInput, _ host: SimReplica, _ node: SimNode, _ local: Instant) {
        host.isTouched = true
        host.replica.step(input, now: local, into: &host.effects)
        observe(node, host)
    }

    private func batchSynced(_ batch: UInt64, _ node: SimNode, _ local: Instant) {
        for held in node.log.finish(batch) { node.send(held.message, to: held.to) }
        node.member.deleting.removeAll { $0.batch <= batch }
        for (shard, mark) in node.log.inFlightMarks { step(.persisted(mark: mark), node, shard, local) }
    }

    /// Carries out effects until none are left: answers of this node's own replicas make its router send more.
    private func settle(_ node: SimNode, _ local: Instant) {
        for _ in 0..<64 {
            sendGatheredWrites(node, local)
            var isQuiet = true
            for host in node.hosted where host.isTouched {
                host.isTouched = false
                isQuiet = false
                host.replica.flush(now: local, into: &host.effects)
                observe(node, host)
                carryOut(node, host, local)
                if host.shard == 0 { followSystemShard(node, host, local) }
            }
            drainRouter(node, local)
            if isQuiet || !violations.isClean { return }
        }
    }

    func carryOut(_ node: SimNode, _ host: SimReplica, _ local: Instant) {
        // What is carried out may step this replica again, whose new effects must not mix with these.
        var effects = ReplicaEffects()
        swap(&effects, &node.spareEffects)
        swap(&effects, &host.effects)
        host.shadow.persistSeen = 0
        host.shadow.repliesSeen = 0
        carryOut(effects, node, host, local)
        carryOutReads(effects, node, host)
        effects.removeAll()
        swap(&effects, &node.spareEffects)
    }

    private func carryOut(_ effects: ReplicaEffects, _ node: SimNode, _ host: SimReplica, _ local: Instant) {
        let (shard, id) = (host.shard, ShardID(UInt16(host.shard)))
        if !effects.persist.isEmpty { node.log.append(effects.persist, mark: effects.persistMark, shard: shard) }
        for (to, note) in effects.notes { send(.note(id, note), to: to, from: node) }
        for envelope in effects.sendNow {
            send(PeerMessage(envelope, of: id, from: host.number), to: envelope.to, from: node)
        }
        let isDurable = node.log.isDurable(shard)
        for envelope in effects.sendAfterPersist {
            guard let to = positions[envelope.to] else { continue }
            let message = PeerMessage(envelope, of: id, from: host.number)
            if isDurable { node.send(message, to: to) } else { node.log.hold(message, to: to, shard: shard) }
        }
        for reply in effects.replies { deliver(.reply(id, reply.id, reply.reply), to: reply.to, from: node, local) }
        for (index, hash) in effects.digests {
            for member in host.replica.raft.membership.members where member.node != node.id {
                send(.digest(id, index: index, hash: hash), to: member.node, from: node)
            }
        }
        inform(effects.uninformed, node)
        if let change = effects.roleChange {
            node.router?.leaderChanged(id, to: change.leader, now: local, into: &node.routerEffects)
        }
        carryOutCache(effects, node, id, local)
        carryOutDetection(effects, node, shard, local)
        carryOutSnapshots(effects, node, shard)
    }

    private func carryOutDetection(_ effects: ReplicaEffects, _ node: SimNode, _ shard: Int, _ local: Instant) {
        let id = ShardID(UInt16(shard))
        if let report = effects.ownerWaits, let leader = node.router?.leader(of: .system) {
            deliver(.ownerWaits(id, report.term, report.waits), to: leader, from: node, local)
        }
        for (to, query, waits) in effects.waitsConfirmed {
            deliver(.waitsConfirmed(id, query: query, waits), to: to, from: node, local)
        }
        for message in effects.detector {
            switch message {
            case .confirm(let shard, let query, let requests):
                guard let leader = node.router?.leader(of: shard) else { continue }
                deliver(.confirmWaits(shard, query: query, requests), to: leader, from: node, local)
            case .abort(let shard, let request, let cycle):
                guard let leader = node.router?.leader(of: shard) else { continue }
                deliver(.abortWait(shard, request, cycle: cycle), to: leader, from: node, local)
            }
        }
    }

    /// To another node, or straight back in.
    func deliver(_ message: PeerMessage, to id: NodeID, from node: SimNode, _ local: Instant) {
        if id == node.id {
            receive(message, from: node.index, node, local)
        } else {
            send(message, to: id, from: node)
        }
    }

    /// The map may name a node that has not heard yet that it has joined.
    func send(_ message: PeerMessage, to id: NodeID, from node: SimNode) {
        if let peer = positions[id] { node.send(message, to: peer) }
    }

    private func route(_ request: RoutedRequest, to id: NodeID, from node: SimNode, _ local: Instant) {
        if id != node.id {
            let version = positions[id].flatMap { node.member.links[$0] }
            let isLeader = node.router?.leader(of: request.shard) == id
            if let reply = request.request.replyInPlaceOfPeer(version: version, isLeader: isLeader) {
                let shard = request.shard
                node.router?.receive(
                    reply,
                    shard: shard,
                    id: request.id,
                    from: id,
                    now: local,
                    into: &node.routerEffects
                )
                return
            }
            probes.hit(.requestForwarded)
        }
        deliver(.request(request), to: id, from: node, local)
    }

    private func drainRouter(_ node: SimNode, _ local: Instant) {
        while true {
            node.router?.flush(now: local, into: &node.routerEffects) { shard, publish in
                node.replicas[Int(shard.rawValue)]?.replica.surelyTakes(publish) ?? false
            }
            guard !node.routerEffects.send.isEmpty || !node.routerEffects.completed.isEmpty else { return }
            let effects = node.routerEffects
            node.routerEffects.removeAll()
            for (to, request) in effects.send { route(request, to: to, from: node, local) }
            for (caller, response) in effects.completed { complete(caller, response, node) }
        }
    }

    private func writeBatch(_ node: SimNode) {
        guard let batch = node.log.begin(), let number = node.log.inFlight else { return }
        node.disk.write(batch)
        node.syncBegan = now
        let delay = random.interval(from: swarm.syncMin, to: swarm.syncMax) + node.syncDelay
        queue.schedule(.diskDone(node: node.index, incarnation: node.incarnation, batch: number), at: now + delay)
    }
}
