// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// A node that waits for its FLUSHALL or FLUSHDB.
struct ClearCaller: Sendable {
    enum Wish {
        case entry(HomeProposal)
        case beginning(flush: UInt64)
    }

    let wish: Wish
    let node: NodeID
    /// The router repeats a request for as long as somebody waits for it.
    let heardAt: Instant

    fileprivate var proposal: HomeProposal? { if case .entry(let proposal) = wish { proposal } else { nil } }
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
            let isWaiting = now.since(caller.heardAt) < TransactionCallers.lifetime
            if case .beginning(let flush) = caller.wish, isWaiting {
                guard leadership.home.beginFlush(flush, homeContext(now)) else { continue }
                reply(.answer(.cache(.done)), id, to: caller.node, &effects)
            }
            switch state.requests.lookup(id) {
            case .new where isWaiting && caller.proposal != nil: continue
            case .done(.cache(.cleared(let tally))):
                reply(.answer(.cache(.tally(tally))), id, to: caller.node, &effects)
            case .done: reply(.answer(.cache(.done)), id, to: caller.node, &effects)
            // Its client has been told of a timeout, and may have written again since.
            case .new, .waiting, .forgotten: break
            }
            leadership.clearCallers[id] = nil
        }
        if leadership.clearCallers.allSatisfy({ $0.value.proposal == nil }) { leadership.home.cancelClearing() }
    }

    /// Proposes the entries of all other callers, which share one new epoch.
    mutating func beginClearing(_ now: Instant, _ effects: inout ReplicaEffects) {
        var proposals: [HomeProposal] = []
        if PlantedClearingBug.flushRunsAgain.isPlanted {
            for (id, caller) in leadership.clearCallers where caller.heardAt == now && state.requests.lookup(id) != .new
            {
                if case .removeAll(let databases) = caller.proposal?.command { proposals.append(.clearing(databases)) }
            }
        }
        answerClearings(now, &effects)
        proposals += leadership.clearCallers.values.compactMap(\.proposal)
        guard !proposals.isEmpty else { return }
        leadership.home.removeAll(by: proposals, homeContext(now), into: &leadership.homeEffects)
        emitHome(now, &effects)
    }
}
