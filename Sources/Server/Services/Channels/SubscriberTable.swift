// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
import SynclineAccessCore
package import SynclineLoopSupport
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
    private let budget: RequestBudget
    private let inbox = Mutex(Inbox())
    private let receiver: NIOLoopBound<([Delivery], Bool) -> Void>

    /// - Parameter receive: What is given the messages on the loop, and whether later ones were lost.
    package init(
        as login: Login,
        on loop: any EventLoop,
        budget: RequestBudget = RequestBudget(),
        receive: @escaping ([Delivery], _ hasLoss: Bool) -> Void
    ) {
        self.login = login
        self.budget = budget
        receiver = NIOLoopBound(receive, eventLoop: loop)
    }

    var loop: any EventLoop { receiver.eventLoop }

    /// Calls `work` on its loop, after that has read its sockets.
    func takeTurn(_ work: @escaping @Sendable () -> Void) {
        receiver.eventLoop.execute { [budget, loop = receiver.eventLoop] in budget.turns(on: loop).take(work) }
    }

    /// Nil stands for lost messages, after which nothing is delivered.
    package func post(_ delivery: Delivery?) {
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
    private typealias Table = [Topic: [ObjectIdentifier: Subscriber]]

    /// The patterns of one principal, each with the number of its subscribers.
    private struct Account {
        var patterns: [[UInt8]: Int] = [:]
        var weight = 0
    }

    /// What it takes to turn to the next pattern, in comparisons.
    private static let stepsPerPattern = 16

    private var channels: Table = [:]
    private var patterns: Table = [:]
    private var patternWeight = 0
    private var accounts: [String: Account] = [:]

    var anyPatternSubscriber: Subscriber? { patterns.first?.value.first?.value }

    /// Those with the most subscribers, found without sorting them all.
    var uses: [ChannelUse] {
        var found: [ChannelUse] = []
        var least = 0
        for (topic, subscribers) in [channels, patterns].joined() where subscribers.count > least {
            found.append(ChannelUse(topic: topic, subscribers: subscribers.count))
            guard found.count == 2 * ChannelUse.limit else { continue }
            found = Array(found.sorted { $0.subscribers > $1.subscribers }.prefix(ChannelUse.limit))
            least = found[ChannelUse.limit - 1].subscribers
        }
        return found
    }

    /// Returns the most comparisons that the patterns take for a channel.
    func steps(toMatch channel: [UInt8]) -> Int { patternWeight * (channel.count + Self.stepsPerPattern) }

    /// - Precondition: The subscriber does not have the topic yet.
    mutating func add(_ subscriber: Subscriber, to topic: Topic) throws(Problem) {
        guard topic.isPattern else {
            return channels[topic, default: [:]][ObjectIdentifier(subscriber)] = subscriber
        }
        let principal = subscriber.login.name
        let own = accounts[principal]?.patterns[topic.name] == nil ? topic.weight : 0
        let common = patterns[topic] == nil ? topic.weight : 0
        guard own + (accounts[principal]?.weight ?? 0) <= ChannelLimits.patternWeight else {
            throw .tooManyPatterns(of: "a principal", limit: ChannelLimits.patternWeight)
        }
        guard common + patternWeight <= ChannelLimits.nodePatternWeight else {
            throw .tooManyPatterns(of: "all principals", limit: ChannelLimits.nodePatternWeight)
        }
        accounts[principal, default: Account()].weight += own
        accounts[principal]?.patterns[topic.name, default: 0] += 1
        patternWeight += common
        patterns[topic, default: [:]][ObjectIdentifier(subscriber)] = subscriber
    }

    mutating func remove(_ subscriber: Subscriber, from topic: Topic) {
        /// Returns whether it was the last.
        func leave(_ table: inout Table) -> Bool {
            table[topic]?[ObjectIdentifier(subscriber)] = nil
            guard table[topic]?.isEmpty == true else { return false }
            table.removeAndShrink(topic)
            return true
        }
        guard topic.isPattern else { return _ = leave(&channels) }
        if leave(&patterns) { patternWeight -= topic.weight }
        let principal = subscriber.login.name
        accounts[principal]?.patterns[topic.name]? -= 1
        guard accounts[principal]?.patterns[topic.name] == 0 else { return }
        accounts[principal]?.patterns.removeAndShrink(topic.name)
        accounts[principal]?.weight -= topic.weight
        if accounts[principal]?.weight == 0 { accounts[principal] = nil }
    }

    /// Shows each subscriber that may read the channel, with its pattern, and returns their number.
    func visitReceivers(of channel: Topic, _ body: (Subscriber, [UInt8]?) -> Void) -> Int {
        let permission = Permission(.read, .channel, channel.name)
        var count = 0
        func visit(_ subscribers: Table.Value, by pattern: [UInt8]?) {
            for subscriber in subscribers.values where subscriber.login.may(permission) {
                body(subscriber, pattern)
                count += 1
            }
        }
        visit(channels[channel] ?? [:], by: nil)
        guard channel.kind == .channel else { return count }
        for (pattern, subscribers) in patterns where KeyPattern(pattern.name).matches(channel.name) {
            visit(subscribers, by: pattern.name)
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
        case .subscribers(let asked, let areSharded):
            return ChannelReport(
                counts: asked.map { channels[Topic($0, areSharded ? .shardChannel : .channel)]?.count ?? 0 }
            )
        case .receivers(let topic): return ChannelReport(counts: [visitReceivers(of: topic) { _, _ in }])
        case .keyEvents: break
        case .patterns: names = patterns.keys.map(\.name)
        case .channels(let pattern, let areSharded):
            var steps = 16 * KeyFilter.steps
            for name in channels.keys.lazy.filter({ ($0.kind == .shardChannel) == areSharded }).map(\.name) {
                steps -= name.count * pattern.bytes.count
                guard steps >= 0 else { return ChannelReport(names: nil) }
                if pattern.matches(name) { names.append(name) }
            }
        }
        return ChannelReport(names: names.count <= ChannelLimits.listedNames ? names : nil)
    }
}

extension Dictionary {
    fileprivate mutating func removeAndShrink(_ key: Key) {
        self[key] = nil
        if count < capacity / 16 { self = filter { _ in true } }
    }
}

extension Problem {
    fileprivate static func tooManyPatterns(of owner: String, limit: Int) -> Problem {
        let text = "the patterns of \(owner) at a node may have \(limit) bytes behind their first * or ["
        return Problem(.limit, "\(text), and each counts as one at least, so use fewer")
    }
}
