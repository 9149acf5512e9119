// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension QueueState {
    /// More than publishes that are under way bring to a queue before this state shows them.
    private static let margin: (messages: Int, bytes: UInt64) = (100_000, 64 << 20)

    /// Whether the publish will be stored, whatever other publishes are under way: false as soon as one of its
    /// messages, the queue's state or a limit might have it refused.
    package func surelyTakes(_ publish: Publish, by rules: RuleSet) -> Bool {
        guard validate(.publish(publish), by: rules) == nil, publish.guardedBy == nil, publish.producer == nil,
            let queue = queueIndex[publish.queue], checkLanes(publish.lanes, of: queue) == nil,
            !queues[queue].isPublishPaused
        else { return false }
        let isOrdinary = publish.messages.detailed.allSatisfy { message in
            if case .at = message.schedule { return false }
            return message.tenant.byteCount == 0 || queues[queue].tenantIndex[message.tenant] != nil
        }
        let (messages, bytes) = (UInt64(Self.margin.messages), Self.margin.bytes)
        let hasRoom =
            queues[queue].hasRoom(messages: messages, bytes: bytes)
            || queues[queue].settings.overflow == .dropOldest
                && queues[queue].couldMakeRoom(messages: messages, bytes: bytes)
        return isOrdinary && hasRoom
            && store.table.count + Self.margin.messages <= limits.messages
            && queues[queue].dedup.count + Self.margin.messages <= limits.dedupPerQueue
    }
}
