// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// A connection's side of Pub/Sub: it answers `SUBSCRIBE` and its kin, and pushes the messages.
///
/// Between commands, it has a listener exactly when it has a topic. No message overtakes its subscription's
/// confirmation, and a connection that may have missed one is cut off.
final class PubSub {
    private static let topicsWithoutLogin = 64

    private let connection: any PushTarget
    private let services: RESPServices
    private let caller: Caller
    private let cache: CacheCaller?
    private(set) var listener: ChannelListener? { didSet { noteChannels() } }

    init(_ connection: any PushTarget, _ services: RESPServices, _ caller: Caller, _ cache: CacheCaller?) {
        (self.connection, self.services, self.caller, self.cache) = (connection, services, caller, cache)
    }

    private var isStranger: Bool { caller.login.kind == .nobody }

    func listens(to channel: String) -> Bool { listener?.topics.contains(Topic(Array(channel.utf8))) == true }

    /// Returns the topics that a command may subscribe to.
    func admit(_ command: RESPCommand, as id: CommandID) throws -> [Topic] {
        let named = try topics(in: command, as: id)
        let permissions = named.filter(needsGrant).map {
            $0.isPattern ? Permission(.read, .channel, [], .some) : Permission(.read, .channel, $0.name)
        }
        if !permissions.isEmpty { try caller.accessContext.require(permissions, for: services.table[id].name) }
        guard !isStranger || named.count + (listener?.topics.count ?? 0) <= Self.topicsWithoutLogin else {
            throw RedisError.limit("a connection without a login may have \(Self.topicsWithoutLogin) channels")
        }
        return named
    }

    /// Returns a future if the confirmations have to wait, until no keyspace event can be missed any more.
    func join(_ named: [Topic], as id: CommandID, on loop: any EventLoop) -> EventLoopFuture<LateReply>? {
        let budget = services.configuration.budget
        if listener == nil {
            let subscriber = Subscriber(as: caller.login, on: loop, budget: budget) { [weak self] in
                self?.receive($0, hasLoss: $1)
            }
            let hub = isStranger ? nil : services.channels
            listener = ChannelListener(subscriber, at: hub, cache: mayReadKeys ? cache : nil, budget: budget)
        }
        defer { if listener?.topics.isEmpty == true { listener = nil } }
        var joined: [(topic: Topic, count: Int)] = []
        var refusal: Problem?
        for topic in named where refusal == nil {
            do { try listener?.add(topic) } catch { refusal = error }
            if refusal == nil { joined.append((topic, count(of: topic.kind))) }
        }
        noteChannels()
        let answer = { [self, joined, refusal] in
            for (topic, count) in joined { confirm(id, topic: topic, count: count) }
            if let refusal { connection.writeError(refusal.line) }
        }
        guard let events = listener?.events, joined.contains(where: { events.serves($0.topic) }) else {
            answer()
            return nil
        }
        return follow(events, on: loop, then: answer)
    }

    /// Messages that come meanwhile are held back, since a client expects none before its confirmation.
    private func follow(_ events: KeyEventFeed, on loop: any EventLoop, then answer: @escaping () -> Void)
        -> EventLoopFuture<LateReply>
    {
        let ended = loop.makePromise(of: LateReply.self)
        var isWaiting = true
        listener?.unconfirmed = []
        let patience = TimeAmount.nanoseconds(Int64(services.configuration.requestTimeout.nanoseconds))
        let timer = loop.assumeIsolated().scheduleTask(in: patience) { [self] in
            isWaiting = false
            if connection.takesPushes {
                connection.cutOff("has waited in vain for the shards to report keyspace events")
            }
            ended.succeed(.given)
        }
        events.follow { [self] in
            guard exchange(&isWaiting, with: false) else { return }
            timer.cancel()
            // This may be called within a turn of the shards.
            loop.assumeIsolated().execute { [self] in
                answer()
                receive(listener?.unconfirmed.take() ?? [], hasLoss: false)
                ended.succeed(.given)
            }
        }
        return ended.futureResult
    }

    /// Keyspace events go by the grants for the keys.
    private var mayReadKeys: Bool {
        CacheDatabase.all.contains { caller.login.may(.cache(.read, .some, in: $0)) }
    }

    private func count(of kind: Topic.Kind) -> Int {
        guard let listener else { return 0 }
        return kind == .shardChannel ? listener.shardCount : listener.topics.count - listener.shardCount
    }

    /// Clients of Sentinel listen to all its events, which begin with a sign, and need no grant for that.
    private func needsGrant(_ topic: Topic) -> Bool {
        if topic.isOfKeyEvents { return !mayReadKeys }
        guard topic.isPattern else {
            return topic.kind == .shardChannel || !topic.isOfNode && !"+-".utf8.contains(topic.name.first ?? 0)
        }
        return !services.configuration.isSentinelOpen || !topic.matches(Topic.failovers)
    }

