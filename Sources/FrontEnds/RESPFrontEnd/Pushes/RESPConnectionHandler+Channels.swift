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

extension RESPConnectionHandler {
    private static let topicsWithoutLogin = 64

    /// A RESP2 connection that listens could not tell a reply from a message, so little else is allowed to it.
    var isConfined: Bool { isListening && writer.version == .two }

    func listens(to channel: String) -> Bool { channels?.topics.contains(Topic(Array(channel.utf8))) == true }

    /// Returns a future if the confirmations have to wait, until no keyspace event can be missed any more.
    func joinChannels(_ command: RESPCommand, as id: CommandID) -> EventLoopFuture<LateReply>? {
        guard let named = topics(in: command, as: id), let loop = context?.eventLoop else { return nil }
        let permissions = named.filter(needsGrant).map {
            $0.isPattern ? Permission(.read, .channel, [], .some) : Permission(.read, .channel, $0.name)
        }
        guard permissions.isEmpty || isAllowed(table[id].name, permissions) else { return nil }
        let isStranger = caller.login.kind == .nobody
        guard !isStranger || named.count + (channels?.topics.count ?? 0) <= Self.topicsWithoutLogin else {
            writeError("LIMIT a connection without a login may have \(Self.topicsWithoutLogin) channels")
            return nil
        }
        seat.stay()
        if channels == nil {
            let subscriber = Subscriber(as: caller.login, on: loop, budget: budget) { [weak self] in
                self?.receive($0, hasLoss: $1)
            }
            let hub = isStranger ? nil : services.channels
            channels = ChannelListener(subscriber, at: hub, cache: mayReadKeys ? cache : nil, budget: budget)
        }
        defer { if channels?.topics.isEmpty == true { channels = nil } }
        var joined: [(topic: Topic, count: Int)] = []
        var refusal: Problem?
        for topic in named where refusal == nil {
            do { try channels?.add(topic) } catch { refusal = error }
            if refusal == nil { joined.append((topic, count(of: topic.kind))) }
        }
        noteChannels()
        let answer = { [self, joined, refusal] in
            for (topic, count) in joined { confirm(id, topic: topic, count: count) }
            if let refusal { writeError(refusal.line) }
        }
        guard let events = channels?.events, joined.contains(where: \.topic.isOfKeyEvents) else {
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
        channels?.unconfirmed = []
        let patience = TimeAmount.nanoseconds(Int64(services.configuration.requestTimeout.nanoseconds))
        let timer = loop.assumeIsolated().scheduleTask(in: patience) { [self] in
            isWaiting = false
            if takesPushes { cutOff("has waited in vain for the shards to report keyspace events") }
            ended.succeed(.given)
        }
        events.follow { [self] in
            guard exchange(&isWaiting, with: false) else { return }
            timer.cancel()
            // This may be called within a turn of the shards.
            loop.assumeIsolated().execute { [self] in
                answer()
                receive(channels?.unconfirmed.take() ?? [], hasLoss: false)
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
        guard let channels else { return 0 }
        return kind == .shardChannel ? channels.shardCount : channels.topics.count - channels.shardCount
    }

    /// Clients of Sentinel listen to all its events, which begin with a sign, and need no grant for that.
    private func needsGrant(_ topic: Topic) -> Bool {
        if topic.isOfKeyEvents { return !mayReadKeys }
        guard topic.isPattern else {
            return topic.kind == .shardChannel || !topic.isOfNode && !"+-".utf8.contains(topic.name.first ?? 0)
        }
        return !services.configuration.isSentinelOpen || !topic.matches(Topic.failovers)
    }

    func leaveChannels(_ command: RESPCommand, as id: CommandID) {
        guard var named = topics(in: command, as: id) else { return }
        if named.isEmpty, let own = channels?.topics {
            named = own.filter { $0.kind == id.topicKind }.sorted {
                $0.name.lexicographicallyPrecedes($1.name)
            }
        }
        if named.isEmpty { confirm(id, topic: nil, count: count(of: id.topicKind)) }
        for topic in named {
            channels?.remove(topic)
            confirm(id, topic: topic, count: count(of: topic.kind))
        }
        if channels?.topics.isEmpty == true { channels = nil } else { noteChannels() }
    }

    func noteChannels() {
        entry?.description.withLock {
            $0.patterns = channels?.patternCount ?? 0
            $0.shardChannels = channels?.shardCount ?? 0
            $0.channels = (channels?.topics.count ?? 0) - $0.patterns - $0.shardChannels
        }
    }

    /// Writes the error and returns nil if the names are too many or too long.
    private func topics(in command: RESPCommand, as id: CommandID) -> [Topic]? {
        guard command.count - 1 <= ChannelLimits.topics,
            command.slots.allSatisfy({ $0.count <= ChannelLimits.nameBytes })
        else {
            writeError(
                "LIMIT a connection may have \(ChannelLimits.topics) channels of \(ChannelLimits.nameBytes) bytes, "
                    + "so use more connections or shorter names"
            )
            return nil
        }
        return (1..<command.count).map {
            Topic([UInt8](buffer: command.argument($0)), id.topicKind)
        }
    }

    private func confirm(_ id: CommandID, topic: Topic?, count: Int) {
        let before = writer.buffer.readableBytes
        writer.push(3)
        writer.bulk(table[id].name.lowercased())
        if let topic { writer.bulk(topic.name) } else { writer.null() }
        writer.integer(count)
        output.countAsked(writer.buffer.readableBytes - before)
    }

    // MARK: Messages

    /// Tells this connection alone, in the name of the node and whatever its rate.
    func publish(_ text: String, on channel: String) {
        guard takesPushes, let topics = channels?.topics else { return }
        let message = ChannelMessage(channel: Array(channel.utf8), payload: Array(text.utf8))
        if listens(to: channel) { send((message, nil)) }
        for topic in topics where topic.isPattern && topic.matches(channel) { send((message, topic.name)) }
    }

    private func receive(_ deliveries: [Subscriber.Delivery], hasLoss: Bool) {
        guard takesPushes, let channels else { return }
        if !hasLoss, channels.holdUntilConfirmed(deliveries) { return }
        for delivery in deliveries where channels.wants(delivery) {
            let behind = writer.buffer.readableBytes + channels.heldBytes + delivery.message.bytes
            guard channels.reserve(backlog: behind) else {
                return cutOff("is \(behind) bytes of messages behind, of \(ChannelLimits.backlogBytes) at most")
            }
            if channels.heldBytes > 0 || awaitRate(for: channels) { channels.hold(delivery) } else { send(delivery) }
        }
        guard hasLoss else { return }
        flush()
        cutOff("may have missed messages")
    }

    /// Returns false if the principal is within its `rate-bytes`. Otherwise the held messages go on later. As with
    /// commands, one passes each second, so that a busy connection of the principal does not starve this one.
    private func awaitRate(for listener: ChannelListener) -> Bool {
        guard let bucket = gate.meter?.bucket, let eventLoop,
            case let debt = bucket.debt(afterBytes: writer.buffer.readableBytes, at: eventLoop.now), debt > .zero
        else { return false }
        eventLoop.assumeIsolated().scheduleTask(in: min(debt, CommandGate.longestHold)) { [self] in
            while takesPushes, channels === listener, let delivery = listener.takeHeld() {
                if listener.wants(delivery) { send(delivery) }
                if listener.heldBytes > 0, awaitRate(for: listener) { return }
            }
        }
        return true
    }

    private func send(_ delivery: Subscriber.Delivery) {
        deliver { writer in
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
