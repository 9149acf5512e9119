// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclineQueueCore

/// An attribute of a queue. Those that are no native setting are kept as labels of the same name.
enum QueueAttribute: String, CaseIterable {
    case queueArn = "QueueArn"
    case approximateNumberOfMessages = "ApproximateNumberOfMessages"
    case approximateNumberOfMessagesNotVisible = "ApproximateNumberOfMessagesNotVisible"
    case approximateNumberOfMessagesDelayed = "ApproximateNumberOfMessagesDelayed"
    case createdTimestamp = "CreatedTimestamp"
    case lastModifiedTimestamp = "LastModifiedTimestamp"
    case visibilityTimeout = "VisibilityTimeout"
    case maximumMessageSize = "MaximumMessageSize"
    case messageRetentionPeriod = "MessageRetentionPeriod"
    case delaySeconds = "DelaySeconds"
    case receiveMessageWaitTimeSeconds = "ReceiveMessageWaitTimeSeconds"
    case redrivePolicy = "RedrivePolicy"
    case fifoQueue = "FifoQueue"
    case contentBasedDeduplication = "ContentBasedDeduplication"
    case deduplicationScope = "DeduplicationScope"
    case fifoThroughputLimit = "FifoThroughputLimit"
    case policy = "Policy"
    case redriveAllowPolicy = "RedriveAllowPolicy"
    case sqsManagedSseEnabled = "SqsManagedSseEnabled"
    case kmsMasterKeyId = "KmsMasterKeyId"
    case kmsDataKeyReusePeriodSeconds = "KmsDataKeyReusePeriodSeconds"

    static let timeouts: ClosedRange<UInt64> = 0...43_200
    static let retentions: ClosedRange<UInt64> = 60...1_209_600
    static let delays: ClosedRange<UInt64> = 0...900
    static let waits: ClosedRange<UInt64> = 0...20
    /// The lease that stands for a visibility timeout of 0.
    static let shortestLease: UInt64 = 1

    static func lease(seconds: UInt64) -> UInt64 { max(shortestLease, seconds * 1_000) }

    init(named name: String) throws {
        guard let known = Self(rawValue: name) else {
            throw SQSError(.attributeName, "Unknown Attribute \(String(name.unicodeScalars.prefix(80))).")
        }
        self = known
    }

    var isForFIFO: Bool { [.contentBasedDeduplication, .deduplicationScope, .fifoThroughputLimit].contains(self) }

    /// Returns nil if the queue does not have the attribute. `limit` is the node's own for a message.
    func value(in view: QueueView, at site: Site, limit: Int) -> String? {
        guard view.name.isFIFO || !isForFIFO else { return nil }
        let (label, settings) = (view.labels[rawValue], view.settings)
        func seconds(_ milliseconds: UInt64) -> String { String((milliseconds + 999) / 1_000) }
        switch self {
        case .queueArn: return site.arn(of: view.name)
        case .approximateNumberOfMessages: return String(view.depth.ready)
        // SQS has no count for dead letters that are still in their own queue.
        case .approximateNumberOfMessagesNotVisible: return String(view.depth.inFlight + view.depth.dead)
        case .approximateNumberOfMessagesDelayed: return String(view.depth.delayed)
        case .visibilityTimeout:
            return settings.leaseMilliseconds == Self.shortestLease ? "0" : seconds(settings.leaseMilliseconds)
        // SQS has no way to say that a native queue keeps its messages for ever.
        case .messageRetentionPeriod:
            return settings.ttlMilliseconds == 0
                ? String(Self.retentions.upperBound) : seconds(settings.ttlMilliseconds)
        case .redrivePolicy: return RedrivePolicy(settings)?.text(given: label, at: site)
        case .createdTimestamp, .lastModifiedTimestamp, .delaySeconds, .receiveMessageWaitTimeSeconds:
            return label ?? "0"
        case .maximumMessageSize: return label ?? String(min(limit, OutgoingMessage.maxBytes))
        case .fifoQueue: return view.name.isFIFO ? "true" : nil
        case .contentBasedDeduplication, .sqsManagedSseEnabled: return label ?? "false"
        // Each lane remembers only the ids of its own groups.
        case .deduplicationScope: return settings.lanes > 1 ? "messageGroup" : label ?? "queue"
        case .fifoThroughputLimit: return label ?? "perQueue"
        case .redriveAllowPolicy, .policy, .kmsMasterKeyId, .kmsDataKeyReusePeriodSeconds: return label
        }
    }
}
