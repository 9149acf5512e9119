// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineReplica
import SynclineServices

/// The queues whose messages are pushed to a connection, and the messages that its client has not settled.
final class Subscriptions {
    /// One connection may subscribe to this many queues.
    static let maxSubscriptions = 64
    /// One batch of pushes has at most this many messages, and about this many bytes.
    private static let batchCount = 64
    private static let batchBytes: UInt64 = 1 << 20
    private static let pollMilliseconds: UInt64 = 60_000
    private static let retryDelay = TimeAmount.milliseconds(500)

    /// The connection, which releases this object when it ends its pushes.
    private let connection: any PushTarget
    private let caller: Caller
    private let countChanged: () -> Void
    private var subscriptions: [Subscription] = []
    private var unsettled = UnsettledMessages()

    init(_ connection: any PushTarget, _ caller: Caller, countChanged: @escaping () -> Void) {
        (self.connection, self.caller, self.countChanged) = (connection, caller, countChanged)
    }

    var count: Int { subscriptions.count }

    // MARK: Beginning and ending

    /// Returns the new subscription, which is to be pumped behind the reply.
    func add(_ terms: Receive) throws(RedisError) -> Subscription {
        guard !subscriptions.contains(where: { $0.terms.queue == terms.queue }) else {
            throw RedisError("the connection is subscribed to '\(terms.queue)'; QUEUE.UNSUBSCRIBE it first")
        }
        guard count < Self.maxSubscriptions else {
            throw RedisError(line: "LIMIT a connection may subscribe to \(Self.maxSubscriptions) queues")
        }
        let subscription = Subscription(terms)
        subscriptions.append(subscription)
        countChanged()
        return subscription
    }

    func remove(_ queue: Name) {
        guard let position = subscriptions.firstIndex(where: { $0.terms.queue == queue }) else { return }
        end(subscriptions.remove(at: position))
        countChanged()
    }

    private func end(_ subscription: Subscription) {
        subscription.hasEnded = true
        subscription.retry?.cancel()
        subscription.retry = nil
        if let call = subscription.call { caller.cancel(call) }
        subscription.call = nil
        unsettled.expire(subscription, at: loopTime)
    }

    /// Nobody will settle what was pushed: it returns at once and counts as no attempt.
    func end() {
        for subscription in exchange(&subscriptions, with: []) { end(subscription) }
        for (queue, all) in unsettled.removeAll(at: loopTime) { caller.giveBack(inParts: all, of: queue) }
    }

    private var loopTime: NIODeadline { caller.now }

    // MARK: Pushing

    /// Keeps a receive waiting, as far as credit and the socket allow.
    func pump(_ subscription: Subscription) {
        guard !subscription.hasEnded, !subscription.isReceiving, subscription.retry == nil, mayPush else { return }
        let free = subscription.credit
        guard free > 0 else { return awaitLease(subscription) }
        guard isPaid(subscription) else { return }
        var receive = subscription.terms
        receive.count = UInt64(min(free, Self.batchCount))
        receive.maxBytes = Self.batchBytes
        receive.waitMilliseconds = Self.pollMilliseconds
        subscription.isReceiving = true
        let call = caller.perform(.receive(receive), as: "QUEUE.SUBSCRIBE") { result in
            subscription.isReceiving = false
            subscription.call = nil
            self.received(result, subscription)
        }
        if subscription.isReceiving { subscription.call = call }
    }

    /// A receive waits its turn as a command does. If it waited until there is no debt, a busy connection of the same
    /// principal would starve it.
    private func isPaid(_ subscription: Subscription) -> Bool {
        guard let bucket = connection.rateBucket else { return true }
        let now = loopTime
        let due = subscription.heldUntil ?? now + min(bucket.charge(operations: 1, at: now), CommandGate.longestHold)
        subscription.heldUntil = due > now ? due : nil
        if due > now { pumpLater(subscription, after: due - now) }
        return due <= now
    }

    func pumpAll() { for subscription in subscriptions { pump(subscription) } }

    private var mayPush: Bool { connection.takesPushes && connection.hasRoomForAnswers }

    private func received(_ result: QueueResult, _ subscription: Subscription) {
        switch result {
        case .received(let messages):
            // An ended one's receive was cancelled, and what it got was given back by the service.
            guard !subscription.hasEnded else { return }
            guard !messages.isEmpty else { return pumpLater(subscription, after: .zero) }
            let now = loopTime
            connection.deliver { for message in messages { push(message, subscription, at: now, into: &$0) } }
            pump(subscription)
        case .failed(let response):
            guard !subscription.hasEnded else { return }
            failed(response, subscription)
        case .denied(let problem): if !subscription.hasEnded { end(subscription, reason: problem.line) }
        default: break
        }
    }

    private func push(
        _ message: ReceivedMessage,
        _ subscription: Subscription,
        at now: NIODeadline,
        into writer: inout RESPWriter
    ) {
        let lease = TimeAmount.milliseconds(Int64(clamping: message.delivery.leaseMilliseconds))
        DeliveryEncoder.push(message, of: subscription.terms.queue, into: &writer)
        unsettled.add(message.delivery.receipt, of: subscription, until: now + lease)
    }

    /// A temporary failure is retried. When the queue or the consumer no longer exists, the subscription ends and the
    /// client is told.
    private func failed(_ response: Response, _ subscription: Subscription) {
        switch response.queueRefusal {
        case nil, .noCredit, .lanes, .limit, .cancelled: pumpLater(subscription, after: Self.retryDelay)
        case .some: end(subscription, reason: Problem(response)?.line ?? "ERR")
        }
    }

    private func end(_ subscription: Subscription, reason: String) {
        remove(subscription.terms.queue)
        connection.deliver { DeliveryEncoder.pushEnd(of: subscription.terms.queue, reason: reason, into: &$0) }
    }

    private func pumpLater(_ subscription: Subscription, after delay: TimeAmount) {
        guard !subscription.hasEnded, subscription.retry == nil, let loop = connection.eventLoop else { return }
        subscription.retry = loop.assumeIsolated().scheduleTask(in: delay) {
            subscription.retry = nil
            self.pump(subscription)
        }
    }

    /// No credit is left: it comes back with a settlement, or when a lease has run out.
    private func awaitLease(_ subscription: Subscription) {
        let now = loopTime
        let earliest = unsettled.expire(subscription, at: now)
        if subscription.credit > 0 { return pump(subscription) }
        guard let earliest else { return }
        pumpLater(subscription, after: earliest - now + .milliseconds(1))
    }

    /// Gives credit back for what the client settled, on this connection.
    func settled(_ settle: Settle, _ outcomes: [SettleOutcome]) {
        guard !unsettled.isEmpty else { return }
        var touched: [Subscription] = []
        for (receipt, outcome) in zip(settle.receipts, outcomes)
        where outcome == .done || outcome == .gone || outcome == .stale {
            if case .extend(let milliseconds) = settle.settlement, outcome == .done {
                unsettled.extend(receipt, until: loopTime + .milliseconds(Int64(clamping: milliseconds)))
            } else if let subscription = unsettled.remove(receipt), !touched.contains(where: { $0 === subscription }) {
                touched.append(subscription)
            }
        }
        for subscription in touched {
            // It may be waiting for a lease to run out.
            subscription.retry?.cancel()
            subscription.retry = nil
            pump(subscription)
        }
    }
}

extension Caller {
    func giveBack(inParts receipts: [Receipt], of queue: Name) {
        for start in stride(from: 0, to: receipts.count, by: QueueLimits.receipts) {
            giveBack(Array(receipts[start...].prefix(QueueLimits.receipts)), of: queue)
        }
    }
}
