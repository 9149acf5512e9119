// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A publish of messages that were dead letters before, as in a backup, so that a redrive finds their way home.
package struct LetterRestore: FieldList, Sendable, Equatable {
    package static let vacant = Self(publish: Publish(queue: "", messages: []), letter: .vacant, isDead: false)

    /// It is encoded first, so that the log serves these bodies like those of any publish.
    package var publish: Publish
    /// Its time of death is replaced, because each shard has its own stamps.
    package var letter: DeadLetter
    /// Whether they are in the state dead, as in the queue where they died. In a dead-letter queue they are delivered.
    package var isDead: Bool

    package init(publish: Publish, letter: DeadLetter, isDead: Bool) {
        self.publish = publish
        self.letter = letter
        self.isDead = isDead
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&publish)
        try coder.field(&letter)
        try coder.field(&isDead)
    }
}
