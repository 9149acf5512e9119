// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclinePorts
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// A writer that creates one key after the other, and a subscriber of their keyspace events at each node. After an
/// event no node finds the key absent. Each command's event comes once and in its order, unless the subscriber is told
/// of a loss.
final class EventUsers {
    private final class Listener {
        let process: SimProcess
        var feed: KeyEventFeed?
        /// The first key that was written after its confirmation.
        var first = Int.max
        /// The number of events that it has had for each key.
        var received = LookupTable<Int, Int>()

        init(at process: SimProcess) { self.process = process }
    }

    private static let prefix = "watched"
    private static let topic = Topic(Array("__keyspace@0__:\(prefix)*".utf8), .pattern)

    private unowned let users: RedisUsers
    private var listeners: [Listener] = []
    /// Whether the write of each key was confirmed.
    private var confirmed: [Bool] = []
    /// The commands for each key, whose names are those of their events.
    private var commands: [[String]] = []

    init(among users: RedisUsers) { self.users = users }

    private var world: Simulation { users.world }

    func write() {
        // Other nodes then have copies that say that the key is absent.
        for _ in 0..<2 { users.makeCopy(of: CacheKey("\(Self.prefix)\(confirmed.count)")) }
        users.think(slowness: 4) { [unowned self] call in
            guard world.phase == .chaos else { return }
            subscribe(at: call.process)
            let number = confirmed.count
            confirmed.append(false)
            let origin: CommandOrigin = users.random.chance(1, in: 2) ? .connection : .multi
            let kinds = users.random.chance(1, in: 2) ? ["set", "append"] : ["rpush", "lpush"]
            let names = (0...users.random.below(origin == .multi ? 5 : 1)).map { _ in kinds[Int(users.random.below(2))]
            }
            commands.append(names)
            let steps = names.compactMap { call.context.step([$0.uppercased(), "\(Self.prefix)\(number)", "1"]) }
            call.batches = [RedisBatch(steps, from: origin)]
            users.send(call) { [unowned self] call in
                confirmed[number] = CallOutcome(of: call.results[0]) == .done
                write()
            }
        }
    }

    private func subscribe(at process: SimProcess) {
        listeners.removeAll { !$0.process.isAlive }
        guard !listeners.contains(where: { $0.process === process }) else { return }
        let listener = Listener(at: process)
        listeners.append(listener)
        process.accept(client: 0, timeout: .milliseconds(5_000)) { [unowned self] connection in
            let subscriber = Subscriber(as: connection.caller.login, on: connection.port.loop) {
                [unowned self, weak listener] deliveries, hasLoss in
                guard let listener, listener.process.isAlive else { return }
                for delivery in deliveries { receive(delivery.message, by: listener) }
                if hasLoss { close(listener) }
            }
            guard let hub = process.channels else { return }
            let feed = KeyEventFeed(of: connection.caller.cache, for: subscriber, at: hub)
            listener.feed = feed
            guard (try? feed.add(Self.topic)) != nil else { return listeners.removeAll { $0 === listener } }
            feed.follow { [unowned self, weak listener] in listener?.first = confirmed.count }
        }
    }

    private func close(_ listener: Listener) {
        let hasReason = world.swarm.faults != [.transferLeadership] && !users.isCalm(since: world.now)
        world.violations.expect(hasReason, .channels, "events are given up without a fault")
        listener.feed?.end()
        listeners.removeAll { $0 === listener }
    }

    private func receive(_ message: ChannelMessage, by listener: Listener) {
        let digits = message.channel.dropFirst(Self.topic.name.count - 1)
        guard let number = Int(String(decoding: digits, as: UTF8.self)), number < confirmed.count else {
            return world.violations.report(.channels, "nobody has caused \(message)")
        }
        world.probes.hit(.eventHeard)
        let place = listener.received[number] ?? 0
        listener.received[number] = place + 1
        let name = String(decoding: message.payload, as: UTF8.self)
        world.violations.expect(
            commands[number].dropFirst(place).first == name,
            .channels,
            "event \(place) of key \(number) is \(name), but its commands are \(commands[number])"
        )
        for case let process? in world.nodes.map(\.process) {
            process.accept(client: 0, timeout: .milliseconds(5_000)) { [unowned self] connection in
                let answered = process.whileAlive { [unowned self] (result: CacheResult) in
                    guard case .read(let read) = result, world.isWitnessed else { return }
                    world.violations.expect(read.value != nil, .channels, "key \(number) is absent after its event")
                }
                connection.caller.cache.perform(
                    .read(CacheKey("\(Self.prefix)\(number)")),
                    as: "GET",
                    completion: answered
                )
            }
        }
    }

    /// Returns what a subscriber still lacks. If that is nothing, they all leave.
    func finish() -> String? {
        for listener in listeners where listener.process.isAlive {
            let due = confirmed.indices.drop { $0 < listener.first }
            if let number = due.first(where: { confirmed[$0] && listener.received[$0] != commands[$0].count }) {
                return
                    "node \(listener.process.node.index) has neither the events of key \(number) nor news of its loss"
            }
        }
        // The nodes can come to rest only without subscribers.
        for listener in exchange(&listeners, with: []) where listener.process.isAlive {
            listener.process.accept(client: 0, timeout: .milliseconds(5_000)) { _ in listener.feed?.end() }
        }
        return nil
    }
}
