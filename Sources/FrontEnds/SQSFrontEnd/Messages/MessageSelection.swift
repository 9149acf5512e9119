// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineSecrets
import SynclineServices

/// The attributes that a receive asks for, and the form that its messages take.
struct MessageSelection {
    private static let encoding = MessageAttribute(
        name: "Syncline.Encoding",
        type: "String",
        value: Array("base64".utf8)
    )

    private let system: [String]
    private let patterns: [String]
    private let isFIFO: Bool

    init(_ given: Parameters, isFIFO: Bool) throws {
        system = try given.names("AttributeNames") + given.names("MessageSystemAttributeNames")
        (patterns, self.isFIFO) = (try given.names("MessageAttributeNames"), isFIFO)
    }

    func show(_ message: ReceivedMessage, at site: Site, mark: UInt32) -> JSONValue {
        let (bytes, headers) = (message.content.body, message.content.headers)
        let text = String(xmlText: bytes)
        let body = text ?? Base64.encode(bytes)
        // A consumer that has not asked for this attribute would still need it to read the body.
        var attributes = text == nil ? [Self.encoding] : []
        for header in headers where selects(header.name) && !attributes.contains(where: { $0.name == header.name }) {
            if let attribute = MessageAttribute(header, among: headers) { attributes.append(attribute) }
        }
        let fields = Fields(
            ("MessageId", .string(message.uuid.text(mark: mark))),
            ("ReceiptHandle", .string(message.delivery.receipt.description)),
            ("MD5OfBody", .string(Cryptography.md5(text == nil ? Array(body.utf8) : bytes).hexadecimal)),
            ("Body", .string(body)),
            ("Attributes", system.isEmpty ? nil : JSONValue.object(systemAttributes(message, site)).unlessEmpty),
            ("MD5OfMessageAttributes", .text(attributes.digest)),
            ("MessageAttributes", JSONValue.object(attributes.map(\.field)).unlessEmpty)
        )
        return .object(fields)
    }

    private func selects(_ name: String) -> Bool {
        patterns.contains {
            $0 == "All" || $0 == "*" || $0 == name || $0.hasSuffix(".*") && name.utf8.starts(with: $0.utf8.dropLast(2))
        }
    }

    private func systemAttributes(_ message: ReceivedMessage, _ site: Site) -> Fields {
        let (delivery, headers, wantsAll) = (message.delivery, message.content.headers, system.contains("All"))
        var fields = Fields()
        func add(_ name: String, _ value: @autoclosure () -> String?) {
            if wantsAll || system.contains(name), let value = value(), !value.isEmpty {
                fields.append(.init(name, .string(value)))
            }
        }
        // Clients take both dates for granted, also while the shard does not know the calendar yet.
        func date(_ known: UInt64?) -> String { String(known ?? UInt64(clamping: WallClock.milliseconds)) }
        add("SenderId", headers.text(ReservedHeader.sender) ?? Principal.defaultName)
        add("SentTimestamp", date(message.publishedDate))
        add("ApproximateReceiveCount", String(delivery.attempt + (delivery.deadLetter?.attempts ?? 0)))
        add("ApproximateFirstReceiveTimestamp", date(message.firstDeliveredDate))
        add("AWSTraceHeader", headers.text(ReservedHeader.trace))
        add("DeadLetterQueueSourceArn", delivery.deadLetter.map { site.arn(of: $0.originQueue) })
        add("MessageGroupId", isFIFO ? message.content.key.text : headers.text(ReservedHeader.group))
        guard isFIFO else { return fields }
        let dedup = message.content.dedup.text
        add("MessageDeduplicationId", String(dedup.trimmingPrefix("\(message.content.key) ")))
        add("SequenceNumber", String(delivery.id.rawValue))
        return fields
    }
}
