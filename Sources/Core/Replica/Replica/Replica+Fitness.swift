// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
package import SynclinePrimitives
import SynclineRaftCore

/// What a replica knows of its ability to lead.
struct Fitness: Sendable {
    var isAskedToDecline = false
    var hindrance = Reluctance.willing
    /// Whether the node is known to have no lease for its cache, without which a leader serves no key.
    var lacksLease = false
    /// The commit index when it was last seen to rise or to cover the log.
    fileprivate var progress = (commit: LogIndex.zero, at: Instant.zero)
}

extension Replica {
    private static let commitPatience = Interval.milliseconds(1_000)

    /// Returns whether this replica leads, commits and serves its keys. The owner asks several times a second.
    package mutating func checkService(now: Instant) -> Bool {
        if raft.commitIndex == raft.lastIndex || raft.commitIndex > fitness.progress.commit {
            fitness.progress = (raft.commitIndex, now)
        }
        return isLeading && leadership.home.phase == .active && now.since(fitness.progress.at) < Self.commitPatience
    }

    /// Keeps the shard from its preferred leader for another while.
    package mutating func postponeHandover() { raft.postponeHandover() }

    mutating func tellFitness(_ now: Instant, _ effects: inout ReplicaEffects) {
        if isPlanted("leadsWithoutLease") { fitness.lacksLease = false }
        if isPlanted("leadsWithoutLease") && fitness.hindrance == .slow || isPlanted("leadsWhileHindered") {
            fitness.hindrance = .willing
        }
        // The system shard's leader grants the leases, so it may be the very reason why a follower lacks one.
        let own: Reluctance =
            if case .memoryLimit(let largest) = shortage, largest.isReplicated {
                .outOfMemory
            } else if fitness.lacksLease, shard != .system {
                .unable
            } else if let shortage, !shortage.isOfFollowers, awaitsDiskUntil == nil || raft.role != .leader {
                shortage == .space ? .diskFull : .full
            } else {
                fitness.isAskedToDecline ? .asked : .willing
            }
        drive(.reluctance(max(own, fitness.hindrance)), now, &effects)
    }

    /// 0.14.0 would close the link on a reason that it does not know.
    mutating func hideFullDiskFromPreviousRelease() {
        func hide(in envelopes: inout [Envelope], versions: PeerVersions) {
            for place in envelopes.indices where !versions.isUpgraded(envelopes[place].to) {
                guard case .heartbeatReply(var reply) = envelopes[place].message, reply.reluctance == .diskFull else {
                    continue
                }
                reply.reluctance = .full
                envelopes[place].message = .heartbeatReply(reply)
            }
        }
        hide(in: &raftEffects.sendNow, versions: peerVersions)
        hide(in: &raftEffects.sendAfterPersist, versions: peerVersions)
    }
}
