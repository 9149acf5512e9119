// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
package import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

/// The decoding of a snapshot, which takes too long for a loop.
package final class SnapshotLoad: Sendable {
    private let source: ByteSource
    private let configuration: ReplicaConfiguration

    init(_ source: ByteSource, for configuration: ReplicaConfiguration) {
        self.source = source
        self.configuration = configuration
    }

    package func decode() -> Result<ShardState, DecodingError> {
        Result { () throws(DecodingError) in
            try ShardState(
                reading: ByteReader(source),
                shard: configuration.shard,
                limits: configuration.limits,
                index: configuration.index
            )
        }
    }
}

/// What a replica keeps between a `SnapshotLoad` and its result.
struct Loading: Sendable {
    let sender: NodeID
    let metadata: SnapshotMetadata
    /// The inputs that nobody would repeat.
    var postponed: [ReplicaInput] = []
}

/// A follower takes its leader's snapshot. There may be no room for two states, so the old one goes first, and the
/// replica pauses until it has the new one.
extension Replica {
    /// Whether the state is what the replica has applied.
    package var hasState: Bool { halted == nil && loading == nil }

    /// Returns `hasState`. It is mutating only so that the replica is not copied.
    package mutating func isTrusted() -> Bool { hasState }

    mutating func install(
        _ metadata: SnapshotMetadata,
        _ source: ByteSource,
        from sender: NodeID,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        // A job of this turn would look for its messages among this snapshot's, which lack those that have gone since.
        if let job = effects.snapshotJob, job.index < metadata.index {
            effects.snapshotJob = nil
            snapshots.dropped()
        }
        // A snapshot may arrive after the log itself has got as far: then the state is ahead of it already, or gets
        // there by the entries that the snapshot commits.
        guard metadata.index > state.applied, raft.term(at: metadata.index) != metadata.term else {
            return drive(.snapshotInstalled(from: sender, metadata), now, &effects)
        }
        effects.discarded += state.shed(of: shard, limits: configuration.limits)
        effects.snapshotLoad = SnapshotLoad(source, for: configuration)
        loading = Loading(sender: sender, metadata: metadata)
    }

    mutating func stepLoading(_ input: ReplicaInput, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch input {
        case .snapshotLoaded(let result): endLoading(result, now, &effects)
        case .request(let from, let routed): reply(.notLeader(hint: raft.leader), routed.id, to: from, &effects)
        // These come again, or could have been lost on their way.
        case .tick, .date, .message, .digest, .note, .snapshotWanted, .snapshotDamaged, .ownerWaits, .waitsConfirmed,
            .confirmWaits, .abortWait, .cache(.request), .cache(.room), .cluster(.report):
            break
        default: loading?.postponed.append(input)
        }
    }

    private mutating func endLoading(
        _ result: Result<ShardState, DecodingError>,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) {
        guard let ended = loading.take() else { return }
        do throws(DecodingError) {
            let restored = try result.get()
            guard restored.applied == ended.metadata.index else { throw .invalidValue(what: "snapshot position") }
            state = restored
            replay.queueTotals = restored.queues.totals
            snapshots.installed(restored)
            drive(.snapshotInstalled(from: ended.sender, ended.metadata), now, &effects)
        } catch .unreadable(let reason) {
            haltUntilReplaced("the leader's snapshot of \(shard) cannot be read (\(reason))", now, &effects)
        } catch {
            halt("the leader's snapshot of \(shard) cannot be understood (\(error)); \(error.remedy)", &effects)
        }
        for input in ended.postponed { step(input, now: now, into: &effects) }
    }
}
