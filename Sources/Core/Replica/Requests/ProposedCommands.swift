// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineRaftCore

/// What a leader has proposed and not applied, as it was before it was encoded: it need not decode its own entries.
///
/// An entry is known by its index and term, which name one entry in all logs (Raft's log matching): what another leader
/// has put in the place of a proposal is never taken for it.
struct ProposedCommands: Sendable {
    private struct Proposal: Sendable {
        var term: Term
        var size: Int
        var envelope: CommandEnvelope
    }

    /// What is kept takes no more than about this; other entries are decoded when they are applied.
    private static let maxBytes = 4 << 20

    private var proposals = OrderedMap<LogIndex, Proposal>()
    private var bytes = 0

    /// - Parameter size: about what the command takes in memory.
    mutating func note(_ envelope: CommandEnvelope, size: Int, at index: LogIndex, _ term: Term) {
        guard bytes + size <= Self.maxBytes else { return }
        bytes += size
        proposals[index] = Proposal(term: term, size: size, envelope: envelope)
    }

    /// What the entry was made of; nil when it is not known. Asked for each entry that is applied.
    mutating func take(_ entry: Entry) -> CommandEnvelope? {
        guard let proposal = proposals.removeValue(forKey: entry.index) else { return nil }
        bytes -= proposal.size
        return proposal.term == entry.term ? proposal.envelope : nil
    }

    mutating func removeAll() { self = ProposedCommands() }
}
