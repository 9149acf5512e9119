// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension QueueState {
    /// An estimate, which takes a step for each queue.
    package var memoryBytes: Int {
        var bytes =
            store.table.memoryBytes + store.extras.memoryBytes + store.groups.memoryBytes + groupIndex.memoryBytes
        bytes += queues.memoryBytes + deads.memoryBytes + consumers.memoryBytes + waits.memoryBytes
        bytes += messageOrigins.memoryBytes + originIndex.memoryBytes + labelBytes
        bytes += groupDelays.memoryBytes + attempts.memoryBytes
        for queue in 0..<queues.end {
            let timers =
                queues[queue].leases.count + queues[queue].delays.count + queues[queue].expiries.count
                + queues[queue].deaths.count
            bytes += timers * MemoryLayout<DeadlineHeap.Node>.stride + queues[queue].dedup.memoryBytes
        }
        return bytes
    }

    /// The number of messages that have a record in memory.
    package var recordCount: Int { store.extras.count }

    package func needsRecord(toDeliverFrom name: Name) -> Bool {
        queueIndex[name].flatMap { offered($0, 1).first }.map { record($0).extra == noSlot } ?? false
    }

    mutating func reuseLowestSlotsFirst() {
        store.extras.reuseLowestFirst()
        store.groups.reuseLowestFirst()
        queues.reuseLowestFirst()
        deads.reuseLowestFirst()
        consumers.reuseLowestFirst()
        waits.reuseLowestFirst()
        attempts.records.reuseLowestFirst()
    }
}
