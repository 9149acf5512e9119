// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineFormats
import SynclineLockCore
package import SynclinePrimitives
import SynclineQueueCore
package import SynclineRESP
package import SynclineServices

package enum PublishOperations {
    private static let name = QueueOperations.name
    private static let body = Field("body", .bytes()).means("The message, which may be empty.")
    private static let base64 = Field("body_base64", .base64).optional.httpOnly.instead(of: body)
        .means("The message in base 64, for bytes that are not text.")
    private static let key = Field("KEY k", .name(0...QueueLimits.keyBytes)).or("")
        .means("The ordering key. Messages of one key are delivered one at a time and in order.")
    static let delay = Field("DELAY ms", .integer(0...Int64(QueueLimits.delayMilliseconds))).or(0)
        .means("The time that must pass before the message is delivered.")
    static let moment = Field("AT unix-ms", json: "at_unix_ms", .delayUntil).optional.instead(of: delay)
        .means("The earliest moment of delivery, by the clock of the node that is asked.")
    private static let priority = Field("PRIORITY n", .count(0...QueueLimits.priorities - 1)).or(0)
        .means("The message's priority. Messages with a higher one are delivered first.")
    private static let ttl = Field("TTL ms", .number(0...QueueLimits.delayMilliseconds)).or(0)
        .means("The time after which the message expires; 0 takes the queue's setting.")
    private static let tenant = Field("TENANT t", .name(0...QueueLimits.tenantBytes)).or("")
        .means("The message's tenant. Tenants get fair shares of the deliveries.")
    private static let id = Field("ID dedup-id", .name(0...QueueLimits.dedupBytes)).or("")
        .means("The deduplication id. A second message with it is not stored within the queue's deduplication window.")
    private static let headers = Field("HEADER k v", json: "headers", .headers).or([])
        .means("The message's headers: up to \(QueueLimits.headers), of \(QueueLimits.headerBytes) bytes in all.")
    static let parts: [any AnyField] = [body, base64, key, delay, moment, priority, ttl, tenant, id, headers]

    private static let batch = 1...MessageID.perEntry
    private static let messages = Field("messages", FieldType.group("PublishMessage", parts, message).list(batch))
        .optional.httpOnly.means("Several messages in place of one, each with the fields above.")
    private static let bodies = Field("body", FieldType.bytes().list(batch)).means("The bodies, one for each message.")

    package static let lockName = Field("LOCK name", json: "name", .name(1...LockLimits.nameBytes))
        .means("The lock's name.")
    private static let lockGuard = FieldType.group("LockGuard", [lockName, CommonFields.token, CommonFields.namespace])
    {
        let name = try $0[lockName]
        return try LockGuard(namespace: $0[CommonFields.namespace], name: name, token: $0[CommonFields.token])
    }
    static let lock = Field("lock", lockGuard).optional
        .means("A lock that guards the request, which is refused unless the token belongs to a current holder.")

    private static let producerID = Field("PRODUCER id", json: "id", .name(1...QueueLimits.dedupBytes))
        .means("The producer's name.")
    private static let sequence = Field("SEQUENCE n", .number(1 ... .max))
        .means("A number that rises by one with each publish.")
    private static let producerSequence = FieldType.group("Producer", [producerID, sequence]) {
        try ProducerSequence(producer: $0[producerID], sequence: $0[sequence])
    }
    private static let producer = Field("producer", producerSequence).optional
        .means("The producer and its sequence number. A retry with the same two returns the first result.")
    private static let declares = Field("NODECLARE", json: "declare", .flag(meaning: false)).or(true)
        .means("Whether a publish creates a queue that does not exist. It does unless it says `NODECLARE` or `false`.")

    private static let ids = QueueMessageID.view.list

    static let all: [QueueDefinition] = [
        QueueDefinition("publish", "Stores a message on the disks of a majority and returns its id.")
            .note("A duplicate gets the id of the message that was stored first.")
            .note("To learn whether that has happened, use `QUEUE.OFFER`, or read `duplicates` in HTTP's answer.")
            .note("By HTTP, a body of a type such as `text/plain`, or no body at all, is the message itself.")
            .note("Only then do the other fields stand in the query, with objects as JSON text.")
            .command("QUEUE.PUBLISH", "write")
            .route(.post, "/v1/queues/{name}/messages", status: 201).body(.messages, raw: body)
            .takes([name] + parts + [messages, lock, producer, declares], publish)
            .answersRESP(QueueMessageID.view) { if case .published(let all) = $0 { all.first?.id } else { nil } }
            .answersHTTP(.pair(.named("ids", ids), .named("duplicates", ids))) { result, _ in
                guard case .published(let all) = result else { return nil }
                return (all.map(\.id), all.filter(\.isDuplicate).map(\.id))
            }
            .status(409, "The queue is full or paused, or the lock's token is out of date. Nothing was stored.")
            .status(413, "The message is too large. Nothing was stored."),
        QueueDefinition("offer", "Does what `QUEUE.PUBLISH` does, and also says whether it has stored the message.")
            .note("The status is `duplicate` if another message has its `ID`, and the answer has that message's id.")
            .note("It is `repeated` if an earlier sending with the same `PRODUCER` and `SEQUENCE` has stored it.")
            .command("QUEUE.OFFER", "write")
            .takes(
                [name, body, key, delay, moment, priority, ttl, tenant, id, headers, lock, producer, declares],
                publish
            )
            .answersRESP(.pair(.named("id", QueueMessageID.view), .named("status", PublishStatus.view))) {
                if case .published(let all) = $0 { all.first.map { ($0.id, $0.status) } } else { nil }
            },
        QueueDefinition("publishMany", "Stores several messages, all or none in each lane, and returns their ids.")
            .command("QUEUE.PUBLISHMANY", "write")
            .takes([name, bodies]) { given in
                try .publish(Publish(queue: given[name], messages: given[bodies].map { PublishMessage(body: $0) }))
            }
            .answersRESP(ids) { if case .published(let all) = $0 { all.map(\.id) } else { nil } },
    ]

    /// `QUEUE.PUBLISH name body` is a hot path, so it does not look for the options that it cannot have.
    package static func plain(_ command: RESPCommand) throws -> QueueOperation {
        let message = PublishMessage(body: try body.read(.bytes(command.argument(2))))
        return .publish(Publish(queue: try name.read(.bytes(command.argument(1))), messages: [message]))
    }

    private static func publish(_ given: Arguments) throws -> QueueOperation {
        if given.has(messages.info.id), let part = parts.first(where: { given.has($0.info.id) }) {
            throw BadRequest.notAllowed(part.info, reason: "it belongs to each of the messages")
        }
        let publish = try Publish(
            queue: given[name],
            messages: given[messages] ?? [message(given)],
            producer: given[producer],
            guardedBy: given[lock],
            declares: given[declares]
        )
        return .publish(publish)
    }

    static func message(_ given: Arguments) throws -> PublishMessage {
        let wait = try given[moment] ?? given[delay]
        return try PublishMessage(
            body: given[base64] ?? given[body],
            headers: given[headers],
            key: given[key],
            tenant: given[tenant],
            priority: UInt8(given[priority]),
            schedule: wait > 0 ? .after(milliseconds: wait) : .immediately,
            ttlMilliseconds: given[ttl],
            dedup: given[id]
        )
    }
}

extension FieldType<Int64> {
    /// A moment of the calendar as a delay by this node's clock, because the log knows only cluster time.
    fileprivate static let delayUntil: Self = integer(0 ... .max).map { moment, field in
        let now = max(0, WallClock.milliseconds)
        let latest = now + Int64(QueueLimits.delayMilliseconds)
        guard moment <= latest else { throw BadRequest.outOfRange(field, 0...latest) }
        return max(0, moment - now)
    }
}
