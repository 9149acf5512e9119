// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

package enum Overflow: UInt8, ByteCodable, Sendable, CaseIterable {
    /// A publish that does not fit is refused whole.
    case reject = 1
    /// The oldest ready messages make room; what is in flight or delayed does not.
    case dropOldest = 2
}

/// The settings that say how a queue behaves. A limit of zero means no limit.
package struct QueueSettings: Sendable, Equatable {
    /// Lines that the queue is spread over; may be raised, never lowered.
    package var lanes: UInt64 = 1
    /// How long a delivery is leased when the receive does not say.
    package var leaseMilliseconds: UInt64 = 30_000
    /// Failed attempts after which a message is a dead letter; zero tries for ever.
    package var maxAttempts: UInt64 = 10
    /// The queue that dead letters move to, made with defaults when there is none; empty keeps them in this queue in
    /// state dead.
    package var deadLetter: Name = ""
    /// Messages ready, in flight and delayed.
    package var maxLength: UInt64 = 0
    /// Bytes of those: body, headers and key.
    package var maxBytes: UInt64 = 0
    package var overflow = Overflow.reject
    /// Lifetime of a message that brings none of its own.
    package var ttlMilliseconds: UInt64 = 0
    /// How long an application id is remembered; also how long an idle producer's sequences are.
    package var dedupMilliseconds: UInt64 = 300_000
    /// The most messages of one key in a receive. With zero, a receive gets one unless it asks for more.
    package var perKey: UInt64 = 0

    package init() {}

    /// Returns why a queue with these settings cannot have the others, if it is a FIFO queue.
    package func refusal(ofChangeTo new: QueueSettings, in lane: Name) -> QueueError? {
        guard LaneMap.isFIFO(lane) else { return nil }
        if new.lanes > lanes {
            return .invalid("more lanes would reorder the groups of a FIFO queue; declare a new queue with LANES")
        }
        // A shorter window is for new ids only, but without one no id would be looked up.
        return new.dedupMilliseconds == 0 && dedupMilliseconds > 0
            ? .invalid("a FIFO queue needs a dedup window; set DEDUP to 1 or more") : nil
    }

    /// Whether these are the defaults, however many lanes there are.
    package var isPlain: Bool {
        var plain = QueueSettings()
        plain.lanes = lanes
        return self == plain
    }
}

extension QueueSettings: FieldList {
    package static let vacant = Self()

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&lanes)
        try coder.field(&leaseMilliseconds)
        try coder.field(&maxAttempts)
        try coder.field(&deadLetter)
        try coder.field(&maxLength)
        try coder.field(&maxBytes)
        var tag = overflow.rawValue
        var addition = perKey > 0 ? perKey : nil
        try coder.byte(&tag, followedBy: &addition)
        guard let known = Overflow(rawValue: tag) else { throw .unknownTag(what: "Overflow", value: UInt64(tag)) }
        overflow = known
        perKey = addition ?? 0
        try coder.field(&ttlMilliseconds)
        try coder.field(&dedupMilliseconds)
    }
}

extension QueueState {
    func check(_ settings: QueueSettings) -> QueueError? {
        guard (1...UInt64(QueueLimits.lanes)).contains(settings.lanes) else {
            return .invalid("a queue has 1 to \(QueueLimits.lanes) lanes")
        }
        if settings.deadLetter.byteCount > 0 {
            if let refusal = check(settings.deadLetter) { return refusal }
            // Each of its lanes has a name of its own.
            guard LaneMap.parse(settings.deadLetter)?.lane == 0,
                settings.deadLetter.byteCount <= QueueLimits.nameBytes - LaneMap.suffixBytes
            else {
                return .invalid(
                    "a dead-letter queue cannot be a lane, and its name has at most "
                        + "\(QueueLimits.nameBytes - LaneMap.suffixBytes) bytes"
                )
            }
        }
        guard settings.maxAttempts <= QueueLimits.maxAttempts else {
            return .invalid("the number of attempts is at most \(QueueLimits.maxAttempts)")
        }
        guard settings.maxLength <= QueueLimits.length, settings.maxBytes <= UInt64(Int64.max) else {
            return .invalid("a queue's length is at most \(QueueLimits.length)")
        }
        guard settings.dedupMilliseconds <= QueueLimits.dedupMilliseconds else {
            return .invalid("a dedup window is at most \(QueueLimits.dedupMilliseconds) milliseconds")
        }
        guard settings.perKey <= QueueLimits.receiveCount else {
            return .invalid("a receive has at most \(QueueLimits.receiveCount) messages of a key")
        }
        return check(lease: settings.leaseMilliseconds) ?? check(ttl: settings.ttlMilliseconds)
    }
}
