// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

extension Replica {
    /// The messages that may get a record by their first delivery while memory is short.
    static let spareRecords = 8_192

    mutating func note(_ found: Shortage?) {
        shortage = found
        recordsAtShortage = state.queues.recordCount
    }

    /// On each tick. A replica has to store whatever its leader accepts, so only the leader can refuse for it.
    mutating func watchMemoryOfFollowers(now: Instant) {
        guard shortage == nil || shortage == .followerMemory else { return }
        let found: Shortage? = isLeading && raft.hasFollowerOutOfMemory(now: now) ? .followerMemory : nil
        if found != shortage { note(found) }
    }

    func refuses(_ command: ShardCommand, for shortage: Shortage) -> Bool {
        switch command {
        case .cache(let change) where shortage.isOfLimitedMemory && change.onlyRenews: false
        // Consumers that settle nothing would bring a backlog from the disk into memory.
        case .queue(.receive(let receive)) where shortage.isOfLimitedMemory:
            state.queues.recordCount >= recordsAtShortage + Self.spareRecords
                && state.queues.needsRecord(toDeliverFrom: receive.queue)
        default: command.needsRoom
        }
    }
}

extension Shortage {
    fileprivate var isOfLimitedMemory: Bool { if case .memoryLimit = self { true } else { self == .followerMemory } }
}
