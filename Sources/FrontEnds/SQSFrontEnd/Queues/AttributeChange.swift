// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore

/// The attributes that a request sets, checked and put into the queues' own terms.
struct AttributeChange {
    private static let allowAll = JSONValue.object(("redrivePermission", .string("allowAll")))

    private let queue: Name
    private(set) var named: [QueueAttribute] = []
    private(set) var amendment = QueueAmendment()

    init(_ parameters: Parameters, of queue: Name) throws {
        self.queue = queue
        for (name, text) in try parameters.texts("Attributes") {
            let attribute = try QueueAttribute(named: name)
            guard queue.isFIFO || !attribute.isForFIFO else {
                throw SQSError(.attributeName, "Only a FIFO queue has the attribute \(name).")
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
            throw SQSError(.attributeValue, "\(name) must be \(range.rule).")
        }
        func word(_ first: String, _ second: String) throws -> String {
            if text.utf8.count < 32, let word = [first, second].first(where: { $0.lowercased() == text.lowercased() }) {
                return word
            }
            throw SQSError(.attributeValue, "\(name) must be \(first) or \(second).")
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
        case .sqsManagedSseEnabled:
            if try !text.isEmpty && word("true", "false") == "true" { throw unsupported("false", volume) }
        case .redriveAllowPolicy where text.isEmpty: amendment.removedLabels.append(name)
        case .redriveAllowPolicy:
            guard (try? JSONParser.parse(text)) == Self.allowAll else { throw unsupported(Self.allowAll.text, grants) }
            amendment.labels[name] = Self.allowAll.text
        case .kmsDataKeyReusePeriodSeconds: break
        case .queueArn, .createdTimestamp, .lastModifiedTimestamp, .approximateNumberOfMessages,
            .approximateNumberOfMessagesNotVisible, .approximateNumberOfMessagesDelayed:
            throw SQSError(.attributeName, "The attribute \(name) cannot be set.")
        }
    }

    static let wrongKind = SQSError.invalid("FifoQueue", mustBe: "true exactly if the queue's name ends in .fifo")
    static let wrongTarget = SQSError.invalid(
        "The deadLetterTargetArn of RedrivePolicy",
        mustBe: "that of another queue that exists and is of the same kind"
    )

    private mutating func setRedrivePolicy(_ text: String) throws {
        (amendment.deadLetter, amendment.maxAttempts) = ("", 0)
        guard !text.isEmpty else { return }
        let (targetKey, countKey) = ("deadLetterTargetArn", "maxReceiveCount")
        guard let members = (try? JSONParser.parse(text))?.members,
            members.allSatisfy({ [targetKey, countKey].contains($0.name) })
        else {
            throw SQSError.invalid("RedrivePolicy", mustBe: "a JSON object with \(targetKey) and \(countKey)")
        }
        let policy = Parameters(members)
        let counts: ClosedRange<UInt64> = 1...1_000
        do { amendment.maxAttempts = try policy.number(countKey, counts) ?? 10 } catch {
            throw SQSError.invalid("The \(countKey) of RedrivePolicy", mustBe: counts.rule)
        }
        guard let target = try? policy.queue(targetKey), target != queue, target.isFIFO == queue.isFIFO else {
            throw Self.wrongTarget
        }
        amendment.deadLetter = target
    }
}
