// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension DeadLetter: FieldList {
    package static let vacant = Self(cause: .attempts, reason: "", origin: "", attempts: 0, died: 0)

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&cause)
        try coder.field(&reason)
        try coder.field(&origin)
        try coder.field(&attempts)
        try coder.field(&died)
    }
}

extension QueueDepth: FieldList {
    package static let vacant = Self()

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        // The sum of the four must not overflow.
        let limit = DecodeLimit.amount / 2
        try coder.number(&ready, limit: limit)
        try coder.number(&inFlight, limit: limit)
        try coder.number(&delayed, limit: limit)
        try coder.number(&dead, limit: limit)
    }
}

extension QueueTotals: FieldList {
    package static let vacant = Self()

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        let totals = [
            \Self.published, \.duplicates, \.rejected, \.acked, \.expired, \.purged, \.dropped, \.movedIn, \.movedOut,
            \.delivered, \.nacked, \.returned, \.leasesExpired, \.deadLettered, \.redriven,
        ]
        for total in totals { try coder.amount(&self[keyPath: total]) }
    }
}

extension QueueView: FieldList {
    package static let vacant = Self(name: "", settings: QueueSettings())

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&name)
        try coder.field(&settings)
        try coder.field(&depth)
        try coder.field(&bytes)
        try coder.field(&totals)
        try coder.field(&isPublishPaused)
        try coder.field(&isConsumePaused)
        try coder.field(&waiters)
        try coder.field(&tenants)
        try coder.field(&oldestReadyMilliseconds)
        try coder.field(&oldestInFlightMilliseconds)
        try coder.field(&dwell)
        try coder.field(&redriveLeft)
    }
}

extension MessageView: FieldList {
    package static let vacant = Self(id: .zero, state: .ready, bytes: 0, published: 0)

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&state)
        try coder.field(&bytes)
        try coder.field(&key)
        try coder.field(&tenant)
        try coder.byte(&priority, followedBy: &origin)
        try coder.field(&published)
        try coder.field(&failures)
        try coder.field(&returns)
        try coder.field(&deliveries)
        try coder.field(&due)
        try coder.field(&expires)
        try coder.field(&consumer)
        try coder.field(&deadLetter)
    }
}

extension ConsumerView: FieldList {
    package static let vacant = Self(id: "", label: "", ttlMilliseconds: 0, credit: 0, inFlight: 0, waiting: 0)

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&label)
        try coder.field(&ttlMilliseconds)
        try coder.field(&credit)
        try coder.field(&inFlight)
        try coder.field(&waiting)
        try coder.field(&ageMilliseconds)
        try coder.field(&remainingMilliseconds)
    }
}
