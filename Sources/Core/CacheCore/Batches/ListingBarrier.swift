// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Keeps a shard's set of keys still for the batches that list it with KEYS, SCAN or DBSIZE.
///
/// A listing depends on all keys, also on those that do not exist. Write sets take their place before or behind it
/// through `UncommittedKeys`. All other entries take effect only when they are applied, so:
///
/// 1. A batch lists only when none of them is in the log, and no node has a copy from before one.
/// 2. None of them enters the log until that batch is released.
///
/// The two sides take turns. The entries that one round of listings has deferred go before the next round.
struct ListingBarrier: Sendable {
    private(set) var isClosed = false
    private var waiting: [RequestID] = []
    /// The batches of the present round that have yet to run, in their order.
    private var admitted: ArraySlice<RequestID> = []
    private var hasHadRound = false
    private var deferred: [HomeProposal] = []
    /// The number of entries that were deferred, and are now on their way to the log.
    private(set) var overdueCount = 0

    var isInUse: Bool { isClosed || !waiting.isEmpty }
    var hasWaiting: Bool { !waiting.isEmpty }
    var hasAdmitted: Bool { !admitted.isEmpty }

    func isTurn(of id: RequestID) -> Bool { deferred.isEmpty || admitted.first == id }

    mutating func enqueue(_ id: RequestID) {
        waiting.append(id)
        isClosed = true
    }

    mutating func noteListing() {
        isClosed = !PlantedBatchBug.listingOvertaken.isPlanted
        hasHadRound = true
    }

    mutating func noteRun(of id: RequestID) { if admitted.first == id { admitted.removeFirst() } }

    /// Begins a round with all that wait.
    mutating func admit() -> ArraySlice<RequestID> {
        invariant(isClosed && admitted.isEmpty, "a round of listings has begun out of turn")
        admitted = exchange(&waiting, with: [])[...]
        hasHadRound = true
        return admitted
    }

    /// Returns the entries that may enter the log now. No listing may be under way.
    mutating func endRound(staysClosed: Bool) -> [HomeProposal] {
        isClosed = staysClosed
        guard exchange(&hasHadRound, with: false) || !staysClosed else { return [] }
        for place in deferred.indices { deferred[place].isOverdue = true }
        overdueCount += deferred.count
        return exchange(&deferred, with: [])
    }

    /// Returns whether it keeps the entry for later.
    mutating func defers(_ proposal: HomeProposal) -> Bool {
        if proposal.isOverdue { overdueCount -= 1 }
        guard isClosed, !proposal.isOverdue else { return false }
        switch proposal.command {
        // No SET is gathered and no move begins while it is closed, so these are from before.
        case .effects, .sets, .slot: return false
        default: deferred.append(proposal)
        }
        return true
    }
}
