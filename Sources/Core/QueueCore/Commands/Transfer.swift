// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A batch of dead letters on its way to a lane that may lie in another shard.
///
/// The source sets the letters aside, its leader sends this command, and `endTransfer` removes those that the target
/// took. A queue has one transfer at a time, so the target need only remember its last answer to each sender to store
/// every letter once, however late a command is repeated.
package struct Transfer: FieldList, Sendable, Equatable {
    /// What a message brings beside its content.
    package struct Item: FieldList, Sendable, Equatable {
        package static let vacant = Self(id: .zero, origin: .vacant)

        /// Its id in the source.
        package var id: MessageID
        package var origin: MessageOrigin
        /// Nil for a message that is redriven.
        package var letter: DeadLetter?
        package var cause = ReturnCause.redriven
        package var deliveries: UInt32 = 0
        package var returns: UInt32 = 0

        package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
            try coder.field(&id)
            try coder.field(&origin)
            try coder.field(&letter)
            try coder.field(&cause)
            try coder.number(&deliveries)
            try coder.number(&returns)
        }
    }

    package static let vacant = Self(publish: Publish(queue: "", messages: []), sender: 0, ticket: .zero, items: [])

    /// The target and the contents. It is encoded first, so that the log serves these bodies like those of a publish.
    package var publish: Publish
    /// The source's shard and slot. Slots are used again, so senders do not pile up as queues come and go.
    var sender: UInt32
    /// The entry of the source's log in which the transfer began.
    package var ticket: LogIndex
    package var items: [Item]

    package var sourceShard: ShardID { ShardID(UInt16(sender >> 16)) }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&publish)
        try coder.number(&sender)
        try coder.field(&ticket)
        try coder.field(&items)
    }
}

/// A transfer as its source keeps it. Its letters are in the state dead, and nothing but a purge touches them.
struct OutgoingTransfer: FieldList, Sendable {
    struct Letter: FieldList, Sendable {
        static let vacant = Self(id: 0, wasReady: false)

        var id: UInt64
        var wasReady: Bool

        mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
            try coder.field(&id)
            try coder.field(&wasReady)
        }
    }

    enum Purpose: UInt8, ByteCodable { case deadLetters = 1, redrive, cancelledRedrive }

    static let vacant = Self(target: "", ticket: .zero, purpose: .deadLetters)

    var target: Name
    var ticket: LogIndex
    var purpose: Purpose
    var letters: [Letter] = []
    /// The lane that gets the letters, or nil until the target's queue has been asked whether it has such a lane.
    var aim: Name?

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&target)
        try coder.field(&ticket)
        try coder.field(&purpose)
        try coder.field(&letters)
        aim = target
    }
}

/// A target's answer to the last transfer of one sender.
struct TransferResult: FieldList, Sendable {
    static let vacant = Self(sender: 0, ticket: .zero, taken: 0)

    var sender: UInt32
    var ticket: LogIndex
    var taken: UInt64

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.number(&sender)
        try coder.field(&ticket)
        try coder.field(&taken)
    }
}
