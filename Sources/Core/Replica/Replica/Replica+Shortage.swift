// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineQueueCore

extension Replica {
    /// The messages that may get a record by their first delivery while memory is short.
    static let spareRecords = 8_192

    mutating func note(_ found: Shortage?) {
        shortage = found
        recordsAtShortage = state.queues.recordCount
    }

    func refuses(_ command: ShardCommand, for shortage: Shortage) -> Bool {
        switch (shortage, command) {
        case (.memoryLimit, .cache(let change)) where change.onlyRenews: false
        // Consumers that settle nothing would bring a backlog from the disk into memory.
        case (.memoryLimit, .queue(.receive(let receive))):
            state.queues.recordCount >= recordsAtShortage + Self.spareRecords
                && state.queues.needsRecord(toDeliverFrom: receive.queue)
        default: command.needsRoom
        }
    }
}
