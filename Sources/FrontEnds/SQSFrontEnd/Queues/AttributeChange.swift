// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore

/// The attributes that a request sets, checked and put into the queues' own terms.
struct AttributeChange {
    private let queue: Name
    private(set) var named: [QueueAttribute] = []
    private(set) var amendment = QueueAmendment()

    init(_ parameters: Parameters, of queue: Name) throws {
        self.queue = queue
        for (name, text) in try parameters.texts("Attributes") {
            let attribute = try QueueAttribute(named: name)
            guard queue.isFIFO || !attribute.isForFIFO else {
                throw SQSError(.attributeName, "Only a FIFO queue has it.").led(by: "Unknown Attribute \(name)")
            }
            try set(attribute, to: text)
            named.append(attribute)
        }
        amendment.labels[QueueAttribute.lastModifiedTimestamp.rawValue] = String(WallClock.now().seconds)
    }

    /// The dead-letter queue, if the request names one.
    var target: Name? { amendment.deadLetter == "" ? nil : amendment.deadLetter }

    /// Returns the queue as the change would leave it.
    func applied(to view: QueueView) -> QueueView {
        var changed = view
        changed.settings = amendment.applied(to: view.settings)
        for name in amendment.removedLabels { changed.labels[name] = nil }
        for label in amendment.labels.entries { changed.labels[label.name] = label.value }
        return changed
    }

    private mutating func set(_ attribute: QueueAttribute, to text: String) throws {
        let name = attribute.rawValue
        func number(_ range: ClosedRange<UInt64>) throws -> UInt64 {
            if let number = UInt64(text), range.contains(number) { return number }
            throw SQSError(.attributeValue, "Invalid value for the parameter \(name). It must be \(range.rule).")
        }
        func word(_ first: String, _ second: String) throws -> String {
            if text.utf8.count < 32, let word = [first, second].first(where: { $0.lowercased() == text.lowercased() }) {
                return word
            }
            throw SQSError(
                .attributeValue,
                "Invalid value for the parameter \(name). It must be \(first) or \(second)."
            )
        }
        func unsupported(_ only: String, _ remedy: String) -> SQSError {
            SQSError(.unsupported, "\(name) can only be \(only); \(remedy).")
        }
        let (grants, volume) = (
            "the grants of tokens decide who may use a queue", "use an encrypted volume to protect messages on disk"
        )
        switch attribute {
        case .visibilityTimeout:
            amendment.leaseMilliseconds = QueueAttribute.lease(seconds: try number(QueueAttribute.timeouts))
        case .messageRetentionPeriod: amendment.ttlMilliseconds = try number(QueueAttribute.retentions) * 1_000
        case .redrivePolicy: try setRedrivePolicy(text)
        case .delaySeconds: amendment.labels[name] = String(try number(QueueAttribute.delays))
        case .receiveMessageWaitTimeSeconds: amendment.labels[name] = String(try number(QueueAttribute.waits))
        case .maximumMessageSize: amendment.labels[name] = String(try number(1_024...UInt64(OutgoingMessage.maxBytes)))
        case .contentBasedDeduplication: amendment.labels[name] = try word("true", "false")
        case .deduplicationScope: amendment.labels[name] = try word("queue", "messageGroup")
        case .fifoThroughputLimit: amendment.labels[name] = try word("perQueue", "perMessageGroupId")
        case .fifoQueue: if try word("true", "false") != String(queue.isFIFO) { throw Self.wrongKind }
        case .policy: if !text.isEmpty { throw unsupported("empty", grants) }
        case .kmsMasterKeyId: if !text.isEmpty { throw unsupported("empty", volume) }
        case .sqsManagedSseEnabled: amendment.labels[name] = text.isEmpty ? "false" : try word("true", "false")
        case .redriveAllowPolicy:
            if !text.isEmpty { _ = try RedriveAllowPolicy(text) }
            keep(text, as: attribute)
        case .kmsDataKeyReusePeriodSeconds: break
        case .queueArn, .createdTimestamp, .lastModifiedTimestamp, .approximateNumberOfMessages,
            .approximateNumberOfMessagesNotVisible, .approximateNumberOfMessagesDelayed:
            throw SQSError(.attributeName, "The attribute \(name) cannot be set.")
        }
    }

    static let wrongKind = SQSError.invalid("FifoQueue", mustBe: "true exactly if the queue's name ends in .fifo")

    private mutating func setRedrivePolicy(_ text: String) throws {
        let policy = text.isEmpty ? nil : try RedrivePolicy(text)
        if let policy, policy.target == queue || policy.target.isFIFO != queue.isFIFO {
            throw RedrivePolicy.wrongTarget
        }
        amendment.deadLetter = policy?.target ?? ""
        amendment.maxAttempts = policy?.receives ?? 0
        keep(text, as: .redrivePolicy)
    }

    private mutating func keep(_ text: String, as attribute: QueueAttribute) {
        if text.isEmpty {
            amendment.removedLabels.append(attribute.rawValue)
        } else {
            amendment.labels[attribute.rawValue] = text
        }
    }
}
