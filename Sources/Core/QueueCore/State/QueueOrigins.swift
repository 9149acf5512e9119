// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Where dedup windows and receipts count from. The shard's snapshot keeps it, from rule set 3 on.
package struct QueueOrigins: FieldList, Sendable, Equatable {
    package static let vacant = QueueOrigins()

    /// The milliseconds of cluster time in which the shard served nobody.
    package fileprivate(set) var paused: UInt64 = 0
    /// What a receipt adds to the number of its delivery. It is zero until the first restore.
    fileprivate(set) var receipts: UInt32 = 0

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&paused)
        try coder.number(&receipts)
    }
}

extension QueueState {
    /// Nobody could settle a delivery or repeat a publish in the pause, so it does not count for leases and windows.
    package mutating func pause(for milliseconds: UInt64, at stamp: UInt64) {
        guard milliseconds > 0, stamp <= QueueLimits.stamp else { return }
        origins.paused += milliseconds
        for queue in 0..<queues.end where queues.contains(queue) {
            for node in queues[queue].leases.nodes { store.extras[node.slot].due += milliseconds }
            queues[queue].leases.postpone(by: milliseconds)
        }
    }

    /// The clock of dedup windows.
    func servedTime(_ context: ApplyContext) -> UInt64 { context.stamp - min(context.stamp, origins.paused) }

    /// Makes all receipts stale that any cluster has issued for these messages, but for a chance of one in a billion.
    package mutating func changeReceipts(by date: UInt64) {
        origins.receipts = UInt32(truncatingIfNeeded: StableHash.mix(date)) | 1
    }

    /// Returns the number of the delivery for which a receipt was issued.
    func delivery(of receipt: Receipt) -> UInt32 { receipt.delivery &- origins.receipts }
}
