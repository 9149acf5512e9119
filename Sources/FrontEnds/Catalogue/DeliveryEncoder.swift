// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
package import SynclinePrimitives
import SynclineQueueCore
package import SynclineRESP
import SynclineReplica
package import SynclineServices

/// A specialised writer of deliveries and ids, which are hot paths. Their `view`s describe the same bytes.
package enum DeliveryEncoder {
    static let list = ReplyFormat(schema: .array(ReceivedMessage.view.schema), json: ReceivedMessage.view.list.json) {
        deliveries($0, into: &$1)
    }

    /// Writes each id as the answer to a publish of its own.
    package static func ids(_ messages: [PublishedMessage], into writer: inout RESPWriter) {
        ReplyBytes.write(into: &writer, capacity: messages.count * ReplyBytes.numberBytes) { reply in
            for message in messages { reply.bulk(message.id) }
        }
    }

    private static func deliveries(_ messages: [ReceivedMessage], into writer: inout RESPWriter) {
        writer.array(messages.count)
        for message in messages {
            ReplyBytes.write(into: &writer, capacity: room(for: message)) { delivery(message, into: &$0) }
        }
    }

    /// A delivery and its push have fewer than 48 parts beside the headers. Each takes no more than a number does,
    /// apart from the texts that clients have chosen.
    private static func room(for message: ReceivedMessage) -> Int {
        let letter = message.delivery.deadLetter.map { $0.reason.utf8.count + $0.origin.byteCount } ?? 0
        return (48 + 2 * message.content.headers.count) * ReplyBytes.numberBytes + message.content.storedBytes
            + message.delivery.key.byteCount + letter
    }

    private static func delivery(_ message: ReceivedMessage, into reply: inout ReplyBytes) {
        let delivery = message.delivery
        let dates = message.calendar
        reply.map(delivery.deadLetter == nil ? 12 : 13)
        reply.bulk("id")
        reply.bulk(message.id)
        reply.pair("receipt", delivery.receipt.description)
        reply.bulk("body")
        reply.bulk(message.content.body)
        reply.pair("attempts", delivery.attempt)
        reply.pair("key", delivery.key.text)
        reply.pair("published", delivery.published)
        reply.bulk("headers")
        reply.map(message.content.headers.count)
        for header in message.content.headers {
            reply.bulk(header.name)
            reply.bulk(header.value)
        }
        reply.pair("priority", UInt64(delivery.priority))
        reply.pair("lease_ms", delivery.leaseMilliseconds)
        reply.pair("cause", delivery.cause.word)
        if let letter = delivery.deadLetter {
            reply.bulk("dead_letter")
            reply.map(6)
            reply.pair("cause", letter.cause.word)
            reply.pair("reason", letter.reason)
            reply.pair("origin", letter.originQueue.text)
            reply.pair("attempts", letter.attempts)
            reply.pair("died", letter.died)
            reply.pair("died_at", dates.date(of: letter.died))
        }
        reply.pair("published_at", message.publishedDate)
        reply.pair("age_ms", message.publishedDate.map(WallClock.age(of:)))
    }

    /// Pushes one delivery to a subscriber.
    package static func push(_ message: ReceivedMessage, of queue: Name, into writer: inout RESPWriter) {
        ReplyBytes.write(into: &writer, capacity: room(for: message) + queue.byteCount) { reply in
            reply.push(3)
            reply.bulk("queue-message")
            reply.bulk(queue.text)
            delivery(message, into: &reply)
        }
    }

    /// Tells a subscriber that the server has ended its subscription.
    package static func pushEnd(of queue: Name, reason: String, into writer: inout RESPWriter) {
        writer.push(3)
        writer.bulk("queue-end")
        writer.bulk(queue.text)
        writer.bulk(reason)
    }
}
