// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineRaftCore
package import SynclineReplica

/// A shard's log under the rules of a release, with a snapshot in that release's format from somewhere within it.
package struct OldLog: Sendable {
    package let shard: ShardID
    let isWrittenBack: Bool
    package private(set) var entries: [Entry] = []
    package private(set) var snapshot: [UInt8] = []

    /// The logs follow each other in the order of their shards, and so do those of several clusters.
    package static func clusters(in bytes: [UInt8]) throws(DecodingError) -> [[OldLog]] {
        var reader = ByteReader(bytes)
        var clusters: [[OldLog]] = []
        while !reader.isAtEnd {
            var log = try OldLog(shard: reader.read(), isWrittenBack: reader.read())
            for index in 0..<(try reader.varint()) {
                let (term, kind): (Term, EntryKind) = try (reader.read(), reader.read())
                let payload = try reader.raw(Int(reader.varint()))
                log.entries.append(Entry(term: term, index: LogIndex(index + 1), kind: kind, payload: payload))
            }
            log.snapshot = try reader.raw(Int(reader.varint()))
            clusters.append((log.shard == .system ? [] : clusters.popLast() ?? []) + [log])
        }
        return clusters
    }

    package var limits: ShardLimits {
        var limits = ShardLimits()
        limits.isCacheWrittenBack = isWrittenBack
        return limits
    }
}
