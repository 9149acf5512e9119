// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

// Raft assumes that a disk keeps what it has synced. When a majority's disks go back, as after a restore from volume
// snapshots, they begin a second history, while another replica may still have the first.
extension Raft {
    /// The term for which this replica stands. The first election after a start skips some, because the lost history
    /// may have used the next ones. Its entries would then pass for the new ones, or win an election against them.
    var termToStandFor: Term {
        guard !metLeader, log.lastTerm > .zero, !quorum.isAlone else { return term.next }
        return max(term.next, Term(log.lastTerm.rawValue + configuration.skippedTerms))
    }

    /// Compares a position of the leader's log with what is committed here, and reports a difference.
    mutating func contradicts(index: LogIndex, term other: Term, _ effects: inout RaftEffects) -> Bool {
        #if PLANTED_BUGS
            if configuration.plantedMembershipBug == .contradictionIgnored { return false }
        #endif
        // Terms never fall along a log, so the base bounds those of the entries that are gone.
        guard index <= commitIndex, index < log.baseIndex ? other > log.baseTerm : other != log.term(at: index) else {
            return false
        }
        effects.contradiction = index
        return true
    }

    /// A heartbeat names only entries that this replica has confirmed, so its disk went back if it lacks them.
    mutating func noticeLoss(confirmed: LogIndex) {
        guard confirmed > log.lastIndex, amnesia == nil else { return }
        distrustLog(voters: log.membership.counted.map(\.node))
    }
}
