// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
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

    func joinChannels(_ command: RESPCommand, as id: CommandID) {
        guard let named = topics(in: command, as: id), let loop = context?.eventLoop else { return }
        let permissions = named.filter(needsGrant).map {
            $0.isPattern ? Permission(.read, .channel, [], .some) : Permission(.read, .channel, $0.name)
        }
        guard permissions.isEmpty || isAllowed(table[id].name, permissions) else { return }
        let isStranger = caller.login.kind == .nobody
        guard !isStranger || named.count + (channels?.topics.count ?? 0) <= Self.topicsWithoutLogin else {
            return writeError("LIMIT a connection without a login may have \(Self.topicsWithoutLogin) channels")
        }
        seat.stay()
        if channels == nil {
            let subscriber = Subscriber(as: caller.login, on: loop, budget: budget) { [weak self] in
                self?.receive($0, hasLoss: $1)
            }
            channels = ChannelListener(subscriber, at: isStranger ? nil : services.channels, budget: budget)
        }
        defer { if channels?.topics.isEmpty == true { channels = nil } }
        for topic in named {
            do { try channels?.add(topic) } catch { return writeError(error.line) }
            confirm(id, topic: topic)
        }
    }

    /// Clients of Sentinel listen to all its events, which begin with a sign, and need no grant for that.
    private func needsGrant(_ topic: Topic) -> Bool {
        guard topic.isPattern else { return !topic.isOfNode && !"+-".utf8.contains(topic.name.first ?? 0) }
        return !services.configuration.isSentinelOpen || !topic.matches(Topic.failovers)
    }

    func leaveChannels(_ command: RESPCommand, as id: CommandID) {
        guard var named = topics(in: command, as: id) else { return }
        if named.isEmpty, let own = channels?.topics {
            named = own.filter { $0.isPattern == (id == .punsubscribe) }.sorted {
                $0.name.lexicographicallyPrecedes($1.name)
            }
        }
        if named.isEmpty { confirm(id, topic: nil) }
        for topic in named {
            channels?.remove(topic)
            confirm(id, topic: topic)
        }
        if channels?.topics.isEmpty == true { channels = nil }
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
            Topic([UInt8](buffer: command.argument($0)), isPattern: id == .psubscribe || id == .punsubscribe)
        }
    }

    private func confirm(_ id: CommandID, topic: Topic?) {
        let before = writer.buffer.readableBytes
        writer.push(3)
        writer.bulk(table[id].name.lowercased())
        if let topic { writer.bulk(topic.name) } else { writer.null() }
        writer.integer(channels?.topics.count ?? 0)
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
            writer.bulk(delivery.pattern == nil ? "message" : "pmessage")
            if let pattern = delivery.pattern { writer.bulk(pattern) }
            writer.bulk(delivery.message.channel)
            writer.bulk(delivery.message.payload)
        }
    }
}

extension Topic {
    fileprivate func matches(_ channel: String) -> Bool { KeyPattern(name).matches(Array(channel.utf8)) }
}
