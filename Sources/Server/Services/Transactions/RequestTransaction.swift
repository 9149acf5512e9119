// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineLoopSupport
package import SynclinePorts

/// A transaction whose requests take effect in their order at one moment, and only if every check holds then.
package struct RequestTransaction: Sendable, Equatable {
    package var checks: [CacheCheck]
    /// Each is about keys that it names, or it is a listing or a script.
    package var requests: [CacheRequest]
    /// Nobody looks at the expiry or the version that a read returns, so a home can answer it behind a write.
    package var readsOnlyValues = false
    /// The places of the requests that only look at their keys, which is no use of them.
    package var looks: Set<Int> = []
    /// What the requests at these places show of the values that they read.
    package var parts: [Int: ReadPart] = [:]
    /// If it stands for several commands of a pipeline, the number of requests up to the end of each. The leader may
    /// then carry out only the first of those commands, and the result has only their requests.
    package var commandEnds: [Int] = []
    /// The places of its pops outside MULTI. What they take is put back if its outcome comes too late. A pipeline with
    /// such pops is refused if no leader runs it, because its other writes must not be sent again for so long.
    package var lonePops: [Int] = []
    /// The part of the node's budget that its queued commands keep until it is answered.
    package var keptBytes = 0

    var hasScripts: Bool { requests.contains { if case .script = $0 { true } else { false } } }
    var hasListings: Bool { requests.contains(where: \.isListing) }

    /// Returns what its lone pops have taken, the last first.
    func popped(in results: [CacheResult]) -> [PoppedMembers] {
        lonePops.reversed().compactMap { $0 < results.count ? requests[$0].popped(in: results[$0]) : nil }
    }

    package init(checks: [CacheCheck] = [], requests: [CacheRequest]) {
        self.checks = checks
        self.requests = requests
    }
}

extension CacheRequest {
    /// Whether a transaction can stand in for it.
    package var suitsPipeline: Bool {
        switch self {
        case .read, .readMany, .writeMany, .setAll, .move, .merge, .script, .publish: true
        case .write: !hasWriteOptions && !isAboutAll
        case .collections(let request): request.timeout == nil
        default: false
        }
    }
}

/// What must hold of a key before the first request of a transaction.
package struct CacheCheck: Sendable, Equatable {
    package var key: CacheKey
    let condition: CacheCondition
    /// An absent key must still have this version, so it was not created and removed meanwhile.
    private(set) var absentAt: CacheVersion?

    package init(_ key: CacheKey, _ condition: CacheCondition) {
        self.key = key
        self.condition = condition
    }

    init(_ key: CacheKey, _ condition: CacheCondition, absentAt: CacheVersion?) {
        self.init(key, condition)
        self.absentAt = absentAt
    }

    /// The key must be as it was read.
    package init(_ key: CacheKey, unchangedSince read: CacheRead) {
        self.init(key, read.value == nil ? .absent : .version(read.version))
        if read.value == nil { absentAt = read.version }
    }

    /// - Parameter isFirst: Later attempts ignore an absent key's version, which rises when a neighbour is removed.
    func holds(of read: LineData, isFirst: Bool) -> Bool {
        let probe = CacheOperation.set(value: [], expiry: .never, condition: condition, wantsOld: false)
        return probe.evaluate(
            CacheCurrent(value: read.value, version: read.version, collection: read.collection),
            now: 0
        ).answer == .done
            && (!isFirst || absentAt ?? read.version == read.version)
    }
}

/// A RENAME, MOVE or COPY. The target gets the source's expiry with its value.
package struct CacheMove: Sendable, Equatable {
    package let source: CacheKey
    package let target: CacheKey
    package let keepsSource: Bool
    package let replacesTarget: Bool

    package init(source: CacheKey, target: CacheKey, keepsSource: Bool, replacesTarget: Bool) {
        (self.source, self.target, self.keepsSource, self.replacesTarget) = (
            source, target, keepsSource, replacesTarget
        )
    }
}

/// What became of a transaction whose checks held.
package struct CacheTransacted: Sendable, Equatable {
    package var requests: [CacheRequest]
    /// There is one for each request. A request that failed did not keep the others from being carried out.
    package var results: [CacheResult]
    /// The keys that were written have these versions afterwards.
    package var versions: [CacheKey: CacheVersion] = [:]
    /// The operations of these keys may have changed nothing.
    package var unchanged: Set<CacheKey> = []
    /// The values of these keys were returned.
    package var shown: [Shown] = []
    package var lookups = KeyLookups()
    /// The number of calls that scripts made, which count against the caller's rate.
    package var calls = 0
    /// The messages to publish now that it has committed.
    package var messages: [ChannelMessage] = []
    /// Whether any request has tried to write.
    var hasWritten = false

    /// Returns the share of one command of a pipeline.
    package func part(_ places: Range<Int>) -> CacheTransacted {
        CacheTransacted(requests: Array(requests[places]), results: Array(results[places]), messages: messages)
    }

    package struct Shown: Equatable {
        package let key: CacheKey
        /// The version that was read, or nil if the transaction also wrote the key.
        package let version: CacheVersion?

        package init(key: CacheKey, version: CacheVersion?) {
            (self.key, self.version) = (key, version)
        }
    }
}

extension Problem {
    static let tooLargeTransaction = Problem(
        .tooLarge,
        "a transaction may have \(TransactionLimits.keys) keys and \(TransactionLimits.bytes >> 20) MiB, "
            + "and its writes may return 8 MiB; nothing was done"
    ).asOwnLimit
    static let tooManyValues = Problem(
        .tooLarge,
        "a transaction may read and change \(TransactionRun.maxBytes) bytes of values; nothing was done"
    ).asOwnLimit
    static let notRunByLeader = Problem.busy("no leader has run the pops")
    static let lateTransaction = Problem(CacheFailure.unavailable(reason: "the keys could not be held in time"))
    static func tooManyReadValues(_ budget: RequestBudget) -> Problem {
        let limit = min(TransactionLimits.bytes, budget.limit)
        let text = "a transaction may read \(limit) bytes of values at once; nothing was done"
        return Problem(.tooLarge, text).asOwnLimit
    }

    static func unknownTransaction(_ reason: String) -> Problem {
        Problem(
            .unknown,
            "the transaction was carried out as a whole or not at all, and it is not known which: \(reason)"
        )
    }

    init(_ refusal: TransactionRefusal) {
        switch refusal {
        case .tooLarge: self = .tooLargeTransaction
        case .tooManyMembers:
            self.init(.limit, "a transaction may change \(TransactionLimits.members) members; nothing was done")
        case .repeatedKey: self.init(.invalid, "a commit names a key twice; nothing was done")
        case .keyTooLong: self.init(CacheRefusal.keyTooLong)
        case .outOfMemory: self.init(CacheRefusal.outOfMemory)
        case .tooDirty: self.init(CacheRefusal.tooDirty)
        case .backingStoreDown: self.init(CacheRefusal.backingStoreDown)
        }
    }
}
