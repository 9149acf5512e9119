// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
import SynclineAccessCore
import SynclinePrimitives

/// A connection's inbox for messages. Any thread may fill it, and its loop empties it.
package final class Subscriber: Sendable {
    package typealias Delivery = (message: ChannelMessage, pattern: [UInt8]?)

    private struct Inbox {
        var deliveries: [Delivery] = []
        var bytes = 0
        var hasLoss = false
    }

    let login: Login
    private let inbox = Mutex(Inbox())
    private let receiver: NIOLoopBound<([Delivery], Bool) -> Void>

    /// - Parameter receive: What is given the messages on the loop, and whether later ones were lost.
    package init(as login: Login, on loop: any EventLoop, receive: @escaping ([Delivery], _ hasLoss: Bool) -> Void) {
        self.login = login
        receiver = NIOLoopBound(receive, eventLoop: loop)
    }

    /// Nil stands for lost messages, after which nothing is delivered.
    func post(_ delivery: Delivery?) {
        let isFirst = inbox.withLock { inbox in
            guard !inbox.hasLoss else { return false }
            let wasEmpty = inbox.deliveries.isEmpty
            if let delivery, inbox.bytes <= ChannelLimits.backlogBytes {
                inbox.deliveries.append(delivery)
                inbox.bytes += delivery.message.bytes
            } else {
                inbox.hasLoss = true
            }
            return wasEmpty
        }
        guard isFirst else { return }
        receiver.eventLoop.execute { [self] in
            let taken = inbox.withLock { inbox in
                defer { inbox = Inbox(hasLoss: inbox.hasLoss) }
                return inbox
            }
            receiver.value(taken.deliveries, taken.hasLoss)
        }
    }
}

/// The subscriptions of one node.
struct SubscriberTable {
    private typealias Table = [[UInt8]: [ObjectIdentifier: Subscriber]]

    private var channels: Table = [:]
    private var patterns: Table = [:]
    private var patternBytes = 0

    /// Returns false if the node has no room for another pattern.
    mutating func add(_ subscriber: Subscriber, to topic: Topic) -> Bool {
        guard topic.isPattern else {
            channels[topic.name, default: [:]][ObjectIdentifier(subscriber)] = subscriber
            return true
        }
        if patterns[topic.name] == nil {
            guard patternBytes + topic.name.count <= ChannelLimits.patternBytes else { return false }
            patternBytes += topic.name.count
        }
        patterns[topic.name, default: [:]][ObjectIdentifier(subscriber)] = subscriber
        return true
    }

    mutating func remove(_ subscriber: Subscriber, from topic: Topic) {
        /// Returns whether it was the last.
        func leave(_ table: inout Table) -> Bool {
            table[topic.name]?[ObjectIdentifier(subscriber)] = nil
            guard table[topic.name]?.isEmpty == true else { return false }
            table[topic.name] = nil
            if table.count < table.capacity / 16 { table = table.filter { _ in true } }
            return true
        }
        if !topic.isPattern { _ = leave(&channels) } else if leave(&patterns) { patternBytes -= topic.name.count }
    }

    /// Shows each subscriber that may read the channel, with its pattern, and returns their number.
    func visitReceivers(of channel: [UInt8], _ body: (Subscriber, [UInt8]?) -> Void) -> Int {
        let permission = Permission(.read, .channel, channel)
        var count = 0
        func visit(_ subscribers: Table.Value, by pattern: [UInt8]?) {
            for subscriber in subscribers.values where subscriber.login.may(permission) {
                body(subscriber, pattern)
                count += 1
            }
        }
        visit(channels[channel] ?? [:], by: nil)
        for (pattern, subscribers) in patterns where KeyPattern(pattern).matches(channel) {
            visit(subscribers, by: pattern)
        }
        return count
    }

    func tellOfLoss() {
        for subscribers in [channels.values, patterns.values].joined() {
            for subscriber in subscribers.values { subscriber.post(nil) }
        }
    }

    func answer(_ question: ChannelQuestion) -> ChannelReport {
        var names: [[UInt8]] = []
        switch question {
        case .subscribers(let asked): return ChannelReport(counts: asked.map { channels[$0]?.count ?? 0 })
        case .patterns: names = Array(patterns.keys)
        case .channels(let pattern):
            var steps = 16 * KeyFilter.steps
            for name in channels.keys {
                steps -= name.count * pattern.bytes.count
                guard steps >= 0 else { return ChannelReport(names: nil) }
                if pattern.matches(name) { names.append(name) }
            }
        }
        return ChannelReport(names: names.count <= ChannelLimits.listedNames ? names : nil)
    }
}
