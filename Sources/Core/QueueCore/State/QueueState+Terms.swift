// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What `ReceiveTerms` change about a receive.
extension QueueState {
    func batchSize(by terms: ReceiveTerms, in queue: Slot) -> UInt64 {
        [UInt64(terms.perKey), queues[queue].settings.perKey].lazy.filter { $0 > 0 }.min() ?? 1
    }

    /// Returns the next message of a key. The ids of a batch rise, because they give the order in which it comes back.
    /// - Parameter barrier: The lowest id that another receive has, before which only requeued messages may go.
    func successor(of delivered: MessageRecord, before barrier: UInt64?) -> UInt64? {
        let group = store.group(of: delivered)
        guard group != noSlot, case let next = store.groups[group].first, next != noSlot else { return nil }
        if let barrier, !isPlanted("batchPassesFlight") {
            guard store.extras[next].isRequeued, store.extras[next].id < barrier else { return nil }
        }
        return store.extras[next].id > delivered.id ? store.extras[next].id : nil
    }

    /// Whether a receive finds the message's attempts used up. While too many letters wait for room in the dead-letter
    /// queue, it is delivered again, so that none of them has to be dropped.
    func isSpent(_ record: MessageRecord, at terms: ReceiveTerms?) -> Bool {
        guard record.extra != noSlot, store.extras[record.extra].failures > 0,
            terms?.isSQS == true || store.extras[record.extra].receiver != .native
        else { return false }
        let queue = Slot(record.queue)
        let maxAttempts = queues[queue].settings.maxAttempts
        return maxAttempts > 0 && store.extras[record.extra].failures >= maxAttempts
            && queues[queue].depth.dead < limits.deadPerQueue
            && deadLetterLane(of: queue) ?? queues[queue].name != queues[queue].name
    }

    /// Retries alternate with the backlog, so that neither waits for all of the other. A FIFO queue has the order that
    /// Amazon's has: a group that comes back goes behind the others.
    func nextTurn(in list: ReadyList.Key) -> ReadyList.Turn {
        guard alternates(list.queue), !isPlanted("retryWaitsForBacklog") else { return .lowestRank }
        return queues[list.queue].tenants[list.tenant].backlogTurns >> list.priority & 1 == 1 ? .backlog : .retries
    }

    /// Is due before a ready message is delivered.
    mutating func passTurn(after record: MessageRecord) {
        let (queue, tenant, bit) = (Slot(record.queue), Int(record.tenant), UInt16(1) << record.priority)
        if store.entry(of: record).isRetry, alternates(queue), !isPlanted("retriesStarveBacklog") {
            queues[queue].tenants[tenant].backlogTurns |= bit
        } else {
            queues[queue].tenants[tenant].backlogTurns &= ~bit
        }
    }

    private func alternates(_ queue: Slot) -> Bool { rules.alternatesRetries && !queues[queue].isFIFO }

    @inline(__always) func attemptKey(of wait: WaitRecord) -> AttemptTable.Key? {
        guard let id = wait.terms?.attempt, id.byteCount > 0 else { return nil }
        return AttemptTable.Key(lane: queues[wait.queue].name, id: id)
    }

    /// Takes the place of an earlier receive with the same attempt id, and returns its deliveries with new leases.
    /// A native client has them go back to the queue instead, since it could not give back a repeated delivery.
    mutating func repeatAttempt(of wait: WaitRecord, _ context: ApplyContext, into effects: inout QueueEffects)
        -> [Delivery]
    {
        guard let key = attemptKey(of: wait) else { return [] }
        if let earlier = attempts.waits[key] { endWait(earlier, .received([]), into: &effects) }
        guard var attempt = attempts.take(key), attempt.expires > servedTime(context), !isPlanted("attemptIgnored"),
            attempt.messages.allSatisfy({ find(MessageID(rawValue: $0), in: wait.queue)?.state == .inFlight })
        else { return [] }
        let kept = wait.terms?.isSQS == true || !rules.recallsReceives ? wait.count : 0
        while attempt.messages.count > kept {
            comeBack(attempt.messages.removeLast(), .notResumed, context, into: &effects)
        }
        attempts.insert(attempt)
        return attempt.messages.map { id in
            let extra = record(id).extra
            store.extras[extra].receiver = .repeatedSQS
            extendLease(extra, wait.queue, to: context.stamp + lease(of: wait))
            return describeDelivery(of: id, leaseMilliseconds: lease(of: wait))
        }
    }

    /// The node of the first receive gives back what nobody took from it, but the repetition has the same receipts.
    func mayGiveBack(_ id: UInt64) -> Bool { store.extras[record(id).extra].receiver != .repeatedSQS }
}
