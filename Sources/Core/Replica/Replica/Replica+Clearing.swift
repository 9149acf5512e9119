// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// A node that waits for its FLUSHALL or FLUSHDB.
struct ClearCaller: Sendable {
    let proposal: HomeProposal
    let node: NodeID
    /// The router repeats a request for as long as somebody waits for it.
    let heardAt: Instant

    init(of routed: RoutedRequest, clearing databases: DatabaseSet, from node: NodeID, heardAt: Instant) {
        proposal = .clearing(
            databases,
            id: routed.id,
            floor: routed.acknowledgedBelow,
            acknowledged: routed.acknowledged
        )
        self.node = node
        self.heardAt = heardAt
    }
}

private enum PlantedClearingBug: String, Plantable {
    /// A FLUSHDB that comes again is carried out again.
    case flushRunsAgain
}

/// Each FLUSHALL and FLUSHDB is an entry under its request's id, so the request table recognises a repetition.
extension Replica {
    /// Answers the callers whose entries are applied. An open epoch shows that nobody has a line from before them.
    mutating func answerClearings(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !leadership.clearCallers.isEmpty, leadership.home.takesTransactions else { return }
        for (id, caller) in leadership.clearCallers {
            switch state.requests.lookup(id) {
            case .new where now.since(caller.heardAt) < TransactionCallers.lifetime: continue
            case .done(.cache(.cleared(let tally))):
                reply(.answer(.cache(.tally(tally))), id, to: caller.node, &effects)
            case .done: reply(.answer(.cache(.done)), id, to: caller.node, &effects)
            // Its client has been told of a timeout, and may have written again since.
            case .new, .waiting, .forgotten: break
            }
            leadership.clearCallers[id] = nil
        }
        if leadership.clearCallers.isEmpty { leadership.home.cancelClearing() }
    }

    /// Proposes the entries of all other callers, which share one new epoch.
    mutating func beginClearing(_ now: Instant, _ effects: inout ReplicaEffects) {
        var proposals: [HomeProposal] = []
        if PlantedClearingBug.flushRunsAgain.isPlanted {
            for (id, caller) in leadership.clearCallers where caller.heardAt == now && state.requests.lookup(id) != .new
            {
                if case .removeAll(let databases) = caller.proposal.command { proposals.append(.clearing(databases)) }
            }
        }
        answerClearings(now, &effects)
        proposals += leadership.clearCallers.values.map(\.proposal)
        guard !proposals.isEmpty else { return }
        leadership.home.removeAll(by: proposals, homeContext(now), into: &leadership.homeEffects)
        emitHome(now, &effects)
    }
}
