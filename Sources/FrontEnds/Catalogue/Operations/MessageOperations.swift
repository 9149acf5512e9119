// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

/// The operations that receive messages and look at them.
enum MessageOperations {
    private static let name = QueueOperations.name
    private static let count = Field("COUNT n", .number(1...QueueLimits.receiveCount)).or(1)
        .means("The maximum number of messages to deliver.")
    private static let wait = Field("WAIT ms", .number(0...QueueLimits.waitMilliseconds)).or(0)
        .means("The time that the request waits for a first message.")
    private static let lease = Field("LEASE ms", .number(QueueLimits.leaseMilliseconds)).optional
        .means("The time for which the deliveries are leased. The queue's setting is the default.")
    private static let mostBytes: UInt64 = 8 << 20
    /// The default for RESP. It is lower, so that the answers of pipelined commands do not fill the node's memory.
    private static let respBytes: UInt64 = 1 << 20
    private static let perKey = Field("PERKEY n", json: "per_key", .number(1...QueueLimits.receiveCount)).or(1).means(
        "The most messages of one key. Nobody gets more of that key until all of them are settled."
    )
    private static let bytes = Field("MAXBYTES n", json: "max_bytes", .number(1...mostBytes)).optional.means(
        "The answer's limit in bytes. It stops before the message that would exceed this, but it has at least one. "
            + "The default is \(respBytes >> 20) MiB by RESP and \(mostBytes >> 20) MiB by HTTP."
    )
    private static let consumer = Field("CONSUMER id", .name(0...QueueLimits.nameBytes)).or("")
        .means("The consumer to which the deliveries belong. They return when it ends.")
    private static let receiveID = Field("ID id", .name(0...QueueLimits.attemptBytes)).or("")
        .means("An id of your choice, by which the receive can be recalled if its answer is lost.")
    private static let recalledID = Field("id", .name(1...QueueLimits.attemptBytes)).means("The receive's id.")
    private static let credit = Field("CREDIT n", .number(1...QueueLimits.receiveCount)).or(32)
        .means("The maximum number of pushed messages that are unsettled at a time.")
    private static let state = Field("STATE", .word(MessageState.self)).or(.ready)
        .means("The state of the messages to show.")
    private static let pageSize = Field("COUNT n", json: "limit", .count(1...100)).or(10)
        .means("The maximum number of messages to show.")
    private static let after = Field("AFTER id", .messageID).optional
        .means("The id of a message. Those that follow it in its state are shown.")
    private static let id = Field("id", .messageID)
        .means("The message's id, such as 1205-0, or 1205-0-3 in lane 3.")
    private static let anyID = Field("id", FieldType<String>.text().map { try AnyMessageID($0, $1) }).means(
        "The message's id, or the UUID that SQS shows."
    )

