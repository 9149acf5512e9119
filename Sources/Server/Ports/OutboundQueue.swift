// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives
import SynclineRaftCore
package import SynclineReplica

/// Frames that wait until the socket takes them, in three lanes. Each lane keeps its order.
package struct OutboundQueue {
    package enum Lane: CaseIterable, Sendable {
        /// Small messages whose delay costs an election, a commit, a lease or a session. They overtake all others, and
        /// Raft is safe under any reordering.
        case urgent
        /// Requests, replies and the cache's messages, for which a client waits.
        case requests
        /// Entries and snapshots, of which a peer that catches up is sent very many.
        case replication
    }

    package struct Frame {
        package var bytes: [UInt8]
        package var messages: Int

        package init(bytes: [UInt8], messages: Int) {
            self.bytes = bytes
            self.messages = messages
        }
    }

    private var urgent = CircularBuffer<Frame>()
    private var requests = CircularBuffer<Frame>()
    private var replication = CircularBuffer<Frame>()
    /// The bytes by which replication has had more of the link than requests while both waited.
    private var replicationLead = 0
    package private(set) var bytes = 0

    package init() {}

    package var isEmpty: Bool { bytes == 0 }

    package mutating func append(_ frame: Frame, to lane: Lane) {
        bytes += frame.bytes.count
        switch lane {
        case .urgent: urgent.append(frame)
        case .requests: requests.append(frame)
        case .replication: replication.append(frame)
        }
    }

    package mutating func popFirst() -> Frame? {
        guard let frame = urgent.popFirst() ?? popFairly() else { return nil }
        bytes -= frame.bytes.count
        return frame
    }

    /// Requests and replication get equal shares, so that neither can starve the other.
    private mutating func popFairly() -> Frame? {
        guard !requests.isEmpty, !replication.isEmpty else { return requests.popFirst() ?? replication.popFirst() }
        let isRequestsTurn = replicationLead >= 0
        let frame = isRequestsTurn ? requests.removeFirst() : replication.removeFirst()
        replicationLead += isRequestsTurn ? -frame.bytes.count : frame.bytes.count
        return frame
    }

    /// The messages that were waiting.
    package mutating func removeAll() -> Int {
        var messages = 0
        while let frame = popFirst() { messages += frame.messages }
        return messages
    }
}

extension PeerMessage {
    package var lane: OutboundQueue.Lane {
        switch self {
        case .request(let request): request.request.isRenewal ? .urgent : .requests
        case .reply(_, _, let reply): reply.isRenewal ? .urgent : .requests
        case .report, .health, .pulse, .note(_, .question), .note(_, .answer): .urgent
        case .raft(_, let message), .member(_, _, _, let message):
            switch message {
            case .heartbeat, .heartbeatReply, .preVote, .preVoteReply, .vote, .voteReply, .timeoutNow: .urgent
            // Behind the requests that wait for them, they would stop the commits and the handover of a slow leader.
            case .appendReply, .snapshotReply: .urgent
            case .append, .snapshotChunk: .replication
            }
        default: .requests
        }
    }
}
