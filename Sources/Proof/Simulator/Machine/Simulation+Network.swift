// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclinePorts
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineWire

/// Connections between nodes, and the frames on them.
extension Simulation {
    // MARK: Sending

    func send(_ messages: [PeerMessage], from node: SimNode, to peer: Int) {
        onSend?(messages)
        if areLogsWitnessed { inspect(messages, from: node, to: peer) }
        guard network.isUp(node.index, peer) else { return }
        let link = network.position(node.index, peer)
        if network.links[link].isBusy || node.bandwidth ?? nodes[peer].bandwidth != nil {
            for message in messages {
                network.links[link].backlog.append(.init(bytes: encode([message]), messages: 1), to: lane(of: message))
                network.links[link].share.queued(in: message.lane)
            }
            if !network.links[link].isBusy { carryBacklog(from: node.index, to: peer) }
            return
        }
        if swarm.codecEvery > 0, eventCount % swarm.codecEvery == 0 {
            probes.hit(.codecRoundTrip)
            violations.expect(
                decode(encode(messages)) == messages,
                .replies,
                "a frame decodes to other messages than were encoded"
            )
        }
        pass(messages, from: node.index, to: peer)
    }

    private func carryBacklog(from: Int, to: Int) {
        let link = network.position(from, to)
        guard let frame = network.links[link].backlog.popFirst() else { return network.links[link].isBusy = false }
        network.links[link].isBusy = true
        let messages = decode(frame.bytes)
        for message in messages {
            network.links[link].share.sent(bytes: frame.bytes.count, in: message.lane, &violations)
        }
        let rate = nodes[from].bandwidth ?? nodes[to].bandwidth ?? 1 << 30
        let generation = network.connections[network.pair(from, to)].generation
        after(Interval(nanoseconds: UInt64(frame.bytes.count * 1_000_000_000 / rate))) { [unowned self] in
            if stands(from, to, generation) { pass(messages, from: from, to: to) }
            carryBacklog(from: from, to: to)
        }
    }

    private func stands(_ one: Int, _ other: Int, _ generation: UInt32) -> Bool {
        network.isUp(one, other) && network.connections[network.pair(one, other)].generation == generation
    }

    private func pass(_ frame: [PeerMessage], from: Int, to: Int) {
        let pair = network.pair(from, to)
        let generation = network.connections[pair].generation
        switch network.pass(frame, from: from, to: to, now: now + max(nodes[from].linkDelay, nodes[to].linkDelay)) {
        case .none: break
        case .arrives(let time):
            queue.schedule(.deliver(from: from, to: to, generation: generation, frame: frame), at: time)
        case .twice(let first, let second):
            queue.schedule(.deliver(from: from, to: to, generation: generation, frame: frame), at: first)
            queue.schedule(.deliver(from: from, to: to, generation: generation, frame: frame), at: second)
        }
    }

    private func encode(_ messages: [PeerMessage]) -> [UInt8] {
        var writer = ByteWriter()
        do { try PeerFrame.encode(messages, into: &writer) } catch {
            violations.report(.replies, "a frame cannot be encoded: \(error)")
        }
        return writer.bytes
    }

    private func decode(_ bytes: [UInt8]) -> [PeerMessage] {
        var decoded: [PeerMessage] = []
        var offset = 0
        do {
            while let header = try PeerFrame.header(bytes, at: offset) {
                let start = offset + FrameHeader.byteCount
                offset = start + header.bodyBytes
                decoded += try PeerFrame.decode(header, body: Array(bytes[start..<offset]))
            }
        } catch {
            violations.report(.replies, "a frame cannot be decoded: \(error)")
        }
        return decoded
    }

