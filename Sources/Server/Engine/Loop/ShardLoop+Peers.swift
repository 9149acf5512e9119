// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineLockCore
package import SynclinePrimitives
import SynclineRaftCore
package import SynclineReplica
import SynclineStorage

/// Handles what arrives from other nodes, on the loop that owns the links.
extension ShardLoop {
    package func peerMessages(_ messages: [PeerMessage], from node: NodeID) {
        var elsewhere: [[PeerMessage]] = []
        arrival = leaseTime()
        defer { arrival = nil }
        for message in messages {
            guard let owner = context.loop(for: message) else { continue }
            if owner === self {
                receive(message, from: node)
            } else {
                if elsewhere.isEmpty { elsewhere = Array(repeating: [], count: context.loops.count) }
                elsewhere[owner.index].append(message)
            }
        }
        for (place, messages) in elsewhere.enumerated() where !messages.isEmpty {
            context.loops[place].post(.peer(messages, from: node))
        }
    }

    private func receive(_ message: PeerMessage, from node: NodeID) {
        switch message {
        case .raft(let shard, let message): receive(message, of: shard, from: ReplicaID(node), to: .zero)
        case .member(let shard, let from, let to, let message):
            receive(message, of: shard, from: ReplicaID(node, from), to: to)
        case .map(let map): upkeep?.membership.offer(map)
        case .report(let report): step(.system, .cluster(.report(from: node, report)))
        case .digest(let shard, let index, let hash): step(shard, .digest(from: node, index: index, hash: hash))
        case .note(let shard, let note): step(shard, .note(from: node, note))
        case .health(let report): upkeep?.health.heard(report, from: node)
        case .pulse(let pulse): upkeep?.receive(pulse, from: node)
        case .store(let report):
            context.cache.census.withLock { [now = clock.now()] in $0.note(report, isOfLeader: true, now: now) }
        case .sealing(let claims): context.noteSeals(claims, of: node)
        case .request(let request): accept(request, from: node)
        case .reply(let shard, let id, let reply):
            router.receive(
                reply,
                shard: shard,
                id: id,
                from: node,
                now: arrival ?? clock.now(),
                into: &routerEffects
            )
            scheduleTurn()
        case .ownerWaits(let shard, let term, let waits):
            guard Int(shard.rawValue) < hosted.count else { return }
            if router.leader(of: shard) != node { noteLeader(node, of: shard) }
            step(.system, .ownerWaits(from: node, shard, term, waits))
        case .confirmWaits(let shard, let query, let requests):
            step(shard, .confirmWaits(from: node, query: query, requests))
        case .waitsConfirmed(let shard, let query, let requests):
            step(.system, .waitsConfirmed(shard, query: query, requests))
        case .abortWait(let shard, let request, let cycle): step(shard, .abortWait(request, cycle: cycle))
        case .cacheRequest(let shard, let member, let epoch, let request):
            // A node speaks for itself alone.
            if member.node == node { step(shard, .cache(.request(from: member, epoch, request))) }
        case .cacheNotice(let shard, let envelope):
            if case .synchronise = envelope.notice { noteLeader(node, of: shard) }
            cache.receive(envelope, shard, from: node)
        case .cacheView(let view): cache.lease.learn(view)
        case .inspectLine(let ticket, let key):
            enqueue(.lineInspected(ticket: ticket, cache.administration.look(key)), to: node)
            scheduleTurn()
        case .lineInspected(let ticket, let inspection): cache.administration.note(inspection, ticket, from: node)
        case .flushLines(let ticket, let milliseconds): flushLines(ticket, milliseconds, for: node)
        case .linesFlushed(let ticket, let report): cache.administration.note(report, ticket, from: node)
        case .question(let ticket, let payload): upkeep?.answerQuestion(payload, ticket: ticket, from: node)
        case .answer(let ticket, let payload): upkeep?.questions.finish(ticket, with: payload)
        case .scripts(let message): context.onScripts(message, node)
        case .channels(let message): context.onChannels(message, node)
        case .watch(let shard, let isOn): subscribe(node, to: shard, isOn)
        case .events(let shard, let events):
            for loop in context.loops {
                if loop === self {
                    tellWatchers(events, of: shard, from: node)
                } else {
                    loop.post(.events(shard, events, from: node))
                }
            }
        }
    }

    private func flushLines(_ ticket: UInt64, _ milliseconds: UInt64, for node: NodeID) {
        let answer = { (report: CacheFlushReport) in
            self.enqueue(.linesFlushed(ticket: ticket, report), to: node)
            self.scheduleTurn()
        }
        let limit = min(.milliseconds(milliseconds), router.configuration.requestTimeout)
        cache.administration.flushOwn(within: limit, answer)
    }

    func accept(_ request: RoutedRequest, from node: NodeID) {
        guard Int(request.shard.rawValue) < hosted.count, hosted[Int(request.shard.rawValue)] != nil else {
            // The shard has moved away or is not here yet, and the asker must not wait for an answer that never comes.
            let hint = router.leader(of: request.shard)
            let envelope = ReplyEnvelope(to: node, id: request.id, reply: .notLeader(hint: hint == node ? nil : hint))
            deliver(envelope, request.shard, clock.now())
            return scheduleTurn()
        }
        step(request.shard, .request(from: node, request))
    }

    // MARK: Deadlock detection across shards

    func carryDetection(_ effects: ReplicaEffects, _ shard: ShardID) {
        if let (term, waits) = effects.ownerWaits {
            send(.ownerWaits(shard, term, waits), to: router.leader(of: .system))
        }
        for message in effects.detector {
            switch message {
            case .confirm(let target, let query, let requests):
                send(.confirmWaits(target, query: query, requests), to: router.leader(of: target))
            case .abort(let target, let request, let cycle):
                send(.abortWait(target, request, cycle: cycle), to: router.leader(of: target))
            }
        }
        for (node, query, waits) in effects.waitsConfirmed {
            if let (term, report) = effects.ownerWaits, node != router.leader(of: .system) {
                send(.ownerWaits(shard, term, report), to: node)
            }
            send(.waitsConfirmed(shard, query: query, waits), to: node)
        }
    }

    /// The message is lost if the leader is unknown or moves. The detector's inputs are repeated while waits last.
    private func send(_ message: PeerMessage, to node: NodeID?) {
        guard let node else { return }
        guard node == context.node else { return enqueue(message, to: node) }
        // It goes through the mailbox even on this loop, because the step that asked for it is still being carried out.
        context.loop(for: message)?.post(.peer([message], from: node))
    }

    // MARK: Watching from nodes without a replica

    static let subscriptionLifetime = Interval.milliseconds(15_000)

    private func subscribe(_ node: NodeID, to shard: ShardID, _ isOn: Bool) {
        guard Int(shard.rawValue) < hosted.count, let replica = hosted[Int(shard.rawValue)] else { return }
        replica.subscribers[node] = isOn ? clock.now() + Self.subscriptionLifetime : nil
    }

    func publish(_ events: [LockEvent], of hosted: HostedReplica, _ now: Instant) {
        let shard = hosted.shard
        context.metrics.count(events, isLeader: hosted.effects.isLeading)
        audit.note(events, isLeader: hosted.effects.isLeading)
        for loop in context.loops {
            if loop === self {
                tellWatchers(events, of: shard, from: context.node)
            } else if context.hasWatchers {
                loop.post(.events(shard, events, from: context.node))
            }
        }
        for (node, end) in hosted.subscribers {
            if end > now { enqueue(.events(shard, events), to: node) } else { hosted.subscribers[node] = nil }
        }
    }
}
