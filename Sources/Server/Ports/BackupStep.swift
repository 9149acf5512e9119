// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// `syncline backup` leads every node through these steps.
package enum BackupStep: Sendable, Equatable {
    case open, hold, release, salvage
    case read(ShardID, part: UInt64)
    case close
    /// The backup of this Unix time is safely stored. That may be known only long after it was closed.
    case record(time: UInt64)
}

/// A node's answer to each step of a backup.
package struct BackupProgress: Sendable {
    package typealias Copy = (shard: ShardID, term: UInt64, index: UInt64)

    package var copies: [Copy] = []
    package var configuration: String = ""
    package var shardCount: Int = 0
    package var usesRedis: Bool = false
    /// Whether a copy has keys outside database 0.
    package var hasDatabases: Bool = false
    package var level: UInt64 = 1
    package var encryptedPrefixes: [String] = []
    package var unflushedLines: Int = 0
    /// The record, which only a read fills.
    package var record: [UInt8] = []

    package init() {}
}

package enum BackupRefusal: Error, Sendable {
    case notFound(String)
    case busy(String)
    case failed(String)
}
