// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclineCollectionCore
package import SynclinePorts
package import SynclinePrimitives
package import SynclineScriptCore

/// What one command of a front end asks of the cache.
package enum CacheRequest: Sendable, Equatable {
    case read(CacheKey)
    /// The keys are read as they all were at one moment, unless they are too many for a transaction.
    case readMany([CacheKey])
    /// Each key is read by itself, for its version.
    case watch([CacheKey])
    case write(CacheKey, CacheOperation, CacheWriteOptions)
    /// The writes take effect together, unless they are too many for a transaction.
    case writeMany([KeyWrite])
    /// These writes and the next four cases are answered with `transacted`. All but `transaction` have one result.
    case setAll([KeyWrite], onlyIfNew: Bool)
    indirect case move(CacheMove)
    indirect case merge(StringMerge)
    indirect case script(ScriptCall)
    indirect case transaction(RequestTransaction)
    case scan(CacheScan)
    /// A read of a collection, or a command for several keys, which may be answered with `transacted`.
    indirect case collections(CollectionRequest)
    indirect case publish(ChannelMessage)
    indirect case subscriptions(ChannelQuestion)
    /// A request for all keys that match, as far as the bound allows.
    case keys(KeyPattern, in: CacheDatabase = .zero)
    case randomKey(CacheDatabase)
    case count(CacheDatabase)
    /// The removal of the keys of all databases that the caller may clear.
    case removeAll
    case clear(DatabaseSet)
    /// A flush of this node's unlogged writes, which is answered with the number of further nodes that have all writes.
    case replicate(CacheDatabase)
    case inspect(CacheKey)
    case statistics
    case flush(everywhere: Bool)
    case evict(CacheKey)
    /// A rewrite of the encrypted values on one page of a scan that do not have the first of `cache-keys`.
    case reseal(cursor: UInt64, count: Int)

    /// It may look at or change more than the keys it names, so nothing of the same client may be in flight beside it.
    package var isAboutAll: Bool {
        switch self {
        case .read, .readMany, .watch, .writeMany, .setAll, .publish: false
        // Only the writes that go through a key's line keep their order there.
        case .write(_, let operation, _): operation.needsPieces
        case .collections(let request): request.loneRead == nil
        case .move, .merge, .script, .transaction, .subscriptions: true
        case .scan, .keys, .randomKey, .count, .removeAll, .clear, .replicate, .inspect, .statistics, .flush, .evict,
            .reseal:
            true
        }
    }

    /// Whether it asks about the whole cluster, and not about keys that it names.
    package var isAboutCluster: Bool {
        switch self {
        case .subscriptions, .replicate: true
        default: isListing
        }
    }

    /// Whether it asks which keys a database has.
    package var isListing: Bool {
        switch self {
        case .scan, .keys, .randomKey, .count: true
        default: false
        }
    }

    /// Returns the keys on which a listing depends. Those that its caller may not read do not count, so that it cannot
    /// keep their writers waiting.
    func listedPrefix(for login: Login?) -> KeyPrefix? {
        func prefix(_ pattern: KeyPattern?, _ database: CacheDatabase) -> KeyPrefix {
            KeyPrefix(pattern, in: database, shown: login?.readablePrefix(in: database.number) ?? [])
        }
        return switch self {
        case .scan(let scan): prefix(scan.pattern, scan.database)
        case .keys(let pattern, let database): prefix(pattern, database)
        case .randomKey(let database): prefix(nil, database)
        case .count(let database): KeyPrefix(nil, in: database)
        default: nil
        }
    }

    /// A transaction knows no lock and has one mode for all its keys.
    package var hasWriteOptions: Bool {
        if case .write(_, _, let options) = self { options != CacheWriteOptions() } else { false }
    }

    package var readKeys: [CacheKey] {
        switch self {
        case .read(let key): [key]
        case .readMany(let keys): keys
        case .collections(let request) where request.writtenKeys.isEmpty: request.keys
        default: []
        }
    }

    /// A script is taken to write the keys that it declares.
    package var writtenKeys: [CacheKey] {
        switch self {
        case .write(let key, _, _): [key]
        case .writeMany(let writes), .setAll(let writes, _): writes.map(\.key)
        case .move(let move): move.keepsSource ? [move.target] : [move.source, move.target]
        case .merge(let merge): [merge.target]
        case .collections(let request): request.writtenKeys
        case .script(let call): call.isReadOnly ? [] : call.declaredKeys
        case .transaction(let transaction): transaction.requests.flatMap(\.writtenKeys)
        default: []
        }
    }
}

