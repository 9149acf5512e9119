// SPDX-License-Identifier: Apache-2.0

/// Settings of a queue, as they are asked for: what is nil is left to the default when a queue is declared, and as it
/// is when one is updated. Times are counted in whole milliseconds; a limit of zero is none.
public struct QueueOptions: Sendable, Hashable {
    /// What happens to a message that does not fit.
    public enum Overflow: String, Sendable, Hashable, Codable, CaseIterable {
        /// The publish is refused with ``SynclineError/Code/full``.
        case reject
        /// The oldest ready messages make room.
        case dropOldest = "drop_oldest"
    }

    /// 1–1024 (default 1): parts that the queue is spread over, each in a shard of its own, so that many nodes work for
    /// it. Can be raised later, never lowered. Order is kept per key, not over all lanes.
    public var lanes: Int?
    /// How long a delivery is leased when a receive does not say; 1 ms to 12 hours (default 30 s).
    public var lease: Duration?
    /// After so many failed attempts a message is a dead letter (default 10); zero tries for ever.
    public var maxAttempts: Int?
    /// The queue that dead letters move to. It must share the part in braces: `{orders}.dead` for `{orders}` or
    /// `orders`. nil or empty: they stay in this queue, in the state dead.
    public var deadLetter: String?
    /// Messages that are ready, in flight or delayed.
    public var maxLength: Int?
    /// Bytes of those, bodies, headers and keys.
    public var maxBytes: Int?
    public var overflow: Overflow?
    /// Lifetime of messages that bring none of their own; at most 366 days.
    public var ttl: Duration?
    /// How long ids of messages are remembered; at most one day (default 5 minutes).
    public var dedupWindow: Duration?

    public init() {}
}

/// A side of a queue that can be paused.
public enum QueueSide: String, Sendable, Hashable, Codable, CaseIterable {
    case publish
    case consume
}

/// The state of a message.
public enum MessageState: String, Sendable, Hashable, Codable, CaseIterable {
    /// The message waits for a consumer, or for an earlier message with the same key.
    case ready
    case inFlight = "in_flight"
    case delayed
    case dead
}

/// Why a message became a dead letter.
public struct DeadLetterCause: RawRepresentable, Sendable, Hashable, Codable {
    public let rawValue: String

    public init(rawValue: String) { self.rawValue = rawValue }

    /// The message failed too many attempts.
    public static let attempts = DeadLetterCause(rawValue: "attempts")
    /// A consumer rejected it.
    public static let rejected = DeadLetterCause(rawValue: "rejected")
}

/// The record of how a message became a dead letter.
public struct DeadLetter: Sendable, Hashable, Codable {
    public let cause: DeadLetterCause
    /// The reason that was given with the last nack or reject.
    public let reason: String
    /// The queue in which the message became a dead letter.
    public let origin: String
    /// The number of attempts that had failed by then.
    public let attempts: Int
    /// The time in milliseconds since 1970, or nil if the cluster does not report it.
    public let diedAt: Int64?

    enum CodingKeys: String, CodingKey {
        case cause, reason, origin, attempts
        case diedAt = "died_at"
    }
}

/// What became of a message that was to be cancelled.
public enum CancelOutcome: String, Sendable, Hashable, Codable {
    case cancelled
    /// The message does not exist.
    case notFound = "not_found"
    /// A consumer has the message, so it was not cancelled.
    case inFlight = "in_flight"
}

/// How far a redrive has come.
public struct RedriveProgress: Sendable, Hashable, Codable {
    /// The number of messages that were moved before the answer.
    public let moved: Int
    /// The number of messages still to be moved, which ``Queue/stats()`` continues to report.
    public let left: Int
}
