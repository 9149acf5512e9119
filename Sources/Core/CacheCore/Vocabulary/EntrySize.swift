// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

/// What the steps in one entry of the log amount to.
package struct EntrySize: Sendable, Equatable {
    package var keys: Int
    /// The operations, and the further members of each.
    package var operations: Int
    /// The members that take a search each.
    package var members: Int
    package var bytes: Int

    /// The bounds that replicas apply. Those on bytes also hold for answers, and leave room for the longest value.
    package static var largest: EntrySize {
        EntrySize(
            keys: 4_096,
            operations: 65_536,
            members: CollectionLimits.handledMembers,
            bytes: CacheLimits.valueBytes + 64 << 10
        )
    }

    /// The size that a home and its replicas handle within a few milliseconds.
    package static var piece: EntrySize { EntrySize(keys: 1_024, operations: 4_096, members: 4_096, bytes: 1 << 20) }

    /// The most bytes that the operations of an entry may produce in all, since each APPEND copies its whole value.
    static var producedBytes: Int { 256 << 20 }

    package init(keys: Int = 0, operations: Int = 0, members: Int = 0, bytes: Int = 0) {
        self.keys = keys
        self.operations = operations
        self.members = members
        self.bytes = bytes
    }

    package init(of steps: [TransactionStep]) {
        self.init()
        for step in steps { add(step) }
    }

    mutating func add(_ step: TransactionStep) {
        keys += 1
        bytes += step.key.bytes.count + step.condition.comparedBytes + TransactionStep.overhead + step.eventBytes
        for operation in step.operations { add(operation) }
    }

    mutating func add(_ operation: CacheOperation) {
        operations += 1 + operation.furtherMembers
        members += operation.searchedMembers
        bytes += operation.arguments.value + operation.arguments.compared + TransactionStep.overhead
    }

    package func fits(_ limit: EntrySize) -> Bool {
        keys <= limit.keys && operations <= limit.operations && members <= limit.members && bytes <= limit.bytes
    }
}
