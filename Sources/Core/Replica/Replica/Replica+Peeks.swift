// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives
import SynclineRaftCore

/// A peek reads what a replica has applied, and waits for nothing (docs/COHERENCE.md). What it returns becomes a
/// condition of a commit, so these rules only keep conflicts rare.
extension Replica {
    /// The most entries and bytes that are searched of what is not applied yet.
    private static let peekedEntries: UInt64 = 32
    private static let peekedBytes = 8 << 10
    /// The size that no entry exceeds which finishes a transaction.
    private static let finishBytes = 512

    /// Returns nil if this replica cannot tell. It is mutating only so that the replica is not copied.
    package mutating func peek(_ key: CacheKey, now: Instant) -> LineData? {
        let last = LogIndex(min(raft.lastIndex.rawValue, state.applied.rawValue + Self.peekedEntries))
        let unapplied = state.applied < last ? raft.entries(after: state.applied, through: last) : []
        // A follower hears of a commit only with the next entry or heartbeat.
        guard isLeading || raft.leader != nil && last == raft.lastIndex && !Self.mayChange(key, unapplied) else {
            return nil
        }
        guard state.cache.serves(key) else { return nil }
        var current = state.cache.current(key)
        if let (id, prepared) = state.cache.transactions.preparedChange(of: key, in: state.cache.store) {
            // Most transactions commit, and the leader has nobody whom it could ask instead.
            guard let isCommitted = Self.outcome(of: id, in: unapplied) ?? (isLeading ? true : nil) else { return nil }
            if isCommitted { current = prepared }
        }
        // No condition checks a time to live, and only the leader knows the time.
        guard let current, isLeading || current.expiresAt == 0 else { return nil }
        let data = LineData(current, clock.stamp(at: now))
        return data.remaining == 0 ? nil : data
    }

    mutating func consult(_ question: Consultation, now: Instant) -> HomeFinding? {
        let stored = state.cache.collection(question.key, at: question.version)
        return leadership.drafts.answer(question, stored: stored, term: raft.term.rawValue, now: now)
    }

    /// Looks for the key's bytes, which costs far less than to decode the entries.
    private static func mayChange(_ key: CacheKey, _ entries: [Entry]) -> Bool {
        guard !entries.isEmpty else { return false }
        guard entries.reduce(0, { $0 + $1.payload.count }) <= peekedBytes else { return true }
        var writer = ByteWriter(capacity: key.bytes.count + 2)
        writer.put(key)
        let wanted = writer.bytes
        return entries.contains { entry in
            entry.payload.withUnsafeBufferPointer { payload in
                payload.indices.contains { payload[$0] == wanted[0] && payload[$0...].starts(with: wanted) }
            }
        }
    }

    private static func outcome(of id: TransactionID, in entries: [Entry]) -> Bool? {
        for entry in entries where entry.payload.count <= finishBytes {
            if case .cache(.commit(.finish(id, let isCommitted)))? = try? CommandEnvelope(decoding: entry.payload)
                .command
            {
                return isCommitted
            }
        }
        return nil
    }
}

extension LineData {
    /// Takes the room for the value. If that leaves less than none it returns nil, and the caller looks no further.
    package func fitting(_ room: inout Int) -> LineData? {
        room -= bytes
        return room < 0 ? nil : self
    }
}
