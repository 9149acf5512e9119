// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a receive may ask for from rule set 8 on.
package struct ReceiveTerms: FieldList, Sendable, Equatable {
    package static let vacant = Self()

    /// The id under which a repetition gets the same deliveries, or empty.
    package var attempt: Name = ""
    /// The most messages of one key, or zero for as many as the queue's setting allows.
    package var perKey: UInt16 = 0
    /// Whether the rules of SQS hold: a message dies only at the next receive, and only into a dead-letter queue.
    package var isSQS = false
    /// Whether the receive takes nothing new, and only asks for the deliveries of its `attempt`.
    package var onlyRepeats = false

    package init(perKey: UInt16 = 0, attempt: Name = "") {
        self.perKey = perKey
        self.attempt = attempt
    }

    package static func sqs(attempt: Name = "") -> Self {
        var terms = Self(attempt: attempt)
        terms.isSQS = true
        return terms
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&attempt)
        try coder.number(&perKey)
        try coder.field(&isSQS)
        try coder.field(&onlyRepeats)
    }
}
