// SPDX-License-Identifier: Apache-2.0

/// A change of a shard's cache state, in its log. All but `join` and `remove` are proposed by the shard's leader.
package enum CacheCommand: Sendable, Equatable {
    /// A client's write, after earlier ones of the same node.
    case write(CacheKey, WritePayload)
    /// Clients' writes of different keys, which all get the entry's version, from rule set 4 on.
    case sets(SetList)
    /// Owners' unlogged data reaches the log.
    case persist([CacheKeyData])
    /// The removal of the keys that still have these versions and whose time has come.
    case expire([CacheKeyVersion])
    /// The removal of the keys that still have these versions, from rule set 5 on.
    case evict([CacheKeyVersion])
    /// FLUSHALL or FLUSHDB. Any set but that of database 0 needs feature level 5.
    case removeAll(DatabaseSet)
    /// The backing store has these versions.
    case flushed([CacheKeyVersion])
    /// What the backing store has and the state need not keep any longer.
    case released([CacheKeyVersion])
    /// The backing store is not what it was: it was met for the first time, has lost data, or another process answers.
    /// All that is still held has to reach it again.
    case backingStoreChanged(BackingStoreMark)
    /// A leader has raised its fence in the backing store, and found what was confirmed to be there.
    case backingStoreFenced(BackingStoreMark)
    /// What stood in the backing store before the removal of everything (FLUSHALL) with this version is gone from it.
    case backingStoreCleared(CacheVersion)
    /// To the system shard: who may hold lines.
    case join(CacheMember)
    case remove(CacheMember)
    /// A member's word on whether Sentinels may name it, from rule set 9 on.
    case stand(CacheMember, isCandidate: Bool)
    /// A member's choice of its lease, from rule set 10 on.
    case choose(CacheMember, LeaseChoice)
    indirect case commit(TransactionCommand)
    /// A restore's return to an earlier collection, from feature level 6 on.
    indirect case undo(KeyChange)
    indirect case slot(SlotCommand)
    /// What the requests of one turn have changed at the home, from rule set 11 on.
    case effects([WriteSet])

    /// Entries of one `sets`, `persist`, `expire`, `flushed` or `released`.
    package static let maxBatch = 1_024
    /// Keys and values of one `sets` or `persist`, beyond which the next one goes into another.
    package static let maxBatchBytes = 64 << 10

    package static func write(
        _ key: CacheKey,
        earlier: [CacheOperation] = [],
        _ operation: CacheOperation,
        data: LineData?,
        token: UInt64
    ) -> CacheCommand {
        .write(key, WritePayload(earlier: earlier, operation, data: data, token: token))
    }

    /// Whether it concerns only the nodes that may hold lines.
    package var isOfMembers: Bool {
        switch self {
        case .join, .remove, .stand, .choose: true
        default: false
        }
    }

    /// Of whose line operations it is a part, if a home proposed it; none: of all.
    var keys: [CacheKey] {
        switch self {
        case .write(let key, _): [key]
        case .persist(let entries): entries.map(\.key)
        case .expire(let entries), .evict(let entries): entries.map(\.key)
        case .removeAll, .flushed, .released, .backingStoreChanged, .backingStoreFenced, .backingStoreCleared, .join,
            .remove, .stand, .choose, .commit, .sets, .undo, .slot, .effects:
            []
        }
    }
}

package struct CacheKeyData: Sendable, Equatable {
    package var key: CacheKey
    package var data: LineData

    package init(_ key: CacheKey, _ data: LineData) {
        self.key = key
        self.data = data
    }
}

package struct CacheKeyVersion: Sendable, Equatable {
    package var key: CacheKey
    package var version: CacheVersion

    package init(_ key: CacheKey, _ version: CacheVersion) {
        self.key = key
        self.version = version
    }
}

/// The state machine's answer to a command.
package enum CacheResponse: Sendable, Equatable {
    /// With the key's version after it. The operations that changed something are numbered in their order: the first
    /// makes the version of the entry's index, each further one the next minor.
    case written(CacheAnswer, CacheVersion, earlier: [CacheOutcome] = [])
    case done
    indirect case commit(TransactionAnswer)
    /// The transaction's outcome is settled here, although further pieces may have to be finished.
    case finished(TransactionID)
    /// The answer to `sets`, with the positions of those that were repetitions or given up, in ascending order.
    case setsDone(skipped: [Int])
    case slot(SlotAnswer)
    /// The answer to `removeAll` in a shard that has taken part in a move.
    indirect case cleared(ShardTally)
    /// The answer to a batch.
    case ran([UInt8])

    /// The answer to a `TransactionRequest`, if the entry was one.
    package var commitAnswer: TransactionAnswer? {
        switch self {
        case .commit(let answer): answer
        case .finished: .ended
        case .written, .done, .setsDone, .slot, .cleared, .ran: nil
        }
    }
}

extension CacheCommand {
    /// Whether a full disk refuses it.
    package var needsRoom: Bool {
        switch self {
        case .write(_, let payload): payload.operation.needsRoom || payload.earlier.contains(where: \.needsRoom)
        case .sets: true
        case .commit(let command): command.needsRoom
        // A full disk has kept these requests from running, and later ones may have built on them.
        case .effects: false
        case .persist, .expire, .evict, .removeAll, .flushed, .released, .backingStoreChanged, .backingStoreFenced,
            .backingStoreCleared, .join, .remove, .stand, .choose, .undo, .slot:
            false
        }
    }
}
