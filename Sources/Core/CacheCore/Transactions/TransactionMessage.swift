// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Names one attempt at a transaction: the origin of the loop that makes it, and a number that rises with each attempt.
package typealias TransactionID = RequestID

/// A hold takes this key.
package struct HeldKey: Sendable, Equatable {
    package var key: CacheKey
    /// Whether all nodes have to release the key's line.
    package var isWritten: Bool

    package init(_ key: CacheKey, isWritten: Bool) {
        self.key = key
        self.isWritten = isWritten
    }
}

/// What tells a shared hold from one that a repetition of its request has taken later.
package struct HoldStamp: Sendable, Equatable {
    let epoch: CacheEpoch
    let number: UInt64
}

/// The place of a piece among those that a shard prepares for one transaction.
package struct TransactionPiece: Sendable, Equatable {
    package var decider: ShardID
    package var number: UInt64
    package var isLast: Bool

    package init(decider: ShardID, number: UInt64, isLast: Bool) {
        self.decider = decider
        self.number = number
        self.isLast = isLast
    }
}

/// What a node asks of a shard's leader for a transaction (docs/COHERENCE.md). Keys and steps are in ascending order.
package enum TransactionRequest: Sendable, Equatable {
    /// Keeps others from the keys until the next request with this id takes them over. Unless it `waits`, it is
    /// answered `crowded` where it meets another transaction. If it `reads`, the answer has the values. From feature
    /// level 7 on, a further hold with this id adds higher keys.
    case hold(TransactionID, [HeldKey], waits: Bool, reads: Bool)
    /// Carries out a transaction whose keys are all in this shard.
    case commit(TransactionID, [TransactionStep], waits: Bool)
    /// Logs what will become of the keys, and keeps them until `finish`.
    case prepare(TransactionID, decider: ShardID, [TransactionStep])
    /// Carries out the decider's own steps. With that entry the whole transaction is done.
    case decide(TransactionID, others: [ShardID], [TransactionStep])
    case finish(TransactionID, isCommitted: Bool)
    /// Asks the decider what became of a transaction, which is abandoned unless it is decided.
    case outcome(TransactionID)
    /// Ends a hold.
    case release(TransactionID)
    /// A hold that reads, and that keeps only writers from the keys.
    case share(TransactionID, [CacheKey], waits: Bool)
    /// Ends a shared hold, or a prefix lock. The answer is `confirmed` if it has stood until now, and otherwise
    /// `crowded`. For a prefix, the id is that of the pieces that may have written under it.
    case confirm(TransactionID, HoldStamp)
    /// Prepares further keys, from feature level 7 on. The first may be the last of the piece before.
    case piece(TransactionID, TransactionPiece, [TransactionStep], waits: Bool)
    /// Prolongs a hold, and puts off the question for the outcome. Its answer is `ended`.
    case renew(TransactionID)
    /// Is answered `held` when the prefix's turn has come, or `shared` when it is closed. It is renewed and released as
    /// a hold is. It exists from feature level 8 on.
    case lockPrefix(TransactionID, KeyPrefix, closes: Bool)
    /// Follows the answer `locked`, and is answered `ended` when no lock keeps writers from the key.
    case awaitUnlock(TransactionID, CacheKey)

    package var id: TransactionID {
        switch self {
        case .hold(let id, _, _, _), .commit(let id, _, _), .prepare(let id, _, _), .decide(let id, _, _),
            .finish(let id, _), .outcome(let id), .release(let id), .share(let id, _, _), .confirm(let id, _),
            .piece(let id, _, _, _), .renew(let id), .lockPrefix(let id, _, _), .awaitUnlock(let id, _):
            id
        }
    }

    /// The steps that it carries, if any.
    package var steps: [TransactionStep] {
        switch self {
        case .commit(_, let steps, _), .prepare(_, _, let steps), .decide(_, _, let steps), .piece(_, _, let steps, _):
            steps
        case .hold, .finish, .outcome, .release, .share, .confirm, .renew, .lockPrefix, .awaitUnlock: []
        }
    }

    /// Whether it may go into the log, where the request table has it carried out once.
    package var isLogged: Bool {
        switch self {
        case .hold, .release, .share, .confirm, .renew, .lockPrefix, .awaitUnlock: false
        case .commit, .prepare, .decide, .finish, .outcome, .piece: true
        }
    }

    /// The entry of a request that needs no home. It is taken even while no epoch has begun, because returned data may
    /// wait for a prepared key, and the epoch for that data.
    package var command: TransactionCommand? {
        switch self {
        case .finish(let id, let isCommitted): .finish(id, isCommitted: isCommitted)
        case .outcome(let id): .abandon(id)
        case .hold, .commit, .prepare, .decide, .release, .share, .confirm, .piece, .renew, .lockPrefix, .awaitUnlock:
            nil
        }
    }
}

package enum TransactionAnswer: Sendable, Equatable {
    /// The keys are held. Their values follow in the order of the request, if it reads.
    case held([LineData])
    /// The steps are carried out, or prepared.
    case done([StepOutcome])
    /// The key that does not meet its condition.
    case conflict(CacheKey)
    /// Another transaction has one of the keys.
    case crowded
    case refused(TransactionRefusal)
    /// The transaction is not decided and never will be.
    case abandoned
    /// The answer to `outcome` for a transaction that is decided.
    case committed
    /// The answer to `finish` and `release`.
    case ended
    /// The answer to `share`, with the values in the order of the request.
    case shared(HoldStamp, [LineData])
    case confirmed
    /// A prefix lock has this key of a hold that waits. Its sender must give up its other keys before it waits, since
    /// the lock's transaction may need them.
    indirect case locked(CacheKey)
    /// Another shard has one of the keys, and nothing was done.
    indirect case moved(SlotPlace)
}

/// What the router brings back for a `TransactionRequest`.
package enum TransactionReply: Sendable, Equatable {
    case answer(TransactionAnswer)
    case failed(CacheCallFailure)
}
