// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A message that somebody takes back, by a cancel or a purge, frees its dedup id. One that was acknowledged, has
/// expired, was dropped or is a dead letter keeps it, or a publisher's retry would have it run again.
extension QueueState {
    /// Returns the message for which a new one with this id is a duplicate.
    func owner(ofDedupID id: Name, in queue: Slot, _ context: ApplyContext) -> MessageID? {
        guard let owner = queues[queue].dedup.find(id, at: servedTime(context)) else { return nil }
        guard rules.freesDedupIDs, let position = store.table.find(owner.rawValue) else { return owner }
        // A purge is one step, and the sweep may not have come to this message.
        let record = store.table[position]
        return queues[Slot(record.queue)].isDoomed && home(of: record) == queues[queue].name ? nil : owner
    }

    /// Is due before the message is removed.
    mutating func freeDedupID(of record: MessageRecord) {
        guard rules.freesDedupIDs, let queue = queueIndex[home(of: record)] else { return }
        queues[queue].dedup.free(MessageID(rawValue: record.id))
    }

    /// Returns the lane that may know the message by a dedup id: its own, or the one in which it died.
    private func home(of record: MessageRecord) -> Name {
        guard let origin = letter(of: record)?.origin, origin != "" else { return queues[Slot(record.queue)].name }
        return origin
    }
}
