// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The reason why a replica had better not lead, from the least to the gravest. A leader hands over to a voter with a
/// lesser one.
package enum Reluctance: UInt8, ByteCodable, Comparable, Sendable {
    case willing = 0
    /// An operator's wish.
    case asked = 1
    /// A disk, loop or link that is far slower than those of other nodes.
    case slow = 2
    /// A peer or a backing store that only other nodes reach.
    case cutOff = 3
    /// A lack of memory or of files.
    case full = 4
    /// A node without the cache's lease, or one that is stopping.
    case unable = 5

    /// Memory that is full of replicated data. Such a follower would be killed if its leader went on adding more.
    case outOfMemory = 6
    /// A full disk. Such a follower is sent entries only if they cannot be committed without it.
    case diskFull = 7

    /// The place in the order, in which `unable` stays the gravest.
    private var rank: UInt8 { self == .unable ? .max : rawValue }

    package static func < (one: Reluctance, other: Reluctance) -> Bool { one.rank < other.rank }
}
