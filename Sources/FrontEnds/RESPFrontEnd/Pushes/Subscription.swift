// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

/// A queue whose messages are pushed to the connection. One receive waits for it as long as it has credit left and the
/// client takes what it is sent.
final class Subscription {
    /// The terms of each receive, whose count is the most messages that may be unsettled at once.
    let terms: Receive
    fileprivate var unsettled = 0
    /// The receive that waits.
    var call: QueueCall?
    var isReceiving = false
    /// The timer that resumes the subscription after a failure, or when a lease runs out.
    var retry: Scheduled<Void>?
    /// The time until which a rate limit holds the next receive, which has been charged.
    var heldUntil: NIODeadline?
    var hasEnded = false

    init(_ terms: Receive) { self.terms = terms }

    var credit: Int { Int(terms.count) - unsettled }
}

/// The pushed messages that a client has not settled, each of which takes credit from its subscription.
struct UnsettledMessages {
    /// Each message's subscription, and the time by which its lease has certainly run out.
    private var messages: [Receipt: (subscription: Subscription, deadline: NIODeadline)] = [:]

    var isEmpty: Bool { messages.isEmpty }

    mutating func add(_ receipt: Receipt, of subscription: Subscription, until deadline: NIODeadline) {
        subscription.unsettled += 1
        messages[receipt] = (subscription, deadline)
    }

    mutating func extend(_ receipt: Receipt, until deadline: NIODeadline) { messages[receipt]?.deadline = deadline }

    /// Returns the subscription that has got credit back.
    @discardableResult
    mutating func remove(_ receipt: Receipt) -> Subscription? {
        let subscription = messages.removeValue(forKey: receipt)?.subscription
        subscription?.unsettled -= 1
        return subscription
    }

    /// Removes the messages whose leases have run out, and returns when the next one does.
    @discardableResult
    mutating func expire(_ subscription: Subscription, at now: NIODeadline) -> NIODeadline? {
        var next: NIODeadline?
        for (receipt, message) in messages where message.subscription === subscription {
            if message.deadline <= now {
                remove(receipt)
            } else {
                next = min(next ?? message.deadline, message.deadline)
            }
        }
        return next
    }

    /// Returns what is to be given back, by queue. What belongs to a consumer session stays with it, because it may
    /// resume on another connection.
    mutating func removeAll(at now: NIODeadline) -> [Name: [Receipt]] {
        var receipts: [Name: [Receipt]] = [:]
        for (receipt, message) in exchange(&messages, with: [:])
        where message.deadline > now && message.subscription.terms.consumer.byteCount == 0 {
            receipts[message.subscription.terms.queue, default: []].append(receipt)
        }
        return receipts
    }
}
