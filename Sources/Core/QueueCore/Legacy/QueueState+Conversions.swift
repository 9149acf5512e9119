// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What the queues of an older release need at the entry that raises their rules.
extension QueueState {
    /// The first rules did not tell a queue that was declared with defaults from one that nobody has declared. All of
    /// them take one more declaration, so that it does not matter whether a cluster was complete when they were made.
    private mutating func forgetPlainDeclarations() {
        for queue in 0..<queues.end where queues.contains(queue) && queues[queue].settings.isPlain {
            queues[queue].isUndeclared = true
        }
    }

    /// Makes new messages wait also for those that were delayed before rule set 8.
    private mutating func noteGroupDelays() {
        for (_, queue) in queueNames where queues[queue].isFIFO {
            for node in queues[queue].delays.nodes where !isBlocker(node.slot) {
                let extra = store.extras[node.slot]
                if extra.group != noSlot { groupDelays[extra.group] = max(extra.due, groupDelays[extra.group] ?? 0) }
            }
        }
    }

    /// Before rule set 8, dead letters made their own lanes. Each lane that may be such a one asks its queue, by an
    /// empty transfer, and sends its letters to the first lane if it is unknown there.
    private mutating func doubtUndeclaredLanes(_ context: ApplyContext) {
        for (name, queue) in queueNames where queues[queue].isUndeclared && queues[queue].lane > 0 {
            guard queues[queue].transfer == nil else { continue }
            queues[queue].standing = .doubtful
            beginTransfer([], of: queue, to: name, .deadLetters, context)
        }
    }

    package mutating func raise(to newer: RuleSet, _ context: ApplyContext) {
        let older = rules
        if !older.knowsUndeclaredQueues, newer.knowsUndeclaredQueues { forgetPlainDeclarations() }
        if !older.keepsFIFOOrder, newer.keepsFIFOOrder { noteGroupDelays() }
        rules = max(older, newer)
        if older.transfersLetters, !older.aimsTransfers, newer.aimsTransfers { doubtUndeclaredLanes(context) }
    }

    /// Returns the newest rules under which a release has written this version of the snapshot.
    static func rules(ofSnapshotVersion version: UInt8) -> RuleSet? {
        switch version {
        case 1: .secondRelease
        case 2: .release7
        case 4: .release13
        case 5: .release14
        case 6: .release15
        default: nil
        }
    }
}
