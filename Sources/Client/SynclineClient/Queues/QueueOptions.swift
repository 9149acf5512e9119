// SPDX-License-Identifier: Apache-2.0

/// The settings that a request names. A setting that is nil takes its default when a queue is declared, and stays as it
/// is when a queue is updated. Times count in whole milliseconds, and a limit of zero means no limit.
public struct QueueOptions: Sendable, Hashable {
    /// What happens to a message that does not fit.
    public enum Overflow: String, Sendable, Hashable, Codable, CaseIterable {
        /// The publish is refused with ``SynclineError/Code/full``.
        case reject
        /// The oldest ready messages make room.
        case dropOldest = "drop_oldest"

        package var word: String { rawValue.uppercased().filter { $0 != "_" } }
    }

    /// The queue is spread over 1 to 1024 lanes (default 1), so that many nodes work for it. The number can be raised
    /// but never lowered. Order is kept for each key, not across lanes.
    public var lanes: Int?
    /// A delivery is leased for this long unless the receive names a lease: 1 ms to 12 hours (default 30 s).
    public var lease: Duration?
    /// A message becomes a dead letter after this many failed attempts (default 10); zero tries forever.
    public var maxAttempts: Int?
    /// Dead letters move to this queue. It must share the part in braces: `{orders}.dead` for `{orders}` or `orders`.
    /// Without one, they stay in their queue in the state dead.
    public var deadLetter: String?
    /// At most this many messages are ready, in flight or delayed.
    public var maxLength: Int?
    /// Their bodies, headers and keys have at most this many bytes.
    public var maxBytes: Int?
    /// What happens to a message beyond ``maxLength`` or ``maxBytes``.
    public var overflow: Overflow?
    /// A message without a lifetime of its own expires after this long, which is at most 366 days.
    public var ttl: Duration?
    /// The ids of messages are remembered for this long, which is at most one day (default 5 minutes).
    public var dedupWindow: Duration?
    /// A receive gets at most this many messages of one key. With 0 (the default) it gets one unless it asks for more.
    public var perKey: Int?
    private var others: [[String]] = []

    /// Creates options that name no setting.
    public init() {}

    /// Names a setting by its option of `QUEUE.DECLARE`, so that a setting needs no property here to be used.
    public mutating func set(_ option: String, to value: String) {
        others.removeAll { $0[0] == option }
        others.append([option, value])
    }

    func command(_ name: String, _ queue: String) -> Command {
        let named: KeyValuePairs<String, (any CustomStringConvertible)?> = [
            "LANES": lanes, "LEASE": lease?.wholeMilliseconds, "MAXATTEMPTS": maxAttempts, "DEADLETTER": deadLetter,
            "MAXLEN": maxLength, "MAXBYTES": maxBytes, "OVERFLOW": overflow?.word, "TTL": ttl?.wholeMilliseconds,
            "DEDUP": dedupWindow?.wholeMilliseconds, "PERKEY": perKey,
        ]
        var command = Command(name, queue)
        for case (let option, let value?) in named { command.append(option, value.description) }
        for other in others { command.append(other[0], other[1]) }
        return command
    }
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
