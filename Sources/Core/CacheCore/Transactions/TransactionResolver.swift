// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Ends the transactions in a shard's ledger without their coordinators, which may have died. It lives in the memory of
/// the shard's leader and needs no home. For what is decided here it tells the other shards, and for what has been
/// prepared here for long it asks the decider.
package struct TransactionResolver: Sendable {
    package struct Effects: Sendable {
        /// Requests that go through the node's router. Each reply comes back to `answered`.
        package var outgoingRequests: [(shard: ShardID, request: TransactionRequest)] = []
        /// Commands for the shard's own log. One that is not taken is proposed again later.
        package var proposals: [TransactionCommand] = []

        package init() {}
    }

    private let delay: Interval
    private let pieceDelay: Interval
    /// When to ask for the outcome of each prepared transaction. It is never while a question is under way.
    private var questions = OrderedMap<TransactionID, Instant>()
    /// The shards that have not confirmed each decision.
    private var unconfirmed = OrderedMap<TransactionID, [ShardID]>()
    /// The outgoing requests that have failed, and go out again with the next tick.
    private var failed: [(shard: ShardID, request: TransactionRequest)] = []
    /// When to propose that each confirmed decision is forgotten.
    private var confirmed = OrderedMap<TransactionID, Instant>()
    #if PLANTED_BUGS
        private let plantedBug: PlantedTransactionBug?
    #endif

    package init(configuration: HomeConfiguration) {
        delay = configuration.outcomeDelay
        pieceDelay = max(delay, configuration.pieceDelay)
        #if PLANTED_BUGS
            plantedBug = configuration.plantedTransactionBug
        #endif
    }

    package var isIdle: Bool { questions.isEmpty && unconfirmed.isEmpty && confirmed.isEmpty }

    /// Takes up what earlier leaders have left. Must be called once, on a fresh resolver.
    package mutating func lead(_ ledger: TransactionLedger, now: Instant) {
        for (id, prepared) in ledger.tables.prepared { questions[id] = now + delay(for: prepared) }
        for (id, others) in ledger.tables.decided {
            unconfirmed[id] = others
            failed += others.map { ($0, .finish(id, isCommitted: true)) }
        }
    }

    /// An entry has changed what the ledger says of the transaction (`CacheEffects.commit`).
    package mutating func observe(
        _ id: TransactionID,
        _ ledger: TransactionLedger,
        now: Instant,
        into effects: inout Effects
    ) {
        questions[id] = ledger.tables.prepared[id].map { now + delay(for: $0) }
        if let outcome = ledger.tables.prepared[id]?.progress?.outcome { finishPiece(of: id, outcome, now, &effects) }
        guard let others = ledger.tables.decided[id], unconfirmed[id] == nil, confirmed[id] == nil else { return }
        effects.outgoingRequests += others.map { ($0, .finish(id, isCommitted: true)) }
        if others.isEmpty || leavesOut(.forgetEarly) { confirmed[id] = now } else { unconfirmed[id] = others }
    }

    /// The transaction's coordinator is still at work.
    package mutating func renew(_ id: TransactionID, now: Instant) {
        questions.modify(id) { $0 = max($0, now + pieceDelay) }
    }

    private func delay(for prepared: PreparedTransaction) -> Interval {
        prepared.progress.map { $0.outcome == nil ? pieceDelay : .zero } ?? delay
    }

    private mutating func finishPiece(
        of id: TransactionID,
        _ isCommitted: Bool,
        _ now: Instant,
        _ effects: inout Effects
    ) {
        questions[id] = now + Self.proposalPause
        effects.proposals.append(.finish(id, isCommitted: isCommitted))
    }

    package mutating func tick(_ ledger: TransactionLedger, now: Instant, into effects: inout Effects) {
        effects.outgoingRequests += exchange(&failed, with: [])
        for (id, due) in questions where due <= now {
            guard let prepared = ledger.tables.prepared[id] else { continue }
            questions[id] = .distantFuture
            if let outcome = prepared.progress?.outcome {
                finishPiece(of: id, outcome, now, &effects)
            } else if leavesOut(.presumedCommit) {
                answered(prepared.decider, .outcome(id), .answer(.committed), now: now, into: &effects)
            } else {
                effects.outgoingRequests.append((prepared.decider, .outcome(id)))
            }
        }
        var forgotten: [TransactionID] = []
        for (id, due) in confirmed {
            if !ledger.isDecided(id) {
                confirmed[id] = nil
            } else if due <= now, forgotten.count < CacheCommand.maxBatch {
                confirmed[id] = now + Self.proposalPause
                forgotten.append(id)
            }
        }
        if !forgotten.isEmpty { effects.proposals.append(.forget(forgotten)) }
    }

    /// An entry that is not applied after this long was probably not taken.
    private static let proposalPause = Interval.milliseconds(1_000)

    /// The reply may be to an outgoing request of an earlier leadership. What it says is true all the same.
    package mutating func answered(
        _ shard: ShardID,
        _ request: TransactionRequest,
        _ reply: TransactionReply,
        now: Instant,
        into effects: inout Effects
    ) {
        switch request {
        case .outcome(let id) where questions[id] != nil:
            guard reply == .answer(.committed) || reply == .answer(.abandoned) else { return questions[id] = now }
            finishPiece(of: id, reply == .answer(.committed), now, &effects)
        case .finish(let id, _):
            guard let left = unconfirmed[id], left.contains(shard) else { return }
            guard reply == .answer(.ended) else { return failed.append((shard, request)) }
            unconfirmed[id] = left.count > 1 ? left.filter { $0 != shard } : nil
            if left.count == 1 { confirmed[id] = now }
        default: break
        }
    }

    private func leavesOut(_ rule: PlantedTransactionBug) -> Bool {
        #if PLANTED_BUGS
            plantedBug == rule
        #else
            false
        #endif
    }
}
