// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineWire

/// Three nodes in one process: everything that a replicated operation costs but sockets, disks and the front end. What
/// `ShardLoop` does in a turn is done here in the same order, with a disk that is always quick.
final class StageCluster {
    let shard = ShardID(1)
    let hosts: [StageHost]
    private(set) var now = Instant(nanoseconds: 1_000_000_000)
    private var leader = 0

    init() throws {
        let voters = [NodeID(11), NodeID(22), NodeID(33)]
        hosts = try (0..<3).map { try StageHost($0, voters, ShardID(1)) }
        for host in hosts {
            for other in hosts where other !== host {
                let input = ReplicaInput.peerConnected(other.id, version: HandshakePolicy.maxVersion)
                host.replica.step(input, now: now, into: &host.gathered)
            }
        }
        while !hosts.contains(where: { $0.replica.isReadyLeader }) { pass(milliseconds: 10) }
        leader = hosts.firstIndex { $0.replica.isReadyLeader } ?? 0
        let view = CacheView(version: 1, members: hosts.map { CacheMember(node: $0.id, incarnation: 1) })
        for host in hosts {
            let own = CacheMember(node: host.id, incarnation: 1)
            host.requestor.membership(view, own: own, leaseEnd: .distantFuture, now: now, into: &host.cacheEffects)
            let input = CacheInput.membership(view, own: own, leaseEnd: .distantFuture)
            host.replica.step(.cache(input), now: now, into: &host.gathered)
        }
        while hosts[leader].replica.leadership.home.phase != .active { pass(milliseconds: 10) }
        for host in hosts {
            host.router.leaderChanged(shard, to: hosts[leader].id, now: now, into: &host.routerEffects)
        }
    }

    /// The node that the clients are connected to: not the leader.
    var entry: StageHost { hosts[(leader + 1) % 3] }

    /// Time passes on all nodes, and everything that follows is carried out.
    func pass(milliseconds: UInt64) {
        now = now + .milliseconds(milliseconds)
        Stage.tick.run {
            for host in hosts {
                host.replica.step(.date(now.milliseconds), now: now, into: &host.gathered)
                host.replica.step(.tick, now: now, into: &host.gathered)
                host.requestor.tick(now: now, into: &host.cacheEffects)
                host.router.tick(now: now, into: &host.routerEffects)
            }
        }
        settle()
    }

    /// Turns of all nodes until nobody has anything left to say.
    func settle() {
        var isBusy = true
        while isBusy {
            isBusy = false
            for host in hosts where turn(host) { isBusy = true }
            for from in hosts {
                for to in hosts where !from.outgoing[to.index].isEmpty {
                    isBusy = true
                    carry(from, to)
                }
            }
        }
    }

    /// True when something is left for another turn.
    private func turn(_ host: StageHost) -> Bool {
        carryRequestor(host)
        carryRouter(host)
        Stage.flush.run { host.replica.flush(now: now, into: &host.gathered) }
        swap(&host.gathered, &host.effects)
        defer { host.effects.removeAll() }
        for envelope in host.effects.sendNow { enqueue(.raft(shard, envelope.message), host, envelope.to) }
        if !host.effects.persist.isEmpty { Stage.record.run { host.write(host.effects.persist, shard) } }
        for envelope in host.effects.sendAfterPersist { enqueue(.raft(shard, envelope.message), host, envelope.to) }
        for (index, hash) in host.effects.digests {
            for other in hosts where other !== host {
                enqueue(.digest(shard, index: index, hash: hash), host, other.id)
            }
        }
        let hasAnswers = !host.effects.cacheNotices.isEmpty || !host.effects.replies.isEmpty
        if hasAnswers { Stage.commit.run { answer(host) } }
        guard let mark = host.effects.persistMark else { return hasAnswers }
        (host.index == leader ? Stage.commit : .follow).run {
            host.replica.step(.persisted(mark: mark), now: now, into: &host.gathered)
        }
        return true
    }

    private func answer(_ host: StageHost) {
        for envelope in host.effects.cacheNotices {
            if envelope.to.node == host.id {
                receive(envelope, host, from: host.id)
            } else {
                enqueue(.cacheNotice(shard, envelope), host, envelope.to.node)
            }
        }
        for reply in host.effects.replies {
            if reply.to == host.id {
                receive(reply.reply, reply.id, host, from: host.id)
            } else {
                enqueue(.reply(shard, reply.id, reply.reply), host, reply.to)
            }
        }
    }

