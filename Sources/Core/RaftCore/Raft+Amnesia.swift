// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// How far a voter has got.
package struct Standing: FieldList, Sendable, Equatable {
    package static let vacant = Standing(term: .zero, lastTerm: .zero, lastIndex: .zero)

    var term: Term
    var lastTerm: Term
    var lastIndex: LogIndex

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&term)
        try coder.field(&lastTerm)
        try coder.field(&lastIndex)
    }
}

/// What a replica learns while it may have forgotten votes and entries that others count on.
///
/// Its vote could elect a candidate that lacks a committed entry. So until a leader has filled it, it takes part in an
/// election only when it has heard every other voter ask for votes. It then votes as the best of their logs would.
/// Without this exception, a group that has no majority of other voters could never elect anybody.
struct Amnesia: Sendable {
    fileprivate let witnesses: [NodeID]
    fileprivate var standings = OrderedMap<NodeID, Standing>()
    /// The leader's commit index at its last append, which covers whatever the forgotten log helped to commit.
    var target: LogIndex?

    init(witnesses: [NodeID]) { self.witnesses = witnesses }

    mutating func heard(_ request: VoteRequest, isPreVote: Bool, from node: NodeID) {
        guard witnesses.contains(node) else { return }
        let term = Term(request.term.rawValue - (isPreVote ? 1 : 0))
        standings[node] = Standing(term: term, lastTerm: request.lastTerm, lastIndex: request.lastIndex)
    }

    /// A term that another voter has entered may be one in which this replica has voted for it.
    func allows(_ request: VoteRequest, of candidate: NodeID) -> Bool {
        witnesses.allSatisfy { node in
            guard node != candidate else { return true }
            guard let other = standings[node] else { return false }
            return request.term > other.term
                && (request.lastTerm, request.lastIndex) >= (other.lastTerm, other.lastIndex)
        }
    }
}

extension Raft {
    /// The replica's log may lack what it has confirmed, and no leader has filled it yet.
    package var hasForgotten: Bool { amnesia != nil }

    /// - Parameter voters: those that the cluster knows, since the log may name older ones.
    package mutating func distrustLog(voters: [NodeID]) {
        amnesia = Amnesia(witnesses: voters.filter { $0 != configuration.id })
    }

    /// The nodes that must be told this replica's standing. An empty log names only the founders, so the requests for
    /// votes of two such replicas need not reach each other.
    package var witnesses: [NodeID] { leader == nil ? amnesia?.witnesses ?? [] : [] }

    package var standing: Standing { Standing(term: term, lastTerm: log.lastTerm, lastIndex: log.lastIndex) }

    package mutating func heard(_ standing: Standing, from node: NodeID) {
        guard let known = amnesia, known.witnesses.contains(node) else { return }
        if standing.term >= known.standings[node]?.term ?? .zero { amnesia?.standings[node] = standing }
    }

    func mayVote(for candidate: NodeID, _ request: VoteRequest) -> Bool {
        #if PLANTED_BUGS
            if configuration.plantedMembershipBug == .votesWithoutLog { return true }
        #endif
        return amnesia?.allows(request, of: candidate) ?? true
    }

    /// A committed entry of this term covers all earlier terms (Raft §5.4).
    mutating func recoverIfFilled() {
        guard let target = role == .leader ? noopIndex : amnesia?.target, commitIndex >= target,
            log.term(at: commitIndex) == term, persistence.durableIndex >= target,
            log.term(at: persistence.durableIndex) == term
        else { return }
        amnesia = nil
    }
}
