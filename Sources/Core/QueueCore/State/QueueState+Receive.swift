// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension QueueState {
    mutating func receive(_ receive: Receive, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard let queue = queueIndex[receive.queue] else {
            return respond(.refused(.noQueue(receive.queue)), context, into: &effects)
        }
        if let refusal = checkLanes(receive.lanes, of: queue) {
            return respond(.refused(refusal), context, into: &effects)
        }
        var consumer = noSlot
        if receive.consumer.byteCount > 0 {
            guard let found = consumerIndex[receive.consumer] else {
                return respond(.refused(.noConsumer(receive.consumer)), context, into: &effects)
            }
            guard hasCredit(found) else {
                return respond(.refused(.noCredit(receive.consumer)), context, into: &effects)
            }
            consumer = found
        }
        let wait = WaitRecord(
            request: context.request,
            queue: queue,
            consumer: consumer,
            count: receive.count,
            maxBytes: receive.maxBytes,
            leaseMilliseconds: receive.leaseMilliseconds,
            deadline: context.stamp + receive.waitMilliseconds,
            index: context.index.rawValue,
            terms: receive.terms
        )
        if let terms = receive.terms {
            let repeated = repeatAttempt(of: wait, context, into: &effects)
            guard repeated.isEmpty, !terms.onlyRepeats else {
                return respond(.received(repeated), context, into: &effects)
            }
        }
        // Whoever waits already goes first, unless a suspect holds them all up.
        if canServe(queue), queues[queue].firstWait == noSlot || rules.isolatesSuspects && nextWait(queue) == noSlot {
            let deliveries = take(wait, context, into: &effects)
            if !deliveries.isEmpty || receive.waitMilliseconds == 0 {
                return respond(.received(deliveries), context, into: &effects)
            }
        } else if receive.waitMilliseconds == 0 {
            return respond(.received([]), context, into: &effects)
        }
        guard Int(queues[queue].waits) < limits.waitersPerQueue else {
            return respond(
                .refused(.limit("waiting receives of a queue: \(limits.waitersPerQueue)")),
                context,
                into: &effects
            )
        }
        // A command without a caller could not be answered, nor found again to be cancelled.
        guard context.request != .internal, waitIndex[context.request] == nil else { return }
        beginWait(wait)
    }

    private func hasCredit(_ consumer: Slot) -> Bool {
        UInt32(clamping: consumers[consumer].inFlight) < consumers[consumer].credit
    }

    private func canServe(_ queue: Slot) -> Bool { !queues[queue].active.isEmpty && mayDeliver(from: queue) }

    private func mayDeliver(from queue: Slot) -> Bool {
        !queues[queue].isConsumePaused && !queues[queue].isDoomed && budget > 0
            && queues[queue].depth.inFlight < UInt64(limits.inFlightPerQueue)
            // Letters are revived from the last to the first, which begins when no transfer is open.
            && !(queues[queue].isReviving && queues[queue].isFIFO && queues[queue].transfer == nil)
    }

    /// Hands what can be delivered to the receives that wait, first come first served but for `nextWait`.
    mutating func serve(_ queue: Slot, _ context: ApplyContext, into effects: inout QueueEffects) {
        while queues[queue].firstWait != noSlot, canServe(queue), case let slot = nextWait(queue), slot != noSlot {
            let wait = waits[slot]
            guard wait.consumer == noSlot || hasCredit(wait.consumer) else {
                endWait(slot, .refused(.noCredit(consumers[wait.consumer].id)), into: &effects)
                continue
            }
            // It may find only messages that have expired, and then a suspect that another has to take.
            let deliveries = take(wait, context, into: &effects)
            if !deliveries.isEmpty { endWait(slot, .received(deliveries), into: &effects) }
        }
    }

    /// Whose turn it is. A message whose lease ran out may have gone to a connection that nobody reads any more, and so
    /// may those who have waited longest: then the one that came last is the surest to be alive. At the next such end
    /// the first is tried again, because a subscription of a dead connection is always the last to come. Those
    /// who may not take the message are passed over, and `noSlot` says that all were.
    private mutating func nextWait(_ queue: Slot) -> Slot {
        let (first, last) = (queues[queue].firstWait, queues[queue].lastWait)
        guard rules.prefersLastReceive, first != last || rules.isolatesSuspects, let id = nextOffered(queue) else {
            return first
        }
        let extra = record(id).extra
        let isUnread =
            extra != noSlot && store.extras[extra].cause == .leaseExpired && store.extras[extra].failures % 2 == 1
        var wait = isUnread ? last : first
        while wait != noSlot, !mayTake(id, waits[wait].consumer) {
            wait = isUnread ? waits[wait].previous : waits[wait].next
        }
        return wait
    }

    /// Delivers to a receive what there is for it.
    private mutating func take(
        _ wait: WaitRecord,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> [Delivery] {
        var deliveries: [Delivery] = []
        var bytes: UInt64 = 0
        let queue = wait.queue
        // The message that may follow the last one although their key is blocked now, and how many more may.
        var follower: UInt64?
        var roomInBatch: UInt64 = 0
        // The lowest id of that key that an earlier receive still has.
        var barrier: UInt64?
        while UInt64(deliveries.count) < wait.count, mayDeliver(from: queue),
            wait.consumer == noSlot || hasCredit(wait.consumer),
            let id = follower ?? nextOffered(queue), mayTake(id, wait.consumer)
        {
            let isFollower = follower.take() != nil
            budget -= 1
            let record = record(id)
            if hasRunOut(record) {
                expire(id, into: &effects)
                continue
            }
            if isSpent(record, at: wait.terms) {
                guard !isFollower else { continue }
                leaveReady(id, blocks: true)
                die(id, .attempts, store.extras[record.extra].cause.text, context, into: &effects)
                continue
            }
            let size = store.bytes(record)
            if wait.maxBytes > 0, !deliveries.isEmpty, bytes + size > wait.maxBytes { break }
            bytes += size
            chargeTenant(Int(record.tenant), of: queue, bytes: size)
            if !isFollower { passTurn(after: record) }
            if !isFollower, case let group = store.group(of: record), group != noSlot {
                barrier = store.lowestBlocker(of: group)
            }
            deliveries.append(deliver(id, to: wait, context))
            guard let terms = wait.terms else { continue }
            roomInBatch = (isFollower ? roomInBatch : batchSize(by: terms, in: queue)) - 1
            if roomInBatch > 0 { follower = successor(of: record, before: barrier) }
        }
        if let key = attemptKey(of: wait) {
            attempts.insert(
                .init(
                    key: key,
                    messages: deliveries.map(\.id.rawValue),
                    expires: servedTime(context) + AttemptTable.milliseconds
                )
            )
        }
        return deliveries
    }

    /// The message whose turn it is: of the tenant at the front if it may take that much in this round, else of the
    /// next (deficit round robin; one quantum covers any message, so this ends).
    private mutating func nextOffered(_ queue: Slot) -> UInt64? {
        while let tenant = queues[queue].active.first {
            let id = firstOffered(queue, tenant)
            if queues[queue].active.count == 1 { return id }
            let cost = Self.cost(store.bytes(record(id)))
            if queues[queue].tenants[tenant].deficit >= cost { return id }
            queues[queue].tenants[tenant].deficit += QueueLimits.tenantQuantum
            queues[queue].active.removeFirst()
            queues[queue].active.append(tenant)
        }
        return nil
    }

    /// A batch may cost more than its tenant has left, and then ends that tenant's turn.
    private mutating func chargeTenant(_ tenant: Int, of queue: Slot, bytes: UInt64) {
        guard queues[queue].active.count > 1 else { return }
        queues[queue].tenants[tenant].deficit = max(0, queues[queue].tenants[tenant].deficit - Self.cost(bytes))
    }

    private static func cost(_ bytes: UInt64) -> Int64 {
        min(QueueLimits.tenantQuantum, QueueLimits.messageCost + Int64(clamping: bytes))
    }

    private mutating func deliver(_ id: UInt64, to wait: WaitRecord, _ context: ApplyContext) -> Delivery {
        let extra = makeExtra(id)
        let lease = lease(of: wait)
        store.extras[extra].receiver = wait.terms?.isSQS == true ? .sqs : .native
        leaveReady(id, blocks: true)
        enterInFlight(id, consumer: wait.consumer, due: context.stamp + lease, context)
        queues[wait.queue].totals.delivered += 1
        totals.delivered += 1
        return describeDelivery(of: id, leaseMilliseconds: lease)
    }

    func lease(of wait: WaitRecord) -> UInt64 {
        wait.leaseMilliseconds > 0 ? wait.leaseMilliseconds : queues[wait.queue].settings.leaseMilliseconds
    }

    func describeDelivery(of id: UInt64, leaseMilliseconds: UInt64) -> Delivery {
        let record = record(id)
        let details = store.extras[record.extra]
        let queue = Slot(record.queue)
        return Delivery(
            id: MessageID(rawValue: id),
            receipt: Receipt(
                shard: shard,
                lane: queues[queue].lane,
                tag: queues[queue].tag,
                message: MessageID(rawValue: id),
                delivery: details.deliveries &+ origins.receipts
            ),
            attempt: UInt64(details.failures) + 1,
            key: details.group == noSlot ? "" : store.groups[details.group].key,
            priority: UInt8(truncatingIfNeeded: record.priority),
            published: record.published,
            bytes: UInt64(details.bytes),
            leaseMilliseconds: leaseMilliseconds,
            cause: details.cause,
            deadLetter: details.dead == noSlot ? nil : deads[details.dead].letter,
            firstDelivered: details.firstDelivered,
            origin: origin(of: record.extra)
        )
    }

    // MARK: The wait queue

    package var waitingRequests: [RequestID] { (0..<waits.end).filter(waits.contains).map { waits[$0].request } }

    package func isWaiting(_ request: RequestID) -> Bool { waitIndex[request] != nil }

    private mutating func beginWait(_ wait: WaitRecord) {
        let queue = wait.queue
        let slot = waits.insert(wait)
        waitIndex[wait.request] = slot
        if let key = attemptKey(of: wait) { attempts.waits[key] = slot }
        waitTimers.insert(slot, due: wait.deadline, order: wait.index, &waits)
        let last = queues[queue].lastWait
        waits[slot].previous = last
        if last == noSlot { queues[queue].firstWait = slot } else { waits[last].next = slot }
        queues[queue].lastWait = slot
        queues[queue].waits += 1
        guard wait.consumer != noSlot else { return }
        let first = consumers[wait.consumer].firstWait
        waits[slot].nextOfConsumer = first
        if first != noSlot { waits[first].previousOfConsumer = slot }
        consumers[wait.consumer].firstWait = slot
        consumers[wait.consumer].waits += 1
    }

    mutating func endWait(_ slot: Slot, _ response: QueueResponse, into effects: inout QueueEffects) {
        let wait = waits[slot]
        waitTimers.remove(at: wait.heapPlace, &waits)
        waitIndex.removeValue(forKey: wait.request)
        if let key = attemptKey(of: wait) { attempts.waits[key] = nil }
        if wait.next == noSlot {
            queues[wait.queue].lastWait = wait.previous
        } else {
            waits[wait.next].previous = wait.previous
        }
        if wait.previous == noSlot {
            queues[wait.queue].firstWait = wait.next
        } else {
            waits[wait.previous].next = wait.next
        }
        queues[wait.queue].waits -= 1
        if wait.consumer != noSlot {
            if wait.nextOfConsumer != noSlot { waits[wait.nextOfConsumer].previousOfConsumer = wait.previousOfConsumer }
            if wait.previousOfConsumer == noSlot {
                consumers[wait.consumer].firstWait = wait.nextOfConsumer
            } else {
                waits[wait.previousOfConsumer].nextOfConsumer = wait.nextOfConsumer
            }
            consumers[wait.consumer].waits -= 1
        }
        waits.remove(slot)
        mark(wait.queue)
        effects.responses.append((wait.request, response))
    }

    mutating func cancelWait(_ request: RequestID, _ context: ApplyContext, into effects: inout QueueEffects) {
        let slot = waitIndex[request]
        if let slot { endWait(slot, .refused(.cancelled), into: &effects) }
        respond(.waitCancelled(found: slot != nil), context, into: &effects)
    }
}
