// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The entries of transactions in a shard's log.
package enum TransactionCommand: Sendable, Equatable {
    case commit(TransactionPart)
    case prepare(TransactionID, decider: ShardID, TransactionPart)
    case decide(TransactionID, others: [ShardID], TransactionPart)
    case piece(TransactionID, TransactionPiece, TransactionPart)
    /// Applies or drops the first piece that is left. The first such entry settles which of the two all pieces get.
    case finish(TransactionID, isCommitted: Bool)
    /// Unless the transaction is decided, it can never be from here on.
    case abandon(TransactionID)
    /// All other shards have finished these transactions.
    case forget([TransactionID])
    /// Changes nothing but the request table, so that a repetition of the request is not carried out after all. Without
    /// a reason the keys were crowded.
    case refuse(TransactionRefusal?)
    /// The same for a request with a key that has moved.
    case redirect(SlotPlace)

    /// A full disk takes what ends a transaction, and transactions that only read or remove.
    var needsRoom: Bool {
        switch self {
        case .commit(let part), .prepare(_, _, let part), .decide(_, _, let part), .piece(_, _, let part):
            part.steps.contains { $0.operations.contains(where: \.needsRoom) }
        case .finish, .abandon, .forget, .refuse, .redirect: false
        }
    }
}

/// One shard's part of a transaction, as it stands in the log.
package struct TransactionPart: Sendable, Equatable {
    package var steps: [TransactionStep]
    /// Values that the state may have released by the time that the entry is applied, since Redis has them. They are in
    /// the order of the steps.
    package var bases: [CacheKeyData]

    package init(_ steps: [TransactionStep], bases: [CacheKeyData] = []) {
        self.steps = steps
        self.bases = bases
    }
}

extension CacheOperation {
    var setsExpiry: Bool { if case .expire = self { true } else { false } }

    var needsRoom: Bool {
        switch self {
        case .remove, .expire(.keep, _, _): false
        case .collection: storedBytes > 0
        default: true
        }
    }
}

extension CacheCommand {
    /// Whether it only sets expiries, and brings no value with it.
    package var onlyRenews: Bool {
        switch self {
        case .write(_, let payload):
            payload.data == nil && (payload.earlier + [payload.operation]).allSatisfy(\.setsExpiry)
        case .commit(.commit(let part)): part.bases.isEmpty && part.steps.flatMap(\.operations).allSatisfy(\.setsExpiry)
        default: false
        }
    }
}
