// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineSecrets

/// A message that a client sends, checked as far as that is possible without its queue's labels.
struct OutgoingMessage {
    /// The size of the largest message, and of the largest batch.
    static let maxBytes = 1 << 20
    /// The number of tenants that the groups of a standard queue share, which is as many as a queue takes.
    private static let tenants = UInt64(QueueLimits().tenantsPerQueue)

    private var message: PublishMessage
    private let attributes: [MessageAttribute]
    private let system: [MessageAttribute]
    private var delaySeconds: UInt64?
    let byteCount: Int

    init(_ given: Parameters, isFIFO: Bool, sender: String?, trace: String? = nil) throws {
        let body = try given.required("MessageBody")
        guard body.isXMLText else {
            let allowed = "#x9, #xA, #xD, #x20 to #xD7FF, #xE000 to #xFFFD and #x10000 to #x10FFFF"
            throw SQSError(.invalidContents, "Invalid characters found. MessageBody may contain only \(allowed).")
        }
        let fields = try given.map("MessageAttributes")
        guard fields.count <= MessageAttribute.maxCount else {
            throw SQSError.invalid("MessageAttributes", mustBe: "at most \(MessageAttribute.maxCount)")
        }
        attributes = try fields.map(MessageAttribute.init)
        system = try given.map("MessageSystemAttributes").map(MessageAttribute.init)
        guard system.allSatisfy({ $0.name == "AWSTraceHeader" && $0.type == "String" }) else {
            throw SQSError.invalid("MessageSystemAttributes", mustBe: "only AWSTraceHeader, of the type String")
        }
        byteCount = attributes.reduce(body.utf8.count) { $0 + $1.byteCount }
        delaySeconds = try given.number("DelaySeconds", QueueAttribute.delays)
        message = PublishMessage(body: Array(body.utf8), headers: attributes.flatMap(\.headers))
        if let trace = system.first { note(ReservedHeader.trace, trace.value) }
        if let sender { note(ReservedHeader.sender, Array(sender.utf8)) }
        try place(given, isFIFO: isFIFO)
        let headerBytes = message.headers.reduce(0) { $0 + $1.name.utf8.count + $1.value.count }
        guard headerBytes <= QueueLimits.headerBytes else {
            throw SQSError.invalid("MessageAttributes", mustBe: "at most \(QueueLimits.headerBytes) bytes together")
        }
        // A proxy may have added the trace, so it must not get the message refused.
        if system.isEmpty, let trace,
            headerBytes + ReservedHeader.trace.utf8.count + trace.utf8.count <= QueueLimits.headerBytes
        {
            note(ReservedHeader.trace, Array(trace.utf8))
        }
    }

    private mutating func note(_ name: String, _ value: [UInt8]) {
        message.headers.append(MessageHeader(name: name, value: value))
    }

    private mutating func place(_ given: Parameters, isFIFO: Bool) throws {

        let group = try given.id("MessageGroupId")
        let dedup = try given.id("MessageDeduplicationId")
        if isFIFO {
            guard delaySeconds.take() ?? 0 == 0 else {
                throw SQSError.invalid(
                    "DelaySeconds",
                    mustBe: "0 for a message of a FIFO queue, where only the queue has a delay"
                )
            }
            (message.key, message.dedup) = (group ?? "", dedup ?? "")
        } else if dedup != nil {
            throw SQSError.invalid("MessageDeduplicationId", mustBe: "left out unless the queue is a FIFO queue")
        } else if let group {
            note(ReservedHeader.group, Array(group.text.utf8))
            message.tenant = Name(String(StableHash.point(of: group) % Self.tenants))
        }
    }

    var hasGroup: Bool { message.key.byteCount > 0 }

    func lacksDedup(in queue: QueueProfile) -> Bool {
        hasGroup && message.dedup.byteCount == 0 && !queue.deduplicatesByContent
    }

    func stored(in queue: QueueProfile) -> PublishMessage {
        var stored = message
        let delay = delaySeconds ?? queue.delaySeconds
        if delay > 0 { stored.schedule = .after(milliseconds: Int64(delay) * 1_000) }
        guard hasGroup else { return stored }
        if stored.dedup.byteCount == 0 { stored.dedup = Name(Cryptography.sha256(stored.body).hexadecimal) }
        if queue.deduplicatesByGroup { stored.dedup = Name("\(stored.key) \(stored.dedup)") }
        return stored
    }

    func confirmation(_ uuid: MessageUUID, mark: UInt32) -> Fields {
        Fields(
            ("MessageId", .string(uuid.text(mark: mark))),
            ("MD5OfMessageBody", .string(Cryptography.md5(message.body).hexadecimal)),
            ("MD5OfMessageAttributes", .text(attributes.digest)),
            ("MD5OfMessageSystemAttributes", .text(system.digest)),
            ("SequenceNumber", .text(hasGroup ? String(uuid.id.rawValue) : nil))
        )
    }
}
