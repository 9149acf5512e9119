// SPDX-License-Identifier: Apache-2.0
import SynclineEngine
import SynclinePrimitives
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// A publisher that moves between the nodes, and a subscriber at each. A subscriber misses a message only if it is told
/// of a loss, or if its own or the sender's node dies. The same goes for one that a count leaves out.
final class ChannelUsers {
    private final class Listener {
        let process: SimProcess
        var subscriber: Subscriber?
        /// The first message that was sent after it had subscribed.
        var first = Int.max
        var received = LookupTable<Int, Bool>()
        var highest = 0

        init(at process: SimProcess) { self.process = process }
    }

    private struct Message {
        let sender: SimProcess
        let began: WorldTime
        var outcome = CallOutcome.unknown
    }

    private static let channel = "news"
    /// The hub's patience on the fastest clock.
    private static let shortestPatience = Interval.milliseconds(100)
    private static let hubCommands: [String] = ["PUBLISH", "SPUBLISH", "PUBSUB"]
    private static let topic = Topic(Array(channel.utf8))

    private unowned let users: RedisUsers
    private var listeners: [Listener] = []
    private var messages: [Message] = []
    /// The counts that were lower than the number of these subscribers.
    private var shortCounts: [(count: Int, listeners: [Listener])] = []
    /// The processes that may have given up waiting for another node, and may then answer before it has a message.
    private var impatient: [SimProcess] = []

    init(among users: RedisUsers) { self.users = users }

    private var world: Simulation { users.world }

    /// Whether links keep what TCP promises. Only then can a hub know all that it has missed.
    private var hasStreams: Bool { !world.swarm.faults.contains { [.loss, .duplication, .reordering].contains($0) } }

    func publish() {
        users.think(slowness: users.random.chance(1, in: 2) ? 0 : 12) { [unowned self] call in
            guard world.phase == .chaos else { return }
            subscribe(at: call.process)
            let number = messages.count
            if number.isMultiple(of: 2) { countSubscribers(at: call.process) }
            let origin: CommandOrigin = [.connection, .multi, .script][Int(users.random.below(3))]
            let words = [["PUBLISH", Self.channel, "\(number)"], ["INCR", "published"]]
            let count = origin == .connection || users.random.chance(1, in: 2) ? 1 : 2
            var batch = RedisBatch(words.prefix(count).compactMap { call.context.step($0) }, from: origin)
            if origin == .script {
                batch.frame(declaring: [], byDigest: false, fails: users.random.chance(1, in: 8)) {
                    call.context.step($0)
                }
            }
            call.batches = [batch]
            messages.append(Message(sender: call.process, began: call.began))
            users.send(call) { [unowned self] call in
                messages[number].outcome = batch.fails ? .notDone : CallOutcome(of: call.results[0])
                for listener in listeners where listener.received[number] != nil { requireSent(number) }
                publish()
            }
        }
    }

    private func countSubscribers(at process: SimProcess) {
        guard let hub = process.channels, hub.opening == nil, hasStreams else { return }
        process.accept(client: 0, timeout: .milliseconds(5_000)) { [unowned self] connection in
            let (present, began) = (listeners.filter { $0.first != .max }, world.now)
            let question = ChannelQuestion.subscribers([Self.topic.name])
            hub.ask(question, for: connection.caller.login, on: connection.port.loop) { [weak self] result in
                guard let self else { return }
                noteWait(of: process, since: began)
                guard case .scripted(.array(let pair)) = result, case .integer(let count) = pair.last else {
                    return world.violations.expect(
                        !users.isCalm(since: began),
                        .channels,
                        "a count fails without any fault"
                    )
                }
                if count < present.count { shortCounts.append((Int(count), present)) }
            }
        }
    }

    func noteEnd(of call: RedisCall) {
        let usesHub = call.batches.contains { $0.steps.contains { Self.hubCommands.contains($0.words[0]) } }
        if usesHub { noteWait(of: call.process, since: call.began) }
    }

    private func noteWait(of process: SimProcess, since began: WorldTime) {
        guard world.now.since(began) > Self.shortestPatience else { return }
        if !impatient.contains(where: { $0 === process }) { impatient.append(process) }
    }

    private func subscribe(at process: SimProcess) {
        listeners.removeAll { !$0.process.isAlive }
        guard let hub = process.channels, hub.opening == nil, !listeners.contains(where: { $0.process === process })
        else { return }
        let listener = Listener(at: process)
        listeners.append(listener)
        process.accept(client: 0, timeout: .milliseconds(5_000)) { [unowned self] connection in
            let subscriber = Subscriber(as: connection.caller.login, on: connection.port.loop) {
                [unowned self, weak listener] deliveries, hasLoss in
                guard let listener, listener.process.isAlive else { return }
                for delivery in deliveries { receive(delivery.message, by: listener) }
                if hasLoss { close(listener) }
            }
            listener.subscriber = subscriber
            if (try? hub.add(subscriber, to: Self.topic)) != nil { listener.first = messages.count }
        }
    }

    private func close(_ listener: Listener) {
        world.probes.hit(.subscriberClosed)
        world.violations.expect(!users.isCalm(since: world.now), .channels, "a subscriber is closed without any fault")
        if let subscriber = listener.subscriber { listener.process.channels?.remove(subscriber, from: Self.topic) }
        listeners.removeAll { $0 === listener }
    }

    private func receive(_ message: ChannelMessage, by listener: Listener) {
        guard let number = Int(String(decoding: message.payload, as: UTF8.self)), number < messages.count else {
            return world.violations.report(.channels, "nobody has published \(message)")
        }
        requireSent(number)
        let isNew = exchange(&listener.received[number], with: true) == nil
        guard hasStreams else { return }
        world.violations.expect(isNew, .channels, "message \(number) comes twice")
        listener.highest = max(listener.highest, number)
        let mayBeLate = messages[number].outcome != .done || impatient.contains { $0 === messages[number].sender }
        world.violations.expect(
            number == listener.highest || mayBeLate,
            .channels,
            "node \(listener.process.node.index) has message \(listener.highest) before \(number)"
        )
        for earlier in missed(by: listener, before: number) {
            let isOrdered =
                messages[earlier].sender === messages[number].sender || users.isCalm(since: messages[earlier].began)
            world.violations.expect(
                !isOrdered,
                .channels,
                "node \(listener.process.node.index) has message \(number) without \(earlier)"
            )
        }
    }

    private func requireSent(_ number: Int) {
        world.violations.expect(
            messages[number].outcome != .notDone,
            .channels,
            "message \(number) has failed and arrives"
        )
    }

    private func missed(by listener: Listener, before end: Int) -> [Int] {
        (min(listener.first, end)..<end).filter {
            messages[$0].outcome == .done && listener.received[$0] == nil
                && !hasHole(from: messages[$0].sender.node, to: listener.process.node)
        }
    }

    private func hasHole(from sender: SimNode, to receiver: SimNode) -> Bool {
        sender !== receiver && world.network.hasHole(from: sender.index, to: receiver.index)
    }

    var whatIsMissing: String? {
        for (count, present) in shortCounts {
            let open = present.count { one in one.process.isAlive && listeners.contains { $0 === one } }
            if open > count { return "\(open) subscribers are still connected, of which only \(count) were counted" }
        }
        for listener in listeners where listener.process.isAlive && hasStreams {
            if let number = missed(by: listener, before: messages.count).first(where: { messages[$0].sender.isAlive }) {
                return
                    "node \(listener.process.node.index) has neither message \(number) nor news of its loss"
            }
        }
        return nil
    }
}
