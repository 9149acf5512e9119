// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Names keys that a `TransactionCoordinator` holds for a caller.
package struct TransactionHold: Sendable, Hashable {
    let number: UInt64

    package init(number: UInt64) { self.number = number }
}

/// What a caller wants of a `TransactionCoordinator`.
package enum TransactionTask: Sendable {
    /// The mode counts for a transaction of one key; several keys are always logged. A transaction ends the hold that
    /// it names.
    case commit(CacheTransaction, CacheDurability, through: TransactionHold? = nil)
    /// Reads the keys as they all were at one moment. A key may be named twice.
    case consistentRead([CacheKey])
    /// Reads the keys, and has their homes keep all others from them, for `HomeConfiguration.holdTime` at most. What is
    /// read counts only once a transaction has confirmed it, because a hold may be lost unnoticed.
    case hold([CacheKey])
    /// Waits for the prefix's turn, which is lent as a hold is.
    case lockPrefix(KeyPrefix)
    /// Keeps writers from the prefix whose turn the caller has, and lends it again.
    case closePrefix(TransactionHold)
}

package enum TransactionResult: Sendable, Equatable {
    /// The outcomes are in the order of the steps.
    case committed([StepOutcome])
    /// The key that does not meet its condition. Nothing was done.
    case conflict(CacheKey)
    /// The values are in the order of the keys.
    case read([LineData])
    case held(TransactionHold, [LineData])
    case refused(TransactionRefusal)
    case failed(CacheCallFailure)
}

/// A coordinator asks this of its loop. Each call and each request must be answered exactly once.
package struct TransactionEffects: Sendable {
    /// Calls for the node's requestors, whose results go to `TransactionCoordinator.completed`.
    package var calls: [(key: CacheKey, call: CacheCall)] = []
    /// Requests for the router, whose replies go to `TransactionCoordinator.answered`.
    package var send: [(token: UInt64, shard: ShardID, request: TransactionRequest, timeout: Interval)] = []
    package var completed: [(token: UInt64, result: TransactionResult)] = []

    package init() {}

    package var isEmpty: Bool { calls.isEmpty && send.isEmpty && completed.isEmpty }
}
