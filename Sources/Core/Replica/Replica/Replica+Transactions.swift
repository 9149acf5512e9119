// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore

/// A leader keeps the requests of transactions here until its home has answered them. They wait while no epoch has
/// begun, and each new epoch is given all of them again.
struct TransactionCallers: Sendable {
    struct Caller: Sendable {
        let call: TransactionCall
        let bytes: Int
        /// The router repeats a request for as long as somebody waits for it.
        var heardAt: Instant
    }

    /// One request is always let in.
    static let maxBytes = 64 << 20
    private static let overhead = 512
    /// A request that has not been repeated for so long has been given up.
    static let lifetime = Interval.milliseconds(3_000)

    private(set) var callers = OrderedMap<RequestID, Caller>()
    private var bytes = 0
    /// The home of this epoch has all of them.
    var epoch = CacheEpoch.none

    /// Returns false if there is no room.
    mutating func note(_ call: TransactionCall, weight: Int, _ now: Instant) -> Bool {
        guard callers.modify(call.id, { $0.heardAt = now }) == nil else { return true }
        var size = call.request.steps.reduce(Self.overhead) { $0 + $1.bytes }
        if case .hold(_, let keys, _, _) = call.request { size = keys.reduce(size) { $0 + $1.key.bytes.count } }
        if case .share(_, let keys, _) = call.request { size = keys.reduce(size) { $0 + $1.bytes.count } }
        guard callers.isEmpty || bytes + size <= Self.maxBytes * weight else { return false }
        callers[call.id] = Caller(call: call, bytes: size, heardAt: now)
        bytes += size
        return true
    }

    @discardableResult
    mutating func remove(_ id: RequestID) -> NodeID? {
        guard let caller = callers.removeValue(forKey: id) else { return nil }
        bytes -= caller.bytes
        return caller.call.from
    }
}

/// The leader's part in transactions of several keys (docs/COHERENCE.md).
extension Replica {
    /// Takes a request that the home has to answer, because others must release lines first.
    mutating func accept(
        _ request: TransactionRequest,
        _ routed: RoutedRequest,
        from: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        if case .renew(let id) = request {
            leadership.home.renewHold(id, now: now)
            leadership.resolver.renew(id, now: now)
            return reply(.answer(.cache(.commit(.ended))), routed.id, to: from, &effects)
        }
        if case .confirm(let id, let stamp) = request {
            let hasStood = leadership.home.endShare(id, stamp: stamp, homeContext(now), into: &leadership.homeEffects)
            emitHome(now, &effects)
            guard hasStood else { return reply(.answer(.cache(.commit(.crowded))), routed.id, to: from, &effects) }
            return read(.request(routed.request, routed.id, from: from), .readIndex, now, &effects)
        }
        let call = TransactionCall(
            id: routed.id,
            floor: routed.acknowledgedBelow,
            acknowledged: routed.acknowledged,
            from: from,
            request
        )
        guard leadership.transactionCallers.note(call, weight: leadership.home.mover.weight, now) else {
            return refuse(routed, to: from, Self.crowded, &effects)
        }
        guard leadership.home.takesTransactions, leadership.transactionCallers.epoch == leadership.home.epoch
        else {
            leadership.transactionCallers.epoch = .none
            return serveTransactions(now, &effects)
        }
        serve(call, now, &effects)
    }

    /// Runs at the end of each turn, since an epoch may have begun in it.
    mutating func serveTransactions(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.transactionCallers.callers.isEmpty,
            leadership.transactionCallers.epoch != leadership.home.epoch,
            leadership.home.takesTransactions
        else {
            return
        }
        leadership.transactionCallers.epoch = leadership.home.epoch
        for caller in leadership.transactionCallers.callers.values { serve(caller.call, now, &effects) }
    }

    private mutating func serve(_ call: TransactionCall, _ now: Instant, _ effects: inout ReplicaEffects) {
        var known: TransactionAnswer?
        if call.request.isLogged, !state.repeats(call.request) {
            switch state.requests.lookup(call.id) {
            case .new: break
            case .done(.cache(.commit(let answer))): known = answer
            case .done, .waiting, .forgotten:
                leadership.transactionCallers.remove(call.id)
                return
            }
        }
        leadership.home.receive(call, known: known, homeContext(now), into: &leadership.homeEffects)
        emitHome(now, &effects)
    }

    mutating func answerCommit(_ id: RequestID, _ answer: TransactionReply, _ effects: inout ReplicaEffects) {
        guard let node = leadership.transactionCallers.remove(id) else { return }
        switch answer {
        case .answer(let answer): reply(.answer(.cache(.commit(answer))), id, to: node, &effects)
        case .failed(.busy(let reason)): reply(.answer(.busy(reason: reason)), id, to: node, &effects)
        case .failed: reply(.interrupted, id, to: node, &effects)
        }
    }

    /// Steps the resolver and carries out what it wants.
    mutating func resolve(
        _ now: Instant,
        _ effects: inout ReplicaEffects,
        _ body: (inout TransactionResolver, TransactionLedger, inout TransactionResolver.Effects) -> Void
    ) {
        var wanted = TransactionResolver.Effects()
        body(&leadership.resolver, state.cache.transactions, &wanted)
        effects.transactionRequests += wanted.outgoingRequests
        for command in wanted.proposals { proposeInternal(.cache(.commit(command)), now, &effects) }
    }

    /// Runs on each tick of a leader.
    mutating func keepCommitTime(_ now: Instant, _ effects: inout ReplicaEffects) {
        if !leadership.resolver.isIdle { resolve(now, &effects) { $0.tick($1, now: now, into: &$2) } }
        for (id, caller) in leadership.transactionCallers.callers
        where now.since(caller.heardAt) >= TransactionCallers.lifetime {
            leadership.transactionCallers.remove(id)
        }
        for (id, listing) in leadership.listings where now.since(listing.heardAt) >= TransactionCallers.lifetime {
            leadership.listings[id] = nil
        }
    }

    /// Returns the answer that a planted bug gives without the log.
    func plantedAnswer(_ request: TransactionRequest) -> TransactionAnswer? {
        #if PLANTED_BUGS
            if configuration.home.plantedTransactionBug == .abortUnlogged, case .outcome(let id) = request {
                return state.cache.transactions.isDecided(id) ? .committed : .abandoned
            }
        #endif
        return nil
    }
}

extension ShardState {
    /// Whether a planted bug has the request carried out again.
    fileprivate func repeats(_ request: TransactionRequest) -> Bool {
        if case .commit = request { cache.leavesOut(.repeatedCommit) } else { false }
    }
}

extension TransactionReply {
    /// Takes what the router has brought back for a `Request.commit`.
    package init(_ response: Response) {
        switch response {
        case .cache(.commit(let answer)): self = .answer(answer)
        case .busy(let reason): self = .failed(.busy(reason: reason))
        case .unavailable(.notDone, let reason): self = .failed(.unavailable(reason: reason))
        case .unavailable(.unknown, let reason): self = .failed(.unknown(reason: reason))
        case .lock, .queue, .cache, .access, .cluster, .several:
            self = .failed(.unknown(reason: "an answer of another service arrived"))
        }
    }
}
