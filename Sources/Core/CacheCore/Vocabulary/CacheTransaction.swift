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
    /// Whether its first write needs no room, so that it may finish in a full store.
    package var beginsByRemoving = false
    /// The bytes by which some of its keys shrink. What it moves to others exists twice until it ends.
    package var freedBytes = 0
    /// Whether its hold began after all its callers had asked, so that time may stand still for the held keys.
    package var defersExpiry = false
    /// Whether its outcome is still asked for after `unknown`, so that what its pops have taken can be put back.
    package var hasPops: Bool = false
    /// Whether it only reads, and its node lacks the lines of more keys than a collect asks for at a time.
    package var lacksLines: Bool = false
    /// The closed prefix that it has listed, under which nobody else may have written.
    package var prefix: TransactionHold?
    /// Whether its steps may say which events they give.
    package var hasEvents: Bool = false

    package init(_ steps: [TransactionStep]) { self.steps = steps }

    /// The steps with what their homes have to know of the whole, from feature level 7 on.
    func markedSteps(isHeld: Bool) -> [TransactionStep] {
        var marked = steps
        for place in marked.indices where beginsByRemoving || freedBytes > 0 || defersExpiry && isHeld {
            marked[place].mayOverdraw = beginsByRemoving
            marked[place].credit = freedBytes
            marked[place].defersExpiry = defersExpiry && isHeld
        }
        return marked
    }

    /// Returns why the transaction cannot be carried out whatever stands under its keys, or nil if it may be.
    package func validate() -> TransactionRefusal? {
        guard steps.count <= TransactionLimits.keys else { return .tooLarge }
        var operations = 0
        var members = 0
        var bytes = 0
        var largestCollection = 0
        for step in steps {
            guard !step.key.isTooLong else { return .keyTooLong }
            guard step.hasValidArguments else { return .tooLarge }
            operations += step.operations.count
            for operation in step.operations {
                if operation.isOfCollection { members += 1 + operation.furtherMembers }
                let arguments = operation.arguments
                bytes += arguments.value + arguments.compared
                if case .setCollection = operation { largestCollection = max(largestCollection, arguments.value) }
            }
        }
        // One whole collection does not count, so that each can be renamed.
        bytes -= largestCollection
        guard members <= TransactionLimits.members else { return .tooManyMembers }
        guard operations <= TransactionLimits.operations, bytes <= TransactionLimits.bytes else { return .tooLarge }
        return steps.map(\.key).distinct.count < steps.count ? .repeatedKey : nil
    }

    /// Whether each shard can take its steps in one entry.
    package func fitsEntries(of size: EntrySize, in layout: KeyLayout) -> Bool {
        guard steps.count <= size.keys, steps.reduce(0, { $0 + $1.operations.count }) <= size.operations else {
            return false
        }
        let total = EntrySize(of: steps)
        guard total.operations <= size.operations,
            !steps.contains(where: { $0.operations.contains(where: \.needsPieces) })
        else { return false }
        if total.fits(size) { return true }
        var sizes = Array(repeating: EntrySize(), count: layout.places.count)
        for step in steps { sizes[Int(layout.shard(of: step.key.hash).rawValue)].add(step) }
        return sizes.allSatisfy { $0.fits(size) }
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
    /// Whether a full store takes it as far as its overdraft goes, from feature level 7 on.
    package var mayOverdraw = false
    /// The `freedBytes` of its transaction, from feature level 7 on.
    package var credit = 0
    /// Whether a key that has lapsed while it was held still counts as there, from feature level 7 on.
    package var defersExpiry = false
    /// The events of the commands that its operations sum up, from feature level 8 on. Without them, the home takes
    /// each operation for a command.
    package var events: [ChangeCauses]?
    /// Whether its first operation is the rest of one from the previous piece, from feature level 8 on.
    var continuesCommand = false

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
        operations.reduce(key.bytes.count + condition.comparedBytes + Self.overhead + eventBytes) {
            $0 + $1.arguments.value + $1.arguments.compared + Self.overhead
        }
    }

    static let overhead = 32

    var eventBytes: Int { 9 * (events?.count ?? 0) }

    /// No replica would decode a longer value, nor a piece with all the reads that precede a key's first write.
    fileprivate var hasValidArguments: Bool {
        condition.comparedBytes <= CacheLimits.valueBytes
            && operations.lazy.prefix { $0 == .get }.count < EntrySize.largest.operations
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
    // The tag 4 is retired.
    /// The first of three refusals that are as in `CacheRefusal`.
    case outOfMemory = 5
    case tooDirty = 6
    case backingStoreDown = 7
    /// More members than `TransactionLimits.members`.
    case tooManyMembers = 8
}

/// What a command, transaction or script may use, with any number of shards.
package enum TransactionLimits {
    package static let keys: Int = 100_000
    package static let members: Int = 1 << 20
    package static let operations: Int = 1 << 20
    package static let bytes: Int = 128 << 20
}
