// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclinePorts
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// A writer that creates one key after the other, and a subscriber of their keyspace events at each node. After an
/// event no node finds the key absent. A subscriber misses an event only if it is told of a loss.
final class EventUsers {
    private final class Listener {
        let process: SimProcess
        var feed: KeyEventFeed?
        /// The first key that was written after its confirmation.
        var first = Int.max
        var received = LookupTable<Int, Bool>()

        init(at process: SimProcess) { self.process = process }
    }

    private static let prefix = "watched"
    private static let topic = Topic(Array("__keyspace@0__:\(prefix)*".utf8), .pattern)

    private unowned let users: RedisUsers
    private var listeners: [Listener] = []
    /// Whether the write of each key was confirmed.
    private var confirmed: [Bool] = []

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
            let words = [users.random.chance(1, in: 2) ? "SET" : "RPUSH", "\(Self.prefix)\(number)", "1"]
            let origin: CommandOrigin = users.random.chance(2, in: 3) ? .connection : .multi
            call.batches = [RedisBatch([call.context.step(words)].compactMap { $0 }, from: origin)]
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
            let feed = KeyEventFeed(of: connection.caller.cache, for: subscriber)
            listener.feed = feed
            guard (try? feed.add(Self.topic)) != nil else { return listeners.removeAll { $0 === listener } }
            feed.follow { [unowned self, weak listener] in listener?.first = confirmed.count }
        }
    }

    private func close(_ listener: Listener) {
        world.violations.expect(!users.isCalm(since: world.now), .channels, "events are given up without a fault")
        listener.feed?.end()
        listeners.removeAll { $0 === listener }
    }

    private func receive(_ message: ChannelMessage, by listener: Listener) {
        let digits = message.channel.dropFirst(Self.topic.name.count - 1)
        guard let number = Int(String(decoding: digits, as: UTF8.self)), number < confirmed.count else {
            return world.violations.report(.channels, "nobody has caused \(message)")
        }
        world.probes.hit(.eventHeard)
        let isNew = exchange(&listener.received[number], with: true) == nil
        world.violations.expect(isNew, .channels, "the event of key \(number) comes twice")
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
            if let number = due.first(where: { confirmed[$0] && listener.received[$0] == nil }) {
                return "node \(listener.process.node.index) has neither the event of key \(number) nor news of its loss"
            }
        }
        // The nodes can come to rest only without subscribers.
        for listener in exchange(&listeners, with: []) where listener.process.isAlive {
            listener.process.accept(client: 0, timeout: .milliseconds(5_000)) { _ in listener.feed?.end() }
        }
        return nil
    }
}
