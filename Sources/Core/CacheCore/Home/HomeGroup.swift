// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A request of a transaction as it reaches a home.
package struct TransactionCall: Sendable, Equatable {
    /// Makes its repetition harmless. With the next two it goes into the request table.
    package var id: RequestID
    package var floor: UInt64
    package var acknowledged: [UInt64]
    package var from: NodeID
    package var request: TransactionRequest

    package init(
        id: RequestID,
        floor: UInt64 = 0,
        acknowledged: [UInt64] = [],
        from: NodeID,
        _ request: TransactionRequest
    ) {
        self.id = id
        self.floor = floor
        self.acknowledged = acknowledged
        self.from = from
        self.request = request
    }
}

/// A group takes the lines of one request's keys, each as its one line operation, in ascending order.
struct HomeGroup: Sendable {
    enum Stage: Sendable {
        /// The next key is to be asked for.
        case gathering
        /// It waits in the next key's queue, or for that key's value.
        case queued
        /// It has all its keys.
        case gathered
        case awaitingRoom
        case held(until: Instant)
        case logging
        case applied(TransactionAnswer)
        /// It cannot go on. Without a reply nobody is told, and its sender asks again.
        case failed(TransactionReply?)
    }

    struct Key: Sendable {
        var key: CacheKey
        var isWritten: Bool
        var needsCurrent: Bool
    }

    /// The most keys whose owners are asked at once.
    static let recalledKeys: Int = 1_024

    let call: TransactionCall
    let keys: [Key]
    var stage = Stage.gathering
    /// The number of keys that are its own, and of those whose holders have yet to release them.
    var taken = 0
    var uncleared = 0
    /// The stamp of a shared hold, or nil for any other request.
    var stamp: HoldStamp?

    /// - Parameter kept: The last key that earlier pieces have prepared, which it need not take again.
    init(_ call: TransactionCall, kept: CacheKey? = nil) {
        self.call = call
        if case .hold(_, let held, _, let reads) = call.request {
            keys = held.map { Key(key: $0.key, isWritten: $0.isWritten, needsCurrent: reads) }
        } else if case .share(_, let shared, _) = call.request {
            keys = shared.map { Key(key: $0, isWritten: false, needsCurrent: true) }
        } else {
            keys = call.request.steps.drop { $0.key == kept }.map {
                Key(key: $0.key, isWritten: $0.isWrite, needsCurrent: $0.needsCurrent)
            }
        }
    }

    /// Whether it waits for other transactions. Its sender then holds only lower keys, so no circle of waits can form.
    var waits: Bool {
        switch call.request {
        case .hold(_, _, let waits, _), .commit(_, _, let waits), .share(_, _, let waits), .piece(_, _, _, let waits):
            waits
        case .prepare, .decide, .finish, .outcome, .release, .confirm, .renew, .lockPrefix, .awaitUnlock: false
        }
    }

    /// Whether its entry carries out the whole transaction.
    var isFinal: Bool {
        switch call.request {
        case .commit, .decide: true
        case .hold, .prepare, .finish, .outcome, .release, .share, .confirm, .piece, .renew, .lockPrefix, .awaitUnlock:
            false
        }
    }

    /// Whether it takes over all that its transaction's hold is needed for.
    var endsHold: Bool {
        if case .piece(_, let piece, _, _) = call.request { piece.isLast } else { call.request.isLogged }
    }

    /// Whether its entry leaves its keys prepared.
    var prepares: Bool { call.request.isLogged && !isFinal }

    /// Whether its keys will be free whatever other transactions do.
    var endsByItself: Bool { isFinal && taken == keys.count }

    var defersExpiry: Bool { call.request.steps.first?.defersExpiry == true }

    var isReader: Bool { stamp != nil }

    var isHeld: Bool { if case .held = stage { true } else { false } }

    /// Returns what it wants of the key if it waits for that one.
    func awaits(_ key: CacheKey) -> Key? {
        guard case .queued = stage, keys[taken].key == key else { return nil }
        return keys[taken]
    }
}

/// What a home keeps of transactions in one epoch.
struct HomeTransactions: Sendable {
    struct Prepared: Sendable {
        var keys: ArraySlice<CacheKey> = []
        /// Its `finish` is on the way into the log.
        var isEnding = false
    }

    var groups = OrderedMap<RequestID, HomeGroup>()
    /// The requests of each transaction's hold, one for each piece of it.
    var holds = OrderedMap<TransactionID, [RequestID]>()
    var prepared = OrderedMap<TransactionID, Prepared>()
    /// The groups whose entries are in the log and not applied, by log index.
    var proposed = OrderedMap<UInt64, RequestID>()
    /// The groups that can go on. They do so at the end of a step, when no line is out of the directory.
    var ready: [RequestID] = []
    /// FLUSHALL waits for what is prepared, and nothing more is prepared meanwhile.
    var isClearWanted = false

    /// Returns whether a request of the transaction's hold begins with this key. Each further piece has higher keys.
    func hasHold(_ id: TransactionID, from key: CacheKey?) -> Bool {
        holds[id]?.contains { groups[$0]?.keys.first?.key == key } == true
    }

    /// Whether the transaction holds keys here, or has prepared some.
    func isUnderWay(_ id: TransactionID) -> Bool { holds[id] != nil || prepared[id] != nil }
}

extension TransactionStep {
    /// False if it is enough to know whether the key is there, its version and its expiry.
    var needsValue: Bool { condition.comparesValue || operations.contains { $0.needsValue } }
}

extension CacheCondition {
    var comparesValue: Bool {
        switch self {
        case .equals, .differs: true
        case .always, .absent, .present, .version: false
        }
    }
}
