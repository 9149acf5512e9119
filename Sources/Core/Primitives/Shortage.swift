// SPDX-License-Identifier: Apache-2.0

/// What a node has too little of to take new work. It passes: what gives room back is served meanwhile, and the node
/// looks again by itself.
package enum Shortage: Sendable, Equatable {
    /// The disk is full, or the quota on it used up.
    case space
    case descriptors
    case memory
    /// The disk refuses new files for another reason.
    case files
    /// The process holds nearly as much memory as it may.
    case memoryLimit(largest: MemoryPart)
    /// The memory of a follower, for which its leader refuses.
    case followerMemory
    /// The disks of so many followers that nothing can be committed without them.
    case followerDisks

    /// How long new work waits before it is refused. A fast writer can fill a disk of the right size, in the moment
    /// before a snapshot releases the log.
    package var patience: Interval? { self == .space || self == .followerDisks ? .milliseconds(1_500) : nil }

    /// Says of a node what it lacks.
    package var reason: String {
        switch self {
        case .space: "its disk is full"
        case .descriptors: "it has no file descriptors left for its log"
        case .memory: "it has no memory left for its log"
        case .files: "its disk takes no new files"
        case .followerMemory: "the memory of another node that stores the shard is nearly full"
        case .followerDisks: "the disk is full at another node, without which the shard cannot commit"
        case .memoryLimit(let part): "its memory is nearly full, with the largest part for \(part.phrase)"
        }
    }
}