    func leave(_ command: RESPCommand, as id: CommandID) throws(RedisError) {
        var named = try topics(in: command, as: id)
        if named.isEmpty, let own = listener?.topics {
            named = own.filter { $0.kind == id.topicKind }.sorted {
                $0.name.lexicographicallyPrecedes($1.name)
            }
        }
        if named.isEmpty { confirm(id, topic: nil, count: count(of: id.topicKind)) }
        for topic in named {
            listener?.remove(topic)
            confirm(id, topic: topic, count: count(of: topic.kind))
        }
        if listener?.topics.isEmpty == true { listener = nil } else { noteChannels() }
    }

    func end() { listener.take()?.end() }

    private func noteChannels() {
        connection.entry?.description.withLock {
            $0.patterns = listener?.patternCount ?? 0
            $0.shardChannels = listener?.shardCount ?? 0
            $0.channels = (listener?.topics.count ?? 0) - $0.patterns - $0.shardChannels
        }
    }

    private func topics(in command: RESPCommand, as id: CommandID) throws(RedisError) -> [Topic] {
        guard command.count - 1 <= ChannelLimits.topics,
            command.slots.allSatisfy({ $0.count <= ChannelLimits.nameBytes })
        else {
            throw .limit(
                "a connection may have \(ChannelLimits.topics) channels of \(ChannelLimits.nameBytes) bytes, "
                    + "so use more connections or shorter names"
            )
        }
        return (1..<command.count).map {
            Topic([UInt8](buffer: command.argument($0)), id.topicKind)
        }
    }

    private func confirm(_ id: CommandID, topic: Topic?, count: Int) {
        connection.writeAsked { writer in
            writer.push(3)
            writer.bulk(services.table[id].name.lowercased())
            if let topic { writer.bulk(topic.name) } else { writer.null() }
            writer.integer(count)
        }
    }

    // MARK: Messages

    /// Tells this connection alone, in the name of the node and whatever its rate.
    func publish(_ text: String, on channel: String) {
        guard connection.takesPushes, let topics = listener?.topics else { return }
        let message = ChannelMessage(channel: Array(channel.utf8), payload: Array(text.utf8))
        if listens(to: channel) { send((message, nil)) }
        for topic in topics where topic.isPattern && topic.matches(channel) { send((message, topic.name)) }
    }

    private func receive(_ deliveries: [Subscriber.Delivery], hasLoss: Bool) {
        guard connection.takesPushes, let listener else { return }
        if !hasLoss, listener.holdUntilConfirmed(deliveries) { return }
        for delivery in deliveries where listener.wants(delivery) {
            let behind = connection.bufferedBytes + listener.heldBytes + delivery.message.bytes
            guard listener.reserve(backlog: behind) else {
                let most = ChannelLimits.backlogBytes
                return connection.cutOff("is \(behind) bytes of messages behind, of \(most) at most")
            }
            if listener.heldBytes > 0 || awaitRate(for: listener) { listener.hold(delivery) } else { send(delivery) }
        }
        guard hasLoss else { return }
        connection.flush()
        connection.cutOff("may have missed messages")
    }

    /// Returns false if the principal is within its `rate-bytes`. Otherwise the held messages go on later. As with
    /// commands, one passes each second, so that a busy connection of the principal does not starve this one.
    private func awaitRate(for listener: ChannelListener) -> Bool {
        guard let bucket = connection.rateBucket, let eventLoop = connection.eventLoop,
            case let debt = bucket.debt(afterBytes: connection.bufferedBytes, at: eventLoop.now), debt > .zero
        else { return false }
        eventLoop.assumeIsolated().scheduleTask(in: min(debt, CommandGate.longestHold)) { [self] in
            while connection.takesPushes, self.listener === listener, let delivery = listener.takeHeld() {
                if listener.wants(delivery) { send(delivery) }
                if listener.heldBytes > 0, awaitRate(for: listener) { return }
            }
        }
        return true
    }

    private func send(_ delivery: Subscriber.Delivery) {
        connection.deliver { writer in
            writer.push(delivery.pattern == nil ? 3 : 4)
            writer.bulk(delivery.pattern != nil ? "pmessage" : delivery.message.isSharded ? "smessage" : "message")
            if let pattern = delivery.pattern { writer.bulk(pattern) }
            writer.bulk(delivery.message.channel)
            writer.bulk(delivery.message.payload)
        }
    }
}

extension Topic {
    fileprivate func matches(_ channel: String) -> Bool { KeyPattern(name).matches(Array(channel.utf8)) }
}

extension CommandID {
    fileprivate var topicKind: Topic.Kind {
        switch self {
        case .psubscribe, .punsubscribe: .pattern
        case .ssubscribe, .sunsubscribe: .shardChannel
        default: .channel
        }
    }
}
