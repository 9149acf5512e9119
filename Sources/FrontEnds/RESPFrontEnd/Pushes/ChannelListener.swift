// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport
import SynclinePrimitives
import SynclineServices

/// The channels and patterns of one connection.
final class ChannelListener {
    /// What a subscription takes beyond its name, here and in the hub.
    private static let topicBytes = 320

    private(set) var topics: Set<Topic> = []
    /// The number of sharded channels among them, which Redis counts apart.
    private(set) var shardCount = 0
    private(set) var patternCount = 0
    let events: KeyEventFeed?
    /// The budget for the messages that the client has not taken.
    var backlog = Reservation()
    /// The messages that wait for the principal's rate.
    private var held = CircularBuffer<Subscriber.Delivery>(initialCapacity: 0)
    private(set) var heldBytes = 0
    /// The messages that have come while a subscription waits for its confirmation, or nil if none does.
    var unconfirmed: [Subscriber.Delivery]? { didSet { if unconfirmed == nil { unconfirmedBytes = 0 } } }
    private var unconfirmedBytes = 0
    private let subscriber: Subscriber
    /// Without it, the connection gets only what the node itself publishes.
    private let hub: ChannelHub?
    private let budget: RequestBudget
    private var bytes = 0
    private var reservation = Reservation()

    init(_ subscriber: Subscriber, at hub: ChannelHub?, cache: CacheCaller?, budget: RequestBudget) {
        events = hub.flatMap { hub in cache.map { KeyEventFeed(of: $0, for: subscriber, at: hub) } }
        self.subscriber = subscriber
        self.hub = hub
        self.budget = budget
    }

    func add(_ topic: Topic) throws(Problem) {
        guard !topics.contains(topic) else { return }
        guard topics.count < ChannelLimits.topics else {
            throw Problem(
                .limit,
                "a connection may have \(ChannelLimits.topics) channels and patterns, so open another"
            )
        }
        do { try reservation.grow(to: bytes, from: budget) } catch { throw Problem(error) }
        try events?.add(topic)
        do { if !topic.isOfNode { try hub?.add(subscriber, to: topic) } } catch {
            events?.remove(topic)
            throw error
        }
        topics.insert(topic)
        if topic.kind == .shardChannel { shardCount += 1 }
        if topic.isPattern { patternCount += 1 }
        bytes += topic.name.count + Self.topicBytes
    }

    func remove(_ topic: Topic) {
        guard topics.remove(topic) != nil else { return }
        hub?.remove(subscriber, from: topic)
        events?.remove(topic)
        if topic.kind == .shardChannel { shardCount -= 1 }
        if topic.isPattern { patternCount -= 1 }
        bytes -= topic.name.count + Self.topicBytes
        guard bytes < reservation.bytes / 4 else { return }
        topics = Set(Array(topics))
        reservation = Reservation()
        try? reservation.grow(to: bytes, from: budget)
    }

    /// Returns false if so much output may not wait for the client. Without a login, none may.
    func reserve(backlog bytes: Int) -> Bool {
        hub != nil && bytes <= ChannelLimits.backlogBytes && (try? backlog.grow(to: bytes, from: budget)) != nil
    }

    func wants(_ delivery: Subscriber.Delivery) -> Bool {
        topics.contains(delivery.pattern.map { Topic($0, .pattern) } ?? delivery.message.topic)
    }

    func hold(_ delivery: Subscriber.Delivery) {
        held.append(delivery)
        heldBytes += delivery.message.bytes
    }

    /// Returns false if they can be sent now. Those that find no room are lost, which ends the connection.
    func holdUntilConfirmed(_ deliveries: [Subscriber.Delivery]) -> Bool {
        guard unconfirmed != nil else { return false }
        unconfirmedBytes += deliveries.reduce(0) { $0 + $1.message.bytes }
        if reserve(backlog: unconfirmedBytes) { unconfirmed? += deliveries } else { subscriber.post(nil) }
        return true
    }

    func takeHeld() -> Subscriber.Delivery? {
        guard let delivery = held.popFirst() else { return nil }
        heldBytes -= delivery.message.bytes
        if held.isEmpty { held = CircularBuffer(initialCapacity: 0) }
        return delivery
    }

    func end() {
        events?.end()
        for topic in exchange(&topics, with: []) { hub?.remove(subscriber, from: topic) }
    }
}
