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
    /// The budget for the messages that the client has not taken.
    var backlog = Reservation()
    /// The messages that wait for the principal's rate.
    private var held = CircularBuffer<Subscriber.Delivery>(initialCapacity: 0)
    private(set) var heldBytes = 0
    private let subscriber: Subscriber
    /// Without it, the connection gets only what the node itself publishes.
    private let hub: ChannelHub?
    private let budget: RequestBudget
    private var bytes = 0
    private var reservation = Reservation()

    init(_ subscriber: Subscriber, at hub: ChannelHub?, budget: RequestBudget) {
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
        if !topic.isOfNode { try hub?.add(subscriber, to: topic) }
        topics.insert(topic)
        bytes += topic.name.count + Self.topicBytes
    }

    func remove(_ topic: Topic) {
        guard topics.remove(topic) != nil else { return }
        hub?.remove(subscriber, from: topic)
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
        topics.contains(Topic(delivery.pattern ?? delivery.message.channel, isPattern: delivery.pattern != nil))
    }

    func hold(_ delivery: Subscriber.Delivery) {
        held.append(delivery)
        heldBytes += delivery.message.bytes
    }

    func takeHeld() -> Subscriber.Delivery? {
        guard let delivery = held.popFirst() else { return nil }
        heldBytes -= delivery.message.bytes
        if held.isEmpty { held = CircularBuffer(initialCapacity: 0) }
        return delivery
    }

    func end() {
        for topic in exchange(&topics, with: []) { hub?.remove(subscriber, from: topic) }
    }
}