    private func enqueue(_ message: PeerMessage, _ host: StageHost, _ to: NodeID) {
        for other in hosts where other.id == to { host.outgoing[other.index].append(message) }
    }

    private func carryRequestor(_ host: StageHost) {
        if !host.cacheEffects.send.isEmpty, let from = host.requestor.member, let home = host.requestor.home {
            let epoch = host.requestor.epoch
            Stage.begin.run { host.cacheEffects.adapt(toPeerVersion: HandshakePolicy.maxVersion) }
            for request in host.cacheEffects.send {
                if home == host.id {
                    host.replica.step(.cache(.request(from: from, epoch, request)), now: now, into: &host.gathered)
                } else {
                    enqueue(.cacheRequest(shard, from: from, epoch, request), host, home)
                }
            }
        }
        host.answered += host.cacheEffects.completed.count
        host.cacheEffects.removeAll()
    }

    private func carryRouter(_ host: StageHost) {
        host.router.flush(now: now, into: &host.routerEffects) { host.replica.surelyTakes($1) }
        for (to, request) in host.routerEffects.send {
            if to == host.id {
                host.replica.step(.request(from: host.id, request), now: now, into: &host.gathered)
            } else {
                enqueue(.request(request), host, to)
            }
        }
        host.answered += host.routerEffects.completed.count
        host.routerEffects.removeAll()
    }

    // MARK: The network

    private func carry(_ from: StageHost, _ to: StageHost) {
        let messages = from.outgoing[to.index]
        from.outgoing[to.index] = []
        var writer = ByteWriter(capacity: 256)
        var received: [PeerMessage] = []
        do {
            var failure: WireError?
            Stage.encode.run {
                do throws(WireError) { try PeerFrame.encode(messages, into: &writer) } catch { failure = error }
            }
            var offset = 0
            while failure == nil, let header = try PeerFrame.header(writer.bytes, at: offset) {
                let start = offset + FrameHeader.byteCount
                offset = start + header.bodyBytes
                let body = Array(writer.bytes[start..<offset])
                Stage.decode.run {
                    do throws(WireError) {
                        received += try PeerFrame.decode(header, body: body)
                    } catch {
                        failure = error
                    }
                }
            }
            if let failure { throw failure }
        } catch {
            invariantFailure("a frame was not read as it was written: \(error)")
        }
        // What comes one after the other for the same stage runs in one.
        for group in received.split(whereStageChanges: stage(of:)) {
            let body = { for message in group { self.take(message, to, from.id) } }
            if let stage = stage(of: group[group.startIndex]) { stage.run(body) } else { body() }
        }
    }

    private func stage(of message: PeerMessage) -> Stage? {
        switch message {
        case .raft(_, .append): .follow
        case .raft(_, .appendReply): .commit
        case .request, .cacheRequest: .propose
        case .reply, .cacheNotice: .finish
        default: nil
        }
    }

    private func take(_ message: PeerMessage, _ host: StageHost, _ from: NodeID) {
        switch message {
        case .raft(_, let message): host.replica.step(.message(from: from, message), now: now, into: &host.gathered)
        case .digest(_, let index, let hash):
            host.replica.step(.digest(from: from, index: index, hash: hash), now: now, into: &host.gathered)
        case .request(let request): host.replica.step(.request(from: from, request), now: now, into: &host.gathered)
        case .reply(_, let id, let reply): receive(reply, id, host, from: from)
        case .cacheRequest(_, let member, let epoch, let request):
            host.replica.step(.cache(.request(from: member, epoch, request)), now: now, into: &host.gathered)
        case .cacheNotice(_, let envelope): receive(envelope, host, from: from)
        default: break
        }
    }

    private func receive(_ reply: RoutedReply, _ id: RequestID, _ host: StageHost, from: NodeID) {
        host.router.receive(reply, shard: shard, id: id, from: from, now: now, into: &host.routerEffects)
    }

    private func receive(_ envelope: CacheNoticeEnvelope, _ host: StageHost, from: NodeID) {
        host.requestor.receive(
            envelope.notice,
            from: from,
            epoch: envelope.epoch,
            to: envelope.to,
            now: now,
            into: &host.cacheEffects
        )
    }
}

extension [PeerMessage] {
    fileprivate func split(whereStageChanges stage: (PeerMessage) -> Stage?) -> [ArraySlice<PeerMessage>] {
        var groups: [ArraySlice<PeerMessage>] = []
        var start = startIndex
        for end in indices where end + 1 == endIndex || stage(self[end + 1]) != stage(self[start]) {
            groups.append(self[start...end])
            start = end + 1
        }
        return groups
    }
}
