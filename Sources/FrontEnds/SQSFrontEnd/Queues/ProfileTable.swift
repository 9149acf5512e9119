// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclinePrimitives
import SynclineQueueCore

/// What sends and receives need to know of a queue's labels.
struct QueueProfile: Equatable {
    let delaySeconds: UInt64
    let waitSeconds: UInt64
    let messageBytes: Int
    let deduplicatesByContent: Bool
    let deduplicatesByGroup: Bool

    /// `limit` is the node's own for a message.
    init(_ labels: QueueLabels, limit: Int) {
        func number(_ attribute: QueueAttribute) -> UInt32? { labels[attribute.rawValue].flatMap { UInt32($0) } }
        delaySeconds = UInt64(number(.delaySeconds) ?? 0)
        waitSeconds = UInt64(number(.receiveMessageWaitTimeSeconds) ?? 0)
        messageBytes = min(Int(number(.maximumMessageSize) ?? .max), OutgoingMessage.maxBytes, limit)
        deduplicatesByContent = labels[QueueAttribute.contentBasedDeduplication.rawValue] == "true"
        deduplicatesByGroup = labels[QueueAttribute.deduplicationScope.rawValue] == "messageGroup"
    }
}

/// The profiles that the node has read within the last second. It knows nothing of grants, so check those first.
final class ProfileTable: Sendable {
    static let lifetime = TimeAmount.seconds(1)
    /// The size at which the table is emptied, which costs each queue one read.
    static let capacity = 16_384

    private struct State {
        var entries: [Name: (profile: QueueProfile, askedAt: NIODeadline, isRenewing: Bool)] = [:]
        var changedAt = NIODeadline.distantPast
    }

    private let state = Mutex(State())

    /// One caller is told to renew a profile ahead of its end, at which all requests of a busy queue would read it.
    func profile(of queue: Name, at now: NIODeadline) -> (profile: QueueProfile, mustRenew: Bool)? {
        state.withLock { state in
            guard let entry = state.entries[queue], now - entry.askedAt < Self.lifetime else { return nil }
            let mustRenew = !entry.isRenewing && (now - entry.askedAt) * 2 >= Self.lifetime
            if mustRenew { state.entries[queue]?.isRenewing = true }
            return (entry.profile, mustRenew)
        }
    }

    /// A read that began before one of the node's own changes may be out of date, and is not kept.
    func keep(_ profile: QueueProfile, of queue: Name, askedAt: NIODeadline) {
        state.withLock { state in
            guard askedAt > state.changedAt else { return }
            if state.entries.count >= Self.capacity { state.entries = [:] }
            state.entries[queue] = (profile, askedAt, false)
        }
    }

    func forget(_ queue: Name, at now: NIODeadline) {
        state.withLock { ($0.entries[queue], $0.changedAt) = (nil, max(now, $0.changedAt)) }
    }
}
