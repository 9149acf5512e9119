// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineCacheCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineScriptCore
package import SynclineTelemetry

/// A node's part in publish and subscribe. Only it knows its subscribers, so each message goes to every node. Any
/// thread may use it.
package final class ChannelHub: Sendable {
    private struct Peer {
        enum Flow: Equatable {
            case open
            /// Messages wait until it has confirmed all. The ticket tells one such wait from the next.
            case draining(since: UInt64)
            /// It has taken too long for that, and misses what its backlog has no room for.
            case passedOver
        }

        /// The bytes that it has not confirmed, and the last note among them.
        var backlog = 0
        var lastTicket: UInt64 = 0
        var flow = Flow.open
        /// Whether it has missed a deadline and not caught up, so that nobody waits for it.
        var isLate = false
        /// Its process, and the number of the last message of that.
        var heard: (origin: UInt64, number: UInt64)?
    }

    /// A promise would have to be completed, even by a process that ends while its messages wait.
    private typealias Completion = NIOLoopBound<(ChannelReport) -> Void>

    private struct Poll {
        var open: [NodeID]
        var sum: ChannelReport
        let ended: Completion
        var timer: Scheduled<Void>?
        /// The tickets of the publication's earlier messages.
        var earlier: [UInt64] = []
        /// The note of a question whose answer has to be complete.
        var question: [UInt8]?

        mutating func add(_ report: ChannelReport, from node: NodeID) {
            // A question that was repeated may be answered twice.
            guard question == nil || open.contains(node) else { return }
            sum.add(report)
            open.removeAll { $0 == node }
        }
    }

    /// What is left to send of a PUBLISH or of a transaction.
    private struct Publication {
        var messages: ArraySlice<ChannelMessage>
        var tickets: [UInt64] = []
        let ended: Completion
    }

    private struct State {
        var table = SubscriberTable()
        var peers: [NodeID: Peer] = [:]
        var polls: [UInt64: Poll] = [:]
        /// The receivers so far of the messages that are not the last of their publication.
        var receivers: [UInt64: Int] = [:]
        var lastTicket: UInt64 = 0
        var published: UInt64 = 0
        var waiting = CircularBuffer<Publication>()
        var waitingBytes = 0
        var opening: EventLoopFuture<Void>?
        /// The notes that have not been taken, and whether some thread is taking them.
        var arrived = CircularBuffer<(bytes: [UInt8]?, node: NodeID)>()
        var isTaking = false
        /// The comparisons of patterns since the last rest, during which nothing is delivered.
        var steps = 0
        var isResting = false
        /// Whether the node's own messages came first after the last rest.
        var wereOwnFirst = false
    }

    static let patience = TimeAmount.milliseconds(250)
    private static let reviewPause = TimeAmount.milliseconds(100)
    static let drainPatience = TimeAmount.seconds(3)
    /// The messages of one large transaction must not have the others refused.
    private static let maxWaitingBytes = TransactionLimits.bytes + 16 << 20

    package let metrics: CollectionMetrics
    package let keyEvents = KeyEventChoice()
    let waiters: WaiterBoard
    private let peers: (any RelayPeers)?
    private let origin: UInt64
    private let state = Mutex(State())

    /// - Parameter origin: A number that tells this process from earlier ones of its node.
    package init(
        peers: (any RelayPeers)? = nil,
        metrics: CollectionMetrics = CollectionMetrics(),
        origin: UInt64 = .random(in: 0 ... .max)
    ) {
        self.origin = origin
        self.peers = peers
        self.metrics = metrics
        waiters = WaiterBoard(peers: peers, origin: origin)
    }

    // MARK: The start

    /// What subscribers have to wait for while the node has no links, or nil afterwards.
    package var opening: EventLoopFuture<Void>? { state.withLock { $0.opening } }

    /// Holds messages and subscribers back until the running nodes have greeted this one.
    /// - Parameter loop: The loop of the links.
    /// - Parameter isLinked: Whether there is a link to each of those nodes.
    package func open(on loop: any EventLoop, within limit: TimeAmount, when isLinked: @escaping @Sendable () -> Bool) {
        let opened = loop.makePromise(of: Void.self)
        let deadline = loop.now + limit
        state.withLock { $0.opening = opened.futureResult }
        @Sendable func look(after delay: TimeAmount) {
            let timer = loop.scheduleTask(in: delay) { [self] in
                guard loop.now >= deadline || isLinked() && isGreeted else { return look(after: .milliseconds(10)) }
                state.withLock { $0.opening = nil }
                sendWaiting()
                opened.succeed()
            }
            timer.futureResult.cascadeFailure(to: opened)
        }
        look(after: .zero)
    }

    private var isGreeted: Bool {
        state.withLock { state in (peers?.reachable ?? []).allSatisfy { state.peers[$0]?.heard != nil } }
    }

    // MARK: Subscribers

    /// Throws if there is no room for another pattern.
    package func add(_ subscriber: Subscriber, to topic: Topic) throws(Problem) {
        try state.withLock { state throws(Problem) in try state.table.add(subscriber, to: topic) }
    }

    package func remove(_ subscriber: Subscriber, from topic: Topic) {
        state.withLock { $0.table.remove(subscriber, from: topic) }
    }

    /// Returns how many receivers a message has at this node.
    func receivers(of channel: Topic) -> Int {
        state.withLock { $0.table.visitReceivers(of: channel) { _, _ in } }
    }

    /// Programs such as locks rely on being counted for as long as their connections are open.
    package func closeSubscribers() { state.withLock { $0.table.tellOfLoss() } }

    private func deliver(_ message: ChannelMessage, in state: inout State) -> ChannelReport {
        let count = state.table.visitReceivers(of: message.topic) { $0.post((message, $1)) }
        metrics.delivered.increment(by: count)
        state.steps += state.table.steps(toMatch: message.channel)
        if state.steps >= KeyFilter.steps, !state.isResting, let subscriber = state.table.anyPatternSubscriber {
            state.isResting = true
            subscriber.takeTurn { self.endRest() }
        }
        return ChannelReport(counts: [count])
    }

    private func endRest() {
        let areOwnFirst = state.withLock { state in
            state.steps = 0
            state.isResting = false
            state.wereOwnFirst.toggle()
            return state.wereOwnFirst
        }
        if areOwnFirst { sendWaiting() }
        takeArrived()
    }

    // MARK: Asking all nodes

    func publish(_ message: ChannelMessage, on loop: any EventLoop, completion: @escaping (CacheResult) -> Void) {
        guard state.withLock({ $0.waitingBytes }) <= Self.maxWaitingBytes else {
            return completion(.failed(.busy("too many messages are on their way to other nodes")))
        }
        send([message], on: loop) { completion(.count(UInt64(clamping: $0.counts[0]))) }
    }

    /// Sends the messages behind all earlier ones, as fast as the other nodes take them. The report counts for each.
    func send(_ messages: [ChannelMessage], on loop: any EventLoop, completion: @escaping (ChannelReport) -> Void) {
        let ended = Completion(completion, eventLoop: loop)
        state.withLock { state in
            state.waiting.append(Publication(messages: messages[...], ended: ended))
            state.waitingBytes += messages.reduce(0) { $0 + $1.bytes }
        }
        sendWaiting()
    }

    /// The answer has all nodes that run, or else is an error.
    package func ask(
        _ question: ChannelQuestion,
        for login: Login,
        on loop: any EventLoop,
        completion: @escaping (CacheResult) -> Void
    ) {
        let finish = { [peers] (report: ChannelReport) in
            let missing = report.missing.compactMap { peers?.name(of: $0) }
            completion(
                missing.isEmpty ? Self.result(of: question, report, for: login) : .failed(.incomplete(without: missing))
            )
        }
        let ended = Completion(finish, eventLoop: loop)
        let finished = state.withLock { state -> UInt64? in
            let prompt = tellAll(peers?.reachable ?? [], in: &state) { .question(ticket: $0, question) }
            let own = answer(question, in: state)
            // PUBLISH never fails or waits long because of its count.
            if case .receivers = question { return poll(prompt, adding: own, for: ended, in: &state) }
            guard let peers, case let awaited = peers.awaited, !awaited.isEmpty else {
                return poll([], adding: own, for: ended, in: &state)
            }
            let ticket = state.lastTicket
            let note = ChannelNote.question(ticket: ticket, question).encoded
            let timer = review(ticket, until: loop.now + .nanoseconds(Int64(peers.timeout.nanoseconds)), on: loop)
            state.polls[ticket] = Poll(open: awaited, sum: own, ended: ended, timer: timer, question: note)
            return nil
        }
        if let finished { end(finished) }
    }

    private func answer(_ question: ChannelQuestion, in state: State) -> ChannelReport {
        guard case .keyEvents(let version) = question else { return state.table.answer(question) }
        return ChannelReport(counts: [keyEvents.isInEffect(from: version) ? 0 : 1])
    }

    /// Goes on waiting for the silent nodes, except for those that have lost their leases and links meanwhile.
    private func review(_ ticket: UInt64, until deadline: NIODeadline, on loop: any EventLoop) -> Scheduled<Void> {
        loop.scheduleTask(in: Self.reviewPause) { [self] in
            let awaited = peers?.awaited ?? []
            let isOver = state.withLock { state in
                state.polls[ticket]?.open.removeAll { !awaited.contains($0) }
                guard state.polls[ticket]?.open.isEmpty == false, loop.now < deadline else { return true }
                state.polls[ticket]?.timer = review(ticket, until: deadline, on: loop)
                return false
            }
            if isOver { end(ticket) }
        }
    }

    var uses: [ChannelUse] { state.withLock { $0.table.uses } }

    private static func result(of question: ChannelQuestion, _ report: ChannelReport, for login: Login) -> CacheResult {
        guard let names = report.names.map(Set.init) else {
            let text = "PUBSUB lists \(ChannelLimits.listedNames) names of a node, so use a short and narrow pattern"
            return .failed(Problem(.limit, text))
        }
        switch question {
        case .patterns: return .count(UInt64(names.count))
        case .channels:
            return .scripted(.array(names.filter { login.may(Permission(.read, .channel, $0)) }.map { .bulk($0) }))
        case .receivers, .keyEvents: return .count(UInt64(clamping: report.counts[0]))
        case .subscribers(let channels, _):
            return .scripted(.array(zip(channels, report.counts).flatMap { [.bulk($0), .integer(Int64($1))] }))
        }
    }

    private func sendWaiting() {
        var finished: [UInt64] = []
        state.withLock { state in
            guard state.opening == nil, !state.waiting.isEmpty else { return }
            let nodes = peers?.reachable ?? []
            while !state.isResting, let ended = state.waiting.first?.ended,
                haveRoom(nodes, in: &state, on: ended.eventLoop)
            {
                let message = state.waiting[offset: 0].messages.removeFirst()
                state.waitingBytes -= message.bytes
                state.published += 1
                metrics.published.increment()
                let own = deliver(message, in: &state)
                let number = state.published
                let awaited = tellAll(nodes, in: &state) { .message(ticket: $0, number: number, message) }
                let ticket = state.lastTicket
                guard state.waiting[offset: 0].messages.isEmpty else {
                    state.waiting[offset: 0].tickets.append(ticket)
                    state.receivers[ticket] = own.counts[0]
                    continue
                }
                let earlier = state.waiting.removeFirst().tickets
                if poll(awaited, adding: own, for: ended, in: &state) != nil { finished.append(ticket) }
                if !earlier.isEmpty { state.polls[ticket]?.earlier = earlier }
            }
        }
        finished.forEach(end)
    }

    /// Returns false while a node has to confirm its backlog first.
    private func haveRoom(_ nodes: [NodeID], in state: inout State, on loop: any EventLoop) -> Bool {
        for node in nodes {
            guard let peer = state.peers[node], peer.flow == .open, peer.backlog > ChannelLimits.backlogBytes / 2 else {
                continue
            }
            let flow = Peer.Flow.draining(since: peer.lastTicket)
            state.peers[node]?.flow = flow
            loop.scheduleTask(in: Self.drainPatience) {
                self.state.withLock { if $0.peers[node]?.flow == flow { $0.peers[node]?.flow = .passedOver } }
                self.sendWaiting()
            }
        }
        return !nodes.contains { if case .draining = state.peers[$0]?.flow { true } else { false } }
    }

    /// Returns the nodes that are worth waiting for. Notes leave under the lock, so that they keep their order.
    private func tellAll(_ nodes: [NodeID], in state: inout State, _ note: (_ ticket: UInt64) -> ChannelNote)
        -> [NodeID]
    {
        state.lastTicket += 1
        let bytes = note(state.lastTicket).encoded
        var awaited: [NodeID] = []
        for node in nodes {
            var peer = state.peers[node] ?? Peer()
            if peer.backlog > ChannelLimits.backlogBytes {
                peer.isLate = true
            } else {
                peer.backlog += bytes.count
                peer.lastTicket = state.lastTicket
                peers?.send(bytes, to: node)
            }
            if !peer.isLate { awaited.append(node) }
            state.peers[node] = peer
        }
        return awaited
    }

    /// Waits for the answers to the last note. Returns its ticket if there are none, for `end` outside the lock.
    private func poll(
        _ awaited: [NodeID],
        adding own: ChannelReport,
        for ended: Completion,
        in state: inout State
    ) -> UInt64? {
        let ticket = state.lastTicket
        let loop = ended.eventLoop
        let timer = awaited.isEmpty ? nil : loop.scheduleTask(in: Self.patience) { self.end(ticket) }
        state.polls[ticket] = Poll(open: awaited, sum: own, ended: ended, timer: timer)
        return awaited.isEmpty ? ticket : nil
    }

    private func end(_ ticket: UInt64) {
        let poll = state.withLock { state -> Poll? in
            guard var poll = state.polls.removeValue(forKey: ticket) else { return nil }
            for node in poll.open { state.peers[node]?.isLate = true }
            if poll.question != nil { poll.sum.missing = poll.open }
            guard !poll.earlier.isEmpty else { return poll }
            poll.sum.counts = poll.earlier.map { state.receivers.removeValue(forKey: $0) ?? 0 } + poll.sum.counts
            if state.receivers.isEmpty { state.receivers = [:] }
            return poll
        }
        guard let poll else { return }
        poll.timer?.cancel()
        guard !poll.ended.eventLoop.inEventLoop else { return poll.ended.value(poll.sum) }
        poll.ended.eventLoop.execute { poll.ended.value(poll.sum) }
    }

    // MARK: Other nodes

    /// Takes what another node's hub has sent, or nil for a new link to it. A note of a later version is ignored.
    package func receive(_ bytes: [UInt8]?, from node: NodeID) {
        state.withLock { $0.arrived.append((bytes, node)) }
        takeArrived()
    }

    /// One thread at a time takes the notes, so that they keep their order.
    private func takeArrived() {
        guard state.withLock({ !exchange(&$0.isTaking, with: true) }) else { return }
        func next(_ state: inout State) -> (bytes: [UInt8]?, node: NodeID)? {
            let note = state.isResting ? nil : state.arrived.popFirst()
            state.isTaking = note != nil
            return note
        }
        while let note = state.withLock({ next(&$0) }) { take(note.bytes, from: note.node) }
        sendWaiting()
    }

    private func take(_ bytes: [UInt8]?, from node: NodeID) {
        guard let bytes else { return state.withLock { greet(node, in: &$0) } }
        var reader = ByteReader(bytes)
        func answer(_ ticket: UInt64, with report: ChannelReport) {
            peers?.send(ChannelNote.report(ticket: ticket, bytes: bytes.count, report).encoded, to: node)
        }
        switch try? ChannelNote(decoding: &reader) {
        case .waiting(let ticket, let lanes, let weight): waiters.add(ticket, at: node, lanes: lanes, weight: weight)
        case .left(let ticket): waiters.remove(ticket)
        case .greeting(let origin, let published):
            waiters.forget(node)
            state.withLock { state in
                let heard = state.peers[node]?.heard.flatMap { $0.origin == origin ? $0.number : nil } ?? 0
                if published != heard, state.opening == nil { noteGap(in: state) }
                state.peers[node, default: Peer()].heard = (origin, published)
                askAgain(node, in: &state)
            }
        case .message(let ticket, let number, let message):
            state.withLock { state in
                if let heard = state.peers[node]?.heard, number != heard.number &+ 1 { noteGap(in: state) }
                state.peers[node]?.heard?.number = number
                answer(ticket, with: deliver(message, in: &state))
            }
        case .question(let ticket, let question): answer(ticket, with: state.withLock { self.answer(question, in: $0) })
        case .report(let ticket, let confirmed, let report):
            let isComplete = state.withLock { state in
                let peer = state.peers[node] ?? Peer()
                // An earlier report may be lost, as when the link was not yet up in both directions.
                let left = ticket == peer.lastTicket ? 0 : max(0, peer.backlog - confirmed)
                state.peers[node]?.backlog = left
                if !state.receivers.isEmpty { state.receivers[ticket]? &+= report.counts.first ?? 0 }
                state.polls[ticket]?.add(report, from: node)
                // It may have been passed over, which it would otherwise learn only from the next message.
                if left == 0, peer.isLate || peer.flow != .open { greet(node, in: &state) }
                return state.polls[ticket]?.open.isEmpty == true
            }
            if isComplete { end(ticket) }
        case nil: break
        }
    }

    private func greet(_ node: NodeID, in state: inout State) {
        state.peers[node] = Peer(heard: state.peers[node]?.heard)
        peers?.send(ChannelNote.greeting(origin: origin, published: state.published).encoded, to: node)
        waiters.introduce(to: node)
        askAgain(node, in: &state)
    }

    /// A greeting follows each time in which a question or its answer may have been lost.
    private func askAgain(_ node: NodeID, in state: inout State) {
        let unanswered = state.polls.compactMapValues { $0.open.contains(node) ? $0.question : nil }
        for (ticket, note) in unanswered.sorted(by: { $0.key < $1.key }) {
            guard state.peers[node]?.backlog ?? 0 <= ChannelLimits.backlogBytes else { return }
            state.peers[node]?.backlog += note.count
            state.peers[node]?.lastTicket = ticket
            peers?.send(note, to: node)
        }
    }

    /// A closed connection is the only sign of loss that Redis clients know.
    private func noteGap(in state: State) {
        metrics.gaps.increment()
        state.table.tellOfLoss()
    }
}
