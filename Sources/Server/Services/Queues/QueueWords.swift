// SPDX-License-Identifier: Apache-2.0
import SynclineQueueCore

// Front ends name the states and causes of messages by these words.
extension MessageState {
    package var word: String {
        switch self {
        case .ready: "ready"
        case .inFlight: "in_flight"
        case .delayed: "delayed"
        case .dead: "dead"
        }
    }
}

extension ReturnCause {
    package var word: String {
        switch self {
        case .none: "none"
        case .nacked: "nacked"
        case .givenBack: "returned"
        case .leaseExpired: "lease_expired"
        case .consumerClosed: "consumer_closed"
        case .consumerExpired: "consumer_expired"
        case .notResumed: "not_resumed"
        case .redriven: "redriven"
        }
    }
}

extension PublishStatus {
    package var word: String {
        switch self {
        case .stored: "stored"
        case .duplicate: "duplicate"
        case .repeated: "repeated"
        }
    }
}

extension DeadCause {
    package var word: String {
        switch self {
        case .attempts: "attempts"
        case .rejected: "rejected"
        }
    }
}

extension SettleOutcome {
    package var word: String {
        switch self {
        case .done: "done"
        case .gone: "gone"
        case .stale: "stale"
        case .foreign: "other_queue"
        case .forged: "forged"
        }
    }

    /// The reason why a receipt was refused. It is nil when the message is settled, because settling twice is not a
    /// mistake.
    package var mistake: String? {
        switch self {
        case .done, .gone: nil
        case .stale: "the delivery has ended: its lease ran out, or it was settled or given back"
        case .foreign: "the receipt belongs to another queue"
        case .forged: "no delivery ever had the receipt"
        }
    }
}

extension Overflow {
    package var word: String {
        switch self {
        case .reject: "reject"
        case .dropOldest: "drop_oldest"
        }
    }
}

extension QueueSide {
    package var word: String { self == .publish ? "publish" : "consume" }
}