    /// Looks at what leaves a node: promises must be on its disk.
    private func inspect(_ frame: [PeerMessage], from node: SimNode, to peer: Int) {
        trace.note(4, UInt64(node.index) << 8 | UInt64(peer), UInt64(frame.count))
        for message in frame {
            if case .cacheRequest(_, _, _, let request) = message, case .write(_, let write) = request,
                !write.earlier.isEmpty
            {
                probes.hit(.cacheTogether)
            }
            if nodes[peer].version == PeerVersion.previous, network.isUp(node.index, peer),
                !PreviousRelease.reads(message)
            {
                violations.report(.oldFormats, "node \(node.index) sends the old program on node \(peer) \(message)")
            }
            switch message {
            case .raft(let shard, let raft): inspect(raft, Int(shard.rawValue), from: (node, .zero), to: (peer, .zero))
            case .member(let shard, let from, let to, let raft):
                inspect(raft, Int(shard.rawValue), from: (node, from), to: (peer, to))
            case .digest: probes.hit(.digestCompared)
            case .request: probes.hit(.requestForwarded)
            case .cacheRequest, .cacheNotice: note(node.index, "sends to \(peer): \(message)")
            default: break
            }
        }
    }

    private func inspect(
        _ message: RaftMessage,
        _ shard: Int,
        from: (node: SimNode, number: ReplicaNumber),
        to: (peer: Int, number: ReplicaNumber)
    ) {
        let node = from.node
        switch message {
        case .heartbeat, .heartbeatReply: return
        default: note(node.index, "sends to \(to.peer), shard \(shard): \(Self.summary(message))")
        }
        // The batch that held this message's promise may have deleted the replica too.
        guard node.replicas[shard]?.number == from.number else { return }
        switch message {
        case .voteReply(let reply) where reply.granted:
            checkers.durableVote.sends(
                grant: reply.term,
                to: ReplicaID(nodes[to.peer].id, to.number).ballot,
                voter: ReplicaID(node.id, from.number),
                node: node.index,
                shard: shard,
                durable: node.disk.durable[shard].hardState,
                generation: node.diskGeneration,
                &violations
            )
        case .appendReply(let reply):
            if reply.accepted, node.confirmed[shard].map({ ($0.term, $0.index) < (reply.term, reply.index) }) ?? true {
                node.confirmed[shard] = (reply.index, reply.term)
            }
            Durability.acknowledges(
                reply,
                durable: node.disk.durable[shard],
                node: node.index,
                shard: shard,
                &violations
            )
        default: break
        }
    }

    // MARK: Receiving

    func deliver(_ frame: [PeerMessage], from: Int, to: Int, _ generation: UInt32) {
        guard stands(from, to, generation) else { return }
        network.heard(from: from, to: to, at: now)
        trace.note(5, UInt64(from) << 8 | UInt64(to), now.nanoseconds)
        let sender = nodes[from].id
        let prompt =
            transactions == nil
            ? frame
            : frame.filter { message in
                guard let delay = delay(of: message, at: to) else { return true }
                after(delay) { [unowned self] in
                    if stands(from, to, generation) {
                        tell(nodes[to], about: from) { $0.peerMessages([message], from: sender) }
                    }
                }
                return false
            }
        tell(nodes[to], about: from) { $0.peerMessages(prompt, from: sender) }
    }

    private func tell(_ node: SimNode, about peer: Int, _ news: @escaping (PeerRelay) -> Void) {
        guard let process = node.process, let relay = process.engine?.relay else { return }
        process.loops[0].thread.post(source: peer) { news(relay) }
    }

    // MARK: Connections

    /// Somebody dials: at once after a start, later again and again until it works.
    func requestConnection(_ one: Int, _ other: Int) {
        let pair = network.pair(one, other)
        guard !network.connections[pair].isUp, !network.connections[pair].isPending else { return }
        network.connections[pair].isPending = true
        let wait = random.interval(from: .milliseconds(1), to: .milliseconds(100))
        queue.schedule(.connect(pair: pair), at: now + wait)
    }

    func connect(_ pair: Int) {
        let (low, high) = network.ends(ofPair: pair)
        network.connections[pair].isPending = false
        // A stopped process does not answer the handshake; its kernel would only hold it back.
        guard nodes[low].condition == .running, nodes[high].condition == .running,
            !network.isCut(from: low, to: high), !network.isCut(from: high, to: low),
            shakeHands(nodes[low], nodes[high])
        else {
            if nodes[low].isUp && nodes[high].isUp {
                network.connections[pair].isPending = true
                queue.schedule(.connect(pair: pair), at: now + .milliseconds(150))
            }
            return
        }
        network.connections[pair].isUp = true
        network.connections[pair].generation += 1
        network.heard(from: low, to: high, at: now)
        network.heard(from: high, to: low, at: now)
        trace.note(6, UInt64(pair), now.nanoseconds)
        for (node, peer) in [(nodes[low], nodes[high]), (nodes[high], nodes[low])] {
            guard let hello = peer.process?.links?.hello else { continue }
            var info = PeerInfo(hello)
            info.version = min(node.version, peer.version)
            tell(node, about: peer.index) { $0.peerConnected(hello.node, info: info) }
        }
    }