    static let all: [QueueDefinition] = [
        QueueDefinition("receive", "Leases messages to the caller, or returns none if none came in time.")
            .note("Settle each message before its lease runs out, or it is delivered again.")
            .command("QUEUE.RECEIVE", "write blocking").route(.post, "/v1/queues/{name}/receive")
            .takes([name, count, wait, lease, bytes, consumer, perKey, receiveID]) { try receive($0[count], $0) }
            .answers(.single(.named("messages", DeliveryEncoder.list))) {
                if case .received(let messages) = $0 { messages } else { nil }
            },
        QueueDefinition("recallReceive", "Ends a receive, and returns its messages without counting an attempt.")
            .note("It does nothing after five minutes, or once one of those deliveries has ended or been extended.")
            .command("QUEUE.RECALL", "write").route(.delete, "/v1/queues/{name}/receives/{id}")
            .takes([name, recalledID]) { given in
                var receive = try Receive(queue: given[name], count: 0)
                receive.terms = try ReceiveTerms(perKey: 1, attempt: given[recalledID])
                receive.terms?.onlyRepeats = true
                return .receive(receive)
            }
            .answersHTTP(.single(.name("id"))) { try $1[recalledID] },
        // The connection repeats this receive for as long as the subscription lasts, and it writes the answer itself.
        QueueDefinition("subscribe", "Pushes messages as they come and returns the number of subscriptions.")
            .note("It needs RESP3. A push is `queue-message`, the queue and a delivery.")
            .note("When the server ends the subscription, it pushes `queue-end`, the queue and the reason.")
            .command("QUEUE.SUBSCRIBE", "pubsub")
            .takes([name, credit, lease, consumer]) { try receive($0[credit], $0) }
            .answersRESP(Int.view) { _ in nil },
        QueueDefinition("peek", "Shows the first messages in a state without taking them.")
            .command("QUEUE.PEEK", "readonly").route(.get, "/v1/queues/{name}/messages").everywhere
            .takes([name, state, pageSize, after]) {
                try .peek($0[name], $0[state], after: $0[after], limit: $0[pageSize])
            }
            .answers(.single(.named("messages", PeekedMessage.view.list))) {
                if case .messages(let messages) = $0 { messages } else { nil }
            },
        QueueDefinition("getMessage", "Shows one message in any state.")
            .command("QUEUE.GET", "readonly").route(.get, "/v1/queues/{name}/messages/{id}")
            .takes([name, anyID]) { given in
                switch try given[anyID] {
                case .own(let id): try .message(given[name], id)
                case .uuid(let uuid, _): try .find(given[name], uuid)
                }
            }
            .answers(PeekedMessage.view) { if case .message(let message) = $0 { message } else { nil } }
            .absent(when: "the queue has no such message") { try noMessage($0[anyID]) },
        QueueDefinition("cancelMessage", "Removes a message that is not in flight and tells whether it existed.")
            .note("Its deduplication id is free again.")
            .command("QUEUE.CANCEL", "write").route(.delete, "/v1/queues/{name}/messages/{id}").everywhere
            .takes([name, id]) { try .cancel($0[name], $0[id]) }
            .answersRESP(Bool.view, isCancelled)
            .answersHTTP(.single(.flag("cancelled"))) { result, given in
                let isDone = try isCancelled(result)
                if isDone == false { throw try noMessage(given[id]) }
                return isDone
            }
            .status(404, "The queue has no such message.").status(409, "A consumer has the message, or it is moving."),
    ]

    private static func receive(_ count: UInt64, _ given: Arguments) throws -> QueueOperation {
        var receive = try Receive(
            queue: given[name],
            consumer: given[consumer],
            count: count,
            maxBytes: given[bytes] ?? (given.frontEnd == .resp ? respBytes : mostBytes),
            leaseMilliseconds: given[lease] ?? 0,
            waitMilliseconds: given[wait]
        )
        let terms = try ReceiveTerms(perKey: UInt16(given[perKey]), attempt: given[receiveID])
        if terms != ReceiveTerms(perKey: 1) { receive.terms = terms }
        return .receive(receive)
    }

    private static func isCancelled(_ result: QueueResult) throws -> Bool? {
        guard case .cancelled(let outcome) = result else { return nil }
        guard outcome == .inFlight else { return outcome == .cancelled }
        throw Problem(
            .inFlight,
            "a consumer has the message, or it is moving to another queue; "
                + "it was not cancelled; try again if it comes back"
        )
    }

    private static func noMessage(_ id: some CustomStringConvertible) -> Problem {
        let reasons = "it was acknowledged, expired, was removed or never existed"
        return Problem(.noMessage, "the queue has no message '\(id)': \(reasons)")
    }
}

extension FieldType<QueueMessageID> {
    static let messageID: Self = FieldType<String>.text().map { try read($0, $1) }

    fileprivate static func read(_ text: String, _ field: FieldInfo) throws -> QueueMessageID {
        if text.utf8.count <= 64, let id = QueueMessageID(text) { return id }
        throw BadRequest.notAllowed(field, reason: "'\(text.prefix(48))' is not a message id such as 1205-0")
    }
}

private enum AnyMessageID: CustomStringConvertible {
    case own(QueueMessageID)
    case uuid(MessageUUID, text: String)

    init(_ text: String, _ field: FieldInfo) throws {
        self = try MessageUUID(text).map { .uuid($0, text: text) } ?? .own(FieldType<QueueMessageID>.read(text, field))
    }

    var description: String {
        switch self {
        case .own(let id): id.description
        case .uuid(_, let text): text
        }
    }
}
