// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

/// A change of several keys at one moment. If every condition holds, all operations are carried out, and otherwise none
/// is.
package struct CacheTransaction: Sendable, Equatable {
    /// Each key has one step.
    package var steps: [TransactionStep]
    /// The time for all that comes before the decision, if that is to be less than the whole timeout.
    package var patience: Interval?

    package init(_ steps: [TransactionStep]) { self.steps = steps }

    /// Returns why the transaction cannot be carried out whatever stands under its keys, or nil if it may be.
    package func validate(shardCount: Int) -> TransactionRefusal? {
        guard steps.count <= TransactionLimits.keys else { return .tooLarge }
        guard
            steps.reduce(0, { $1.operations.reduce($0) { $0 + 1 + $1.furtherMembers } }) <= TransactionLimits.operations
        else { return steps.contains { $0.operations.contains { $0.isOfCollection } } ? .tooManyMembers : .tooLarge }
        var bytes = OrderedMap<ShardID, Int>()
        var members = OrderedMap<ShardID, Int>()
        for step in steps {
            guard !step.key.isTooLong else { return .keyTooLong }
            let shard = CacheKey.shard(hash: step.key.hash, count: shardCount)
            bytes[shard] = (bytes[shard] ?? 0) + step.bytes
            let searched = step.operations.reduce(0) { $0 + $1.searchedMembers }
            guard searched > 0 else { continue }
            let total = (members[shard] ?? 0) + searched
            guard total <= CollectionLimits.handledMembers else { return .tooManyMembers }
            members[shard] = total
        }
        guard bytes.allSatisfy({ $0.value <= TransactionLimits.shardBytes }), steps.allSatisfy(\.hasValidArguments)
        else {
            return .tooLarge
        }
        let keys = steps.map(\.key).sorted()
        return zip(keys, keys.dropFirst()).contains { $0 == $1 } ? .repeatedKey : nil
    }
}

/// A step says what must hold of one key, and what is then done with it.
package struct TransactionStep: Sendable, Equatable {
    package var key: CacheKey
    /// An absent key meets no `version`, so its condition is `absent`.
    package var condition: CacheCondition
    /// The operations, in the order in which they are carried out. One that is refused, such as INCR of a text, does
    /// not stop the others.
    package var operations: [CacheOperation]

    package init(_ key: CacheKey, if condition: CacheCondition = .always, _ operations: [CacheOperation] = []) {
        self.key = key
        self.condition = condition
        self.operations = operations
    }

    /// Whether the step may change its key.
    package var isWrite: Bool { operations.contains { $0 != .get } }

    /// Whether the outcome depends on what stands under the key.
    var needsCurrent: Bool { condition != .always || operations.first?.needsCurrent == true }

    /// An upper bound on what the step takes in a message.
    package var bytes: Int {
        operations.reduce(key.bytes.count + condition.comparedBytes + Self.overhead) {
            $0 + $1.arguments.value + $1.arguments.compared + Self.overhead
        }
    }

    private static let overhead = 32

    /// No replica would decode a longer value.
    fileprivate var hasValidArguments: Bool {
        condition.comparedBytes <= CacheLimits.valueBytes
            && operations.allSatisfy {
                $0.isOfCollection || max($0.arguments.value, $0.arguments.compared) <= CacheLimits.valueBytes
            }
    }
}

extension CacheOperation {
    /// GET as an operation. It changes nothing and answers `value`.
    package static var get: CacheOperation { .expire(.keep, condition: .always, wantsValue: true) }
}

/// What a step of a successful transaction came to.
package struct StepOutcome: Sendable, Equatable {
    /// Each operation has one.
    package var answers: [CacheAnswer]
    /// The key's version after the transaction.
    package var version: CacheVersion

    package init(_ answers: [CacheAnswer], _ version: CacheVersion) {
        self.answers = answers
        self.version = version
    }
}

/// A transaction that is refused has changed nothing.
package enum TransactionRefusal: UInt8, Sendable, CaseIterable {
    /// The transaction, its results or its answers are beyond `TransactionLimits`.
    case tooLarge = 1
    case keyTooLong = 2
    case repeatedKey = 3
    /// Several keys need a feature level that some node does not know yet.
    case needsUpgrade = 4
    /// The first of three refusals that are as in `CacheRefusal`.
    case outOfMemory = 5
    case tooDirty = 6
    case backingStoreDown = 7
    /// More members for one shard than a command may name, or more in all than `TransactionLimits.operations`.
    case tooManyMembers = 8
}

/// Bounds that are the same on every node, because replicas apply them.
package enum TransactionLimits {
    package static let keys: Int = 4_096
    package static let operations: Int = 65_536
    /// The bound on the steps of one shard, and likewise on the values that they read. It leaves room for the longest
    /// value with its key.
    package static let shardBytes: Int = CacheLimits.valueBytes + 64 << 10
    /// The most bytes that the operations of one shard may produce in all, since each APPEND copies its whole value.
    package static let producedBytes: Int = 256 << 20
    /// The most bytes that the values of a consistent read may have.
    package static let consistentReadBytes: Int = 64 << 20
}
