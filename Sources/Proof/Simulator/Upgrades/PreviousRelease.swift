// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica

/// Says what 0.14.0 can read. A simulated node stands in for it by speaking only its peer version.
enum PreviousRelease {
    static func reads(_ message: PeerMessage) -> Bool {
        switch message {
        case .raft(_, let raft), .member(_, _, _, let raft): reads(raft)
        case .report(let report): report.room == nil
        case .cacheRequest(_, _, _, .batch): false
        case .cacheRequest(_, _, _, .write(_, let write)): write.payload.events.isEmpty && write.payload.witness == nil
        case .request(let routed) where routed.follows != nil: false
        case .request(let routed):
            switch routed.request {
            case .queue(.restoreLetters), .cache(.beginFlush), .cache(.endFlush), .commit(.lockPrefix),
                .commit(.awaitUnlock):
                false
            default: true
            }
        case .reply(_, _, .answer(.queue(let answer))):
            if case .published(let all) = answer.response { !all.contains { $0.status == .repeated } } else { true }
        default: true
        }
    }

    static func reads(_ operation: PersistOperation) -> Bool {
        if case .entries(let entries) = operation { entries.allSatisfy(reads) } else { true }
    }

    private static func reads(_ message: RaftMessage) -> Bool {
        switch message {
        case .append(let request): request.entries.allSatisfy(reads)
        case .heartbeatReply(let reply): reply.reluctance != .diskFull
        default: true
        }
    }

    /// Whatever else is new in a log or a snapshot comes after the newest rules.
    private static func reads(_ entry: Entry) -> Bool {
        guard entry.kind == .command, case .rules(let rules)? = try? CommandEnvelope(decoding: entry.payload).command
        else { return true }
        return rules <= .previous
    }
}
