// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives
package import SynclineRaftCore

/// A restored cluster's logs begin at this position.
///
/// Fencing tokens, message ids and cache versions are log indexes, and the lost cluster went on issuing them after its
/// backup. A fixed step above the backup would issue them again when one backup is restored twice, so the position
/// follows from the time of the restore. It grows faster than any log does. A restore may be repeated with the same
/// time, so fencing tokens move on once more, to the time of the cluster's first start.
package struct RestorePoint: Sendable, Equatable {
    /// The start of 2025 as a Unix time.
    private static let origin: UInt64 = 1_735_689_600
    private static let entriesPerSecond: UInt64 = 1 << 20
    /// More than a cluster uses, although it skips terms at each start.
    private static let termsPerSecond: UInt64 = 256
    /// Indexes stay within the 52 bits that a message id has for them, which a JSON number also holds exactly.
    private static let maxSeconds: UInt64 = 1 << 31

    package let index: LogIndex
    /// Terms fence the cache's backing store, so they must rise too.
    package let term: Term

    /// Fails for a Unix time outside the years 2025 to 2092.
    package init?(time: UInt64) {
        guard time > Self.origin, time - Self.origin < Self.maxSeconds else { return nil }
        index = LogIndex((time - Self.origin) * Self.entriesPerSecond)
        term = Term((time - Self.origin) * Self.termsPerSecond)
    }

    /// Returns the entries with which a restored log begins. They take the state's own cluster time.
    package func entries(_ commands: [CacheCommand]) -> [Entry] {
        commands.enumerated().map { place, command in
            let envelope = CommandEnvelope(stamp: 0, request: .internal, command: .cache(command))
            let index = LogIndex(index.rawValue + 1 + UInt64(place))
            return Entry(term: term, index: index, kind: .command, payload: envelope.encoded())
        }
    }

    /// Returns the position of a date in milliseconds since 1970.
    static func position(at date: UInt64) -> UInt64 {
        min(max(date, origin * 1_000) - origin * 1_000, maxSeconds * 1_000) * entriesPerSecond / 1_000
    }
}