    /// Each node has to dial the other. A hello tells the address of a node that has moved.
    private func shakeHands(_ one: SimNode, _ other: SimNode) -> Bool {
        let isTaken = dial(other, from: one)
        return dial(one, from: other) && (isTaken || dial(other, from: one)) && one.isUp && other.isUp
    }

    private func dial(_ callee: SimNode, from caller: SimNode) -> Bool {
        guard let own = caller.process?.links, let other = callee.process?.links,
            let thread = callee.process?.loops[0].thread, now >= thread.busyUntil
        else { return false }
        guard own.knowsAddress(of: callee) else {
            // Whoever finds nobody where its map says asks the seeds, which takes longer.
            if random.chance(1, in: 8), let map = callee.map {
                caller.process?.engine?.context.loops[0].post(
                    .perform { [hello = other.hello] in
                        $0.upkeep?.membership.found(
                            hello.node,
                            incarnation: hello.incarnation,
                            address: hello.peerAddress,
                            map: map
                        )
                    }
                )
            }
            return false
        }
        var refusal: HandshakeRefusal?
        thread.enter { refusal = other.receive(own.hello) }
        guard let refusal else { return true }
        note(caller.index, "is refused by node \(callee.index): \(refusal)")
        if case .staleData = refusal { caller.process?.refusal = refusal }
        tell(caller, about: callee.index) { [id = callee.id] in $0.wasRefused(by: id, refusal) }
        return false
    }

    func cutLink(from: Int, to: Int, holding: Bool) {
        network.cut(from: from, to: to, holding: holding)
        scheduleIdleCheck(network.pair(from, to))
    }

    /// Pings are not simulated one by one, so only a link that is cut or leads to a stopped process falls silent.
    func scheduleIdleCheck(_ pair: Int, silent: Interval = .zero) {
        let connection = network.connections[pair]
        let due = now + (connection.idleLimit - silent)
        queue.schedule(.connectionIdle(pair: pair, generation: connection.generation), at: due)
    }

    func checkIdle(_ pair: Int, _ generation: UInt32) {
        let (low, high) = network.ends(ofPair: pair)
        let hasStopped = nodes[low].condition == .paused || nodes[high].condition == .paused
        guard stands(low, high, generation),
            hasStopped || network.isCut(from: low, to: high) || network.isCut(from: high, to: low)
        else { return }
        let silence = now.since(min(network.lastHeard(from: low, to: high), network.lastHeard(from: high, to: low)))
        if silence >= network.connections[pair].idleLimit {
            breakConnection(low, high)
        } else {
            scheduleIdleCheck(pair, silent: silence)
        }
    }

    /// Both ends learn of it; what is on the way is lost.
    func breakConnection(_ one: Int, _ other: Int) {
        let pair = network.pair(one, other)
        guard network.connections[pair].isUp else { return }
        network.connections[pair].isUp = false
        network.dropHeld(pair: pair)
        trace.note(7, UInt64(pair), now.nanoseconds)
        for (node, peer) in [(one, other), (other, one)] {
            tell(nodes[node], about: peer) { [id = nodes[peer].id] in $0.peerDisconnected(id) }
        }
        if nodes[one].isUp && nodes[other].isUp { requestConnection(one, other) }
    }

    /// Ends one cut of a direction.
    func heal(from: Int, to: Int) {
        let frames = network.heal(from: from, to: to)
        guard !frames.isEmpty else { return }
        probes.hit(.stalledFramesDelivered)
        let generation = network.connections[network.pair(from, to)].generation
        for frame in frames {
            queue.schedule(.deliver(from: from, to: to, generation: generation, frame: frame), at: now)
        }
    }

    private func lane(of message: PeerMessage) -> OutboundQueue.Lane {
        #if PLANTED_BUGS
            if options.planted == "requests-behind-catch-up", message.lane == .requests { return .replication }
        #endif
        return message.lane
    }
}
