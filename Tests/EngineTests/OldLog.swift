// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineSimulator
import SynclineStorage

extension OldLog {
    /// Covers the whole log, and its rest after the snapshot.
    func fingerprint() throws -> UInt64 {
        let loaded = try ShardState(decoding: snapshot, shard: shard, limits: limits)
        return try StableHash.combine(
            ShardState(shard: shard, limits: limits).fingerprint(after: entries),
            loaded.fingerprint(after: entries.filter { $0.index > loaded.applied })
        )
    }
}

extension ShardState {
    /// A hash of each entry's answers and digest, and of the last state as the snapshot of rule set 10 has it.
    func fingerprint(after entries: [Entry]) throws -> UInt64 {
        var (state, hash) = (self, UInt64(0))
        let raise = CommandEnvelope(stamp: 0, request: .internal, command: .rules(.release14)).encoded()
        let end = (entries.last?.index ?? applied).next
        for entry in entries + [Entry(term: Term(1 << 20), index: end, kind: .command, payload: raise)] {
            var (effects, answers) = (ShardEffects(), ByteWriter())
            _ = try state.apply(entry, into: &effects)
            for (_, answer) in effects.answers { answer.encode(into: &answers) }
            hash = StableHash.combine(StableHash.combine(hash, state.digest), StableHash.fnv1a(answers.bytes))
        }
        return StableHash.combine(hash, StableHash.fnv1a(state.encoded()))
    }
}

/// Returns a fingerprint for each shard of a node's data directory.
func fingerprints(ofDirectory path: String) throws -> [UInt64] {
    guard let identity = try DataDirectory.identity(at: path) else { return [] }
    let directory = try DataDirectory.open(
        path: path,
        nodeName: identity.nodeName,
        shardCount: identity.shardCount,
        configuration: identity.configuration
    )
    let storage = try NodeStorage.open(directory)
    let found = try storage.shards.map { stored in
        let (shard, limits) = (stored.shard, ShardLimits())
        let loaded = try stored.snapshotBytes.map {
            try ShardState(reading: ByteReader($0), shard: shard, limits: limits, index: IndexLayout())
        }
        return try (loaded ?? ShardState(shard: shard, limits: limits)).fingerprint(after: stored.log.entries)
    }
    try storage.log.close()
    return found
}
