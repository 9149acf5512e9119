// SPDX-License-Identifier: Apache-2.0

/// One attempt to found a cluster. An attempt that stalls is simply dropped, and a later one has a higher ballot.
///
/// The quorum is `bootstrap-expect` directories. Two quorums among fewer than twice as many directories share one, so
/// those choose one charter at most, whatever the network and the names have done.
package struct FoundingProposer: Sendable {
    /// The acceptors are to get this next.
    package private(set) var request: FoundingRequest
    /// This is the highest ballot that an acceptor has told of. The next attempt must be above it.
    package private(set) var highest: FoundingBallot
    private let ballot: FoundingBallot
    private let quorum: Int
    private var charter: Charter
    /// `charter` was accepted in this ballot, as far as the promises say.
    private var accepted: FoundingBallot = .vacant
    /// These directories have agreed to `request`.
    private var tickets: [[UInt8]] = []

    /// `charter` is proposed unless an earlier one may have been chosen.
    package init(ballot: FoundingBallot, charter: Charter) {
        (self.ballot, self.charter, highest, quorum) = (ballot, charter, ballot, charter.terms.quorum)
        request = .prepare(ballot)
    }

    /// Returns the next request when this reply has ended a phase. The last one is `chosen`.
    package mutating func receive(_ reply: FoundingReply) -> FoundingRequest? {
        highest = max(highest, reply.promised)
        if case .chosen = request { return nil }
        if let chosen = reply.chosen { return begin(.chosen(chosen)) }
        if case .accept = request {
            return reply.accepted == ballot && completesQuorum(reply) ? begin(.chosen(charter)) : nil
        }
        guard reply.promised == ballot else { return nil }
        if let earlier = reply.charter, reply.accepted > accepted { (accepted, charter) = (reply.accepted, earlier) }
        return completesQuorum(reply) ? begin(.accept(ballot, charter)) : nil
    }

    /// One directory may answer at several addresses, and still counts once.
    private mutating func completesQuorum(_ reply: FoundingReply) -> Bool {
        if !tickets.contains(reply.ticket) { tickets.append(reply.ticket) }
        return tickets.count >= quorum
    }

    private mutating func begin(_ next: FoundingRequest) -> FoundingRequest {
        (request, tickets) = (next, [])
        return next
    }
}
