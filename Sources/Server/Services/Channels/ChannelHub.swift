// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineScriptCore
package import SynclineTelemetry

/// A node's part in publish and subscribe. Only it knows its subscribers, so each message goes to every node. Any
/// thread may use it.
package final class ChannelHub: Sendable {
    private struct Peer {
        /// The bytes that it has not confirmed.
        var backlog = 0
        /// Whether it has missed a deadline and not caught up, so that nobody waits for it.
        var isLate = false
        /// Its process, and the number of the last message of that.
        var heard: (origin: UInt64, number: UInt64)?
    }

    private struct Poll {
        var open: [NodeID]
        var sum: ChannelReport
        let ended: EventLoopPromise<ChannelReport>
    }

    private struct State {
        var table = SubscriberTable()
        var peers: [NodeID: Peer] = [:]
        var polls: [UInt64: Poll] = [:]
        var lastTicket: UInt64 = 0
        var published: UInt64 = 0
    }

    static let patience = TimeAmount.milliseconds(250)

    package let metrics: CollectionMetrics
    private let peers: (any RelayPeers)?
    private let origin = UInt64.random(in: 0 ... .max)
    private let state = Mutex(State())

    package init(peers: (any RelayPeers)? = nil, metrics: CollectionMetrics = CollectionMetrics()) {
        self.peers = peers
        self.metrics = metrics
    }

    // MARK: Subscribers

    /// Returns false if the node has no room for another pattern.
    package func add(_ subscriber: Subscriber, to topic: Topic) -> Bool {
        state.withLock { $0.table.add(subscriber, to: topic) }
    }

    package func remove(_ subscriber: Subscriber, from topic: Topic) {
        state.withLock { $0.table.remove(subscriber, from: topic) }
    }

    /// Returns how many receivers a message has at this node.
    package func receivers(of channel: [UInt8]) -> Int {
        state.withLock { $0.table.visitReceivers(of: channel) { _, _ in } }
    }

    private func deliver(_ message: ChannelMessage, to table: SubscriberTable) -> ChannelReport {
        let count = table.visitReceivers(of: message.channel) { $0.post((message, $1)) }
        metrics.delivered.increment(by: count)
        return ChannelReport(counts: [count])
    }

    // MARK: Asking all nodes

    /// Sends the messages of the transactions that have this result.
    package func publishMessages(of result: CacheResult) {
        switch result {
        case .convoyed(let results): results.forEach(publishMessages)
        case .transacted(let done):
            for message in done.messages { state.withLock { _ = send(message, in: &$0) } }
        default: break
        }
    }

    func publish(_ message: ChannelMessage, on loop: any EventLoop, completion: @escaping (CacheResult) -> Void) {
        let nodes = peers?.reachable ?? []
        let isCrowded = state.withLock { state in
            nodes.compactMap { state.peers[$0] }.contains { !$0.isLate && $0.backlog > ChannelLimits.backlogBytes / 2 }
        }
        guard !isCrowded else { return completion(.failed(.busy("too many messages are on their way to other nodes"))) }
        poll(on: loop) {
            send(message, in: &$0)
        } completion: {
            completion(.count(UInt64(clamping: $0.counts[0])))
        }
    }

    func ask(
        _ question: ChannelQuestion,
        for login: Login,
        on loop: any EventLoop,
        completion: @escaping (CacheResult) -> Void
    ) {
        poll(on: loop) { state in
            (state.table.answer(question), tellAll(in: &state) { .question(ticket: $0, question) })
        } completion: { report in
            guard let names = report.names.map(Set.init) else {
                let text =
                    "PUBSUB lists \(ChannelLimits.listedNames) names of a node, so use a short and narrow pattern"
                return completion(.failed(Problem(.limit, text)))
            }
            switch question {
            case .patterns: completion(.count(UInt64(names.count)))
            case .channels:
                completion(
                    .scripted(.array(names.filter { login.may(Permission(.read, .channel, $0)) }.map { .bulk($0) }))
                )
            case .subscribers(let channels):
                completion(
                    .scripted(.array(zip(channels, report.counts).flatMap { [.bulk($0), .integer(Int64($1))] }))
                )
            }
        }
    }

    private func send(_ message: ChannelMessage, in state: inout State) -> (ChannelReport, [NodeID]) {
        metrics.published.increment()
        state.published += 1
        let number = state.published
        return (
            deliver(message, to: state.table), tellAll(in: &state) { .message(ticket: $0, number: number, message) }
        )
    }

    /// Returns the nodes that are worth waiting for. Notes leave under the lock, so that they keep their order.
    private func tellAll(in state: inout State, _ note: (_ ticket: UInt64) -> ChannelNote) -> [NodeID] {
        state.lastTicket += 1
        let bytes = note(state.lastTicket).encoded
        var awaited: [NodeID] = []
        for node in peers?.reachable ?? [] {
            var peer = state.peers[node] ?? Peer()
            if peer.backlog > ChannelLimits.backlogBytes {
                peer.isLate = true
            } else {
                peer.backlog += bytes.count
                peers?.send(bytes, to: node)
            }
            if !peer.isLate { awaited.append(node) }
            state.peers[node] = peer
        }
        return awaited
    }

    private func poll(
        on loop: any EventLoop,
        _ begin: (inout State) -> (ChannelReport, [NodeID]),
        completion: @escaping (ChannelReport) -> Void
    ) {
        let ended = loop.makePromise(of: ChannelReport.self)
        let (ticket, isAlone) = state.withLock { state in
            let (own, awaited) = begin(&state)
            state.polls[state.lastTicket] = Poll(open: awaited, sum: own, ended: ended)
            return (state.lastTicket, awaited.isEmpty)
        }
        let timer = isAlone ? nil : loop.scheduleTask(in: Self.patience) { self.end(ticket) }
        ended.futureResult.assumeIsolated().whenSuccess {
            timer?.cancel()
            completion($0)
        }
        if isAlone { end(ticket) }
    }

    private func end(_ ticket: UInt64) {
        let poll = state.withLock { state in
            let poll = state.polls.removeValue(forKey: ticket)
            for node in poll?.open ?? [] { state.peers[node]?.isLate = true }
            return poll
        }
        if let poll { poll.ended.succeed(poll.sum) }
    }

    // MARK: Other nodes

    /// Takes what another node's hub has sent, or nil for a new link to it. A note of a later version is ignored.
    package func receive(_ bytes: [UInt8]?, from node: NodeID) {
        guard let bytes else { return state.withLock { greet(node, in: &$0) } }
        var reader = ByteReader(bytes)
        func answer(_ ticket: UInt64, with report: ChannelReport) {
            peers?.send(ChannelNote.report(ticket: ticket, bytes: bytes.count, report).encoded, to: node)
        }
        switch try? ChannelNote(decoding: &reader) {
        case .greeting(let origin, let published):
            state.withLock { state in
                if let heard = state.peers[node]?.heard, published != (heard.origin == origin ? heard.number : 0) {
                    noteGap(in: state)
                }
                state.peers[node, default: Peer()].heard = (origin, published)
            }
        case .message(let ticket, let number, let message):
            state.withLock { state in
                if let heard = state.peers[node]?.heard, number != heard.number &+ 1 { noteGap(in: state) }
                state.peers[node]?.heard?.number = number
                answer(ticket, with: deliver(message, to: state.table))
            }
        case .question(let ticket, let question): answer(ticket, with: state.withLock { $0.table.answer(question) })
        case .report(let ticket, let confirmed, let report):
            let isComplete = state.withLock { state in
                let left = max(0, (state.peers[node]?.backlog ?? 0) - confirmed)
                state.peers[node]?.backlog = left
                // It may have been passed over, which it would otherwise learn only from the next message.
                if left == 0, state.peers[node]?.isLate == true { greet(node, in: &state) }
                state.polls[ticket]?.sum.add(report)
                state.polls[ticket]?.open.removeAll { $0 == node }
                return state.polls[ticket]?.open.isEmpty == true
            }
            if isComplete { end(ticket) }
        case nil: break
        }
    }

    private func greet(_ node: NodeID, in state: inout State) {
        state.peers[node] = Peer(heard: state.peers[node]?.heard)
        peers?.send(ChannelNote.greeting(origin: origin, published: state.published).encoded, to: node)
    }

    /// A closed connection is the only sign of loss that Redis clients know.
    private func noteGap(in state: State) {
        metrics.gaps.increment()
        state.table.tellOfLoss()
    }
}