package struct KeyWrite: Sendable, Equatable {
    package var key: CacheKey
    package var operation: CacheOperation

    package init(_ key: CacheKey, _ operation: CacheOperation) {
        self.key = key
        self.operation = operation
    }
}

package struct CacheScan: Sendable, Equatable {
    package static let defaultCount = 10
    package static let maxCount = 10_000

    package var cursor: UInt64
    package var database: CacheDatabase
    package var count = CacheScan.defaultCount
    /// Without a pattern, every key matches.
    package var pattern: KeyPattern?
    package var type: KeyType?
    /// Whether the scan asks for a type that the cache does not know, so that nothing matches.
    package var isNothing = false

    package init(cursor: UInt64, in database: CacheDatabase = .zero) {
        (self.cursor, self.database) = (cursor, database)
    }
}

package struct CacheWritten: Sendable, Equatable {
    package var answer: CacheAnswer
    package var version: CacheVersion

    package init(_ answer: CacheAnswer, _ version: CacheVersion) {
        self.answer = answer
        self.version = version
    }
}

package enum CacheResult: Sendable, Equatable {
    case read(CacheRead)
    case reads([CacheRead])
    case written(CacheAnswer, version: CacheVersion)
    case writes([CacheWritten])
    /// What a `CollectionProgram` has returned for these keys.
    case collected([CollectionAnswer], keys: [CacheKey])
    /// A message on this channel, which leaves when its transaction has committed.
    case announced(Topic)
    indirect case transacted(CacheTransacted)
    /// A check of this key does not hold, and nothing was done.
    case checkFailed(CacheKey)
    indirect case scripted(ScriptReply)
    case page(CachePage)
    case keys([CacheKey])
    case count(UInt64)
    indirect case figures(KeyFigures)
    case removedAll
    indirect case line(LineReport)
    indirect case statistics(CacheStatistics)
    case flushed(Int)
    case evicted(Bool)
    indirect case resealed(ResealPage)
    indirect case failed(Problem)

    package init(_ result: CacheWriteResult) {
        switch result {
        case .answered(.refused(let refusal), _): self = .failed(Problem(refusal))
        case .answered(let answer, let version): self = .written(answer, version: version)
        case .failed(let failure): self = .failed(Problem(failure))
        }
    }

    /// The messages of the transactions that have this result.
    var messages: [ChannelMessage] {
        if case .transacted(let done) = self { done.messages } else { [] }
    }

    /// Replaces the announcements by counts, of which it takes one for each of its `messages`.
    func counting(receivers: inout ArraySlice<Int>) -> CacheResult {
        switch self {
        case .transacted(var done) where !done.messages.isEmpty:
            var next = 0
            for place in done.results.indices {
                // The messages of scripts lie between those that were announced.
                guard case .announced(let topic) = done.results[place],
                    let found = done.messages[next...].firstIndex(where: { $0.topic == topic })
                else { continue }
                done.results[place] = .count(UInt64(clamping: receivers[receivers.startIndex + found]))
                next = found + 1
            }
            receivers.removeFirst(done.messages.count)
            return .transacted(done)
        default: return self
        }
    }

    /// The approximate memory that the result takes while it waits for its turn.
    package var weight: Int {
        switch self {
        case .read(let read): read.value?.count ?? 0
        case .reads(let reads): reads.reduce(0) { $0 + ($1.value?.count ?? 0) }
        case .written(.value(let value, _), _): value?.count ?? 0
        case .written(.collection(let answer, _), _): answer.weight
        case .collected(let answers, _): answers.reduce(0) { $0 + $1.weight }
        case .transacted(let done): done.results.reduce(0) { $0 + $1.weight }
        case .scripted(let reply): reply.weight
        case .page(let page): page.keys.reduce(0) { $0 + $1.bytes.count }
        case .keys(let keys): keys.reduce(0) { $0 + $1.bytes.count }
        default: 0
        }
    }
}
