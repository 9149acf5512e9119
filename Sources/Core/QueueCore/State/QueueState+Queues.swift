// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension QueueState {
    mutating func declare(
        _ name: Name,
        _ settings: QueueSettings,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        if let queue = queueIndex[name] {
            let isFirst = queues[queue].isUndeclared && settings.lanes >= queues[queue].settings.lanes
            guard isFirst || queues[queue].settings == settings else {
                return respond(.refused(.exists(queues[queue].settings)), context, into: &effects)
            }
            if keepsOrder(queue), queues[queue].totals != QueueTotals(),
                let refusal = queues[queue].settings.refusal(ofChangeTo: settings, in: name)
            {
                return respond(.refused(refusal), context, into: &effects)
            }
            if isFirst { mark(queue) }
            configure(queue, settings, context, into: &effects)
            return respond(.declared(created: false), context, into: &effects)
        }
        guard let queue = makeQueue(name, settings, context, into: &effects) else {
            return respond(tooManyQueues, context, into: &effects)
        }
        configure(queue, settings, context, into: &effects)
        respond(.declared(created: true), context, into: &effects)
    }

    /// The queue behaves so from here on. Its dead-letter queue is made at once, or a declaration of that queue would
    /// depend on whether something has died.
    mutating func configure(
        _ queue: Slot,
        _ settings: QueueSettings,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        if settings.ttlMilliseconds != queues[queue].settings.ttlMilliseconds { closeRetention(of: queue) }
        if settings.deadLetter == "", queues[queue].settings.deadLetter != "", let first = queues[queue].deaths.first,
            store.extras[first.slot].receiver != .native
        {
            beginReviving(queue)
        }
        queues[queue].settings = settings
        queues[queue].nextTransfer = 0
        if queues[queue].standing == .stray { queues[queue].standing = .known }
        queues[queue].isUndeclared = false
        if rules.knowsUndeclaredQueues { _ = deadLetterQueue(of: queue, context, into: &effects) }
    }

    /// One that nobody has declared. Nil when there are too many.
    mutating func makeUndeclaredQueue(
        _ name: Name,
        lanes: UInt64 = 1,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> Slot? {
        var settings = QueueSettings()
        settings.lanes = lanes
        guard let queue = makeQueue(name, settings, context, into: &effects) else { return nil }
        queues[queue].isUndeclared = rules.knowsUndeclaredQueues
        return queue
    }

    private mutating func makeQueue(
        _ name: Name,
        _ settings: QueueSettings,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> Slot? {
        guard queues.count < min(limits.queues, Int(UInt16.max)) else { return nil }
        let queue = queues.insert(QueueRecord(name: name, settings: settings, declared: context.index))
        queueIndex[name] = queue
        queueNames[name] = queue
        effects.events.append(.declared(name))
        return queue
    }

    mutating func update(
        _ name: Name,
        _ settings: QueueSettings,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        guard let queue = queueIndex[name] else {
            return respond(.refused(.noQueue(name)), context, into: &effects)
        }
        let lanes = queues[queue].settings.lanes
        guard settings.lanes >= lanes else {
            return respond(.refused(.lanesLowered(from: lanes)), context, into: &effects)
        }
        if keepsOrder(queue), queues[queue].lane == 0,
            let refusal = queues[queue].settings.refusal(ofChangeTo: settings, in: name)
        {
            return respond(.refused(refusal), context, into: &effects)
        }
        var raised = queues[queue].settings
        raised.lanes = settings.lanes
        // A dead-letter queue's lanes are raised with those of its queue, which says nothing else about it.
        let isUndeclared = queues[queue].isUndeclared && settings == raised
        configure(queue, settings, context, into: &effects)
        queues[queue].isUndeclared = isUndeclared
        mark(queue)
        respond(.updated, context, into: &effects)
    }

    mutating func delete(_ name: Name, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard let queue = queueIndex[name] else {
            return respond(.refused(.noQueue(name)), context, into: &effects)
        }
        while queues[queue].firstWait != noSlot {
            endWait(queues[queue].firstWait, .refused(.ended), into: &effects)
        }
        queueIndex.removeValue(forKey: name)
        queueNames.removeValue(forKey: name)
        let messages = queues[queue].depth.total
        totals.purged += messages
        effects.events.append(.deleted(name, messages: messages))
        respond(.deleted(messages: messages), context, into: &effects)
        doom(queue, into: &effects)
    }

    /// The name goes to a new record with the queue's settings and counts; the old one keeps only the messages.
    mutating func purge(_ name: Name, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard let old = queueIndex[name] else {
            return respond(.refused(.noQueue(name)), context, into: &effects)
        }
        let messages = queues[old].depth.total
        guard messages > 0 else { return respond(.purged(messages: 0), context, into: &effects) }
        guard queues.count < Int(UInt16.max) else {
            return respond(.refused(.limit("queues that are being swept")), context, into: &effects)
        }
        var fresh = QueueRecord(name: name, settings: queues[old].settings, declared: queues[old].declared)
        fresh.totals = queues[old].totals
        fresh.totals.purged += messages
        fresh.isPublishPaused = queues[old].isPublishPaused
        fresh.isConsumePaused = queues[old].isConsumePaused
        fresh.isUndeclared = queues[old].isUndeclared
        fresh.dwell = queues[old].dwell
        changeTask(of: old, from: .running, to: .purged)
        changeTask(of: old, from: .cancelling, to: .cancelled)
        fresh.moveTasks = queues[old].moveTasks
        swap(&fresh.labels, &queues[old].labels)
        swap(&fresh.dedup, &queues[old].dedup)
        swap(&fresh.producers, &queues[old].producers)
        fresh.firstWait = queues[old].firstWait
        fresh.lastWait = queues[old].lastWait
        fresh.waits = queues[old].waits
        queues[old].firstWait = noSlot
        queues[old].lastWait = noSlot
        queues[old].waits = 0
        let queue = queues.insert(fresh)
        var wait = fresh.firstWait
        while wait != noSlot {
            waits[wait].queue = queue
            wait = waits[wait].next
        }
        queueIndex[name] = queue
        queueNames[name] = queue
        totals.purged += messages
        effects.events.append(.purged(name, messages: messages))
        respond(.purged(messages: messages), context, into: &effects)
        mark(queue)
        doom(old, into: &effects)
    }

    private mutating func doom(_ queue: Slot, into effects: inout QueueEffects) {
        closeTransfer(of: queue)
        setLabels(QueueLabels(), of: queue)
        queues[queue].isDoomed = true
        queues[queue].redrive = nil
        queues[queue].dedup = DedupWindow()
        queues[queue].producers = ProducerTable()
        mark(queue)
        _ = sweep(queue, limits.workPerCommand, into: &effects)
    }

    /// Removes messages of a doomed queue, at most `quota`, and at last its record. Returns how many.
    mutating func sweep(_ queue: Slot, _ quota: Int, into effects: inout QueueEffects) -> Int {
        var removed = 0
        while removed < quota {
            // What holds back others of its key is in flight or delayed, so with those gone every ready message
            // stands in a ready list or behind one that does.
            guard let id = anyMessage(of: queue) else {
                queues.remove(queue, takingOutOf: &dueQueues)
                return removed
            }
            remove(id, into: &effects)
            removed += 1
        }
        return removed
    }

    private mutating func anyMessage(of queue: Slot) -> UInt64? {
        if let lease = queues[queue].leases.first { return store.extras[lease.slot].id }
        if let delay = queues[queue].delays.first { return store.extras[delay.slot].id }
        if let tenant = queues[queue].active.first { return firstOffered(queue, tenant) }
        let dead = queues[queue].firstDead
        return dead == noSlot ? nil : store.extras[deads[dead].extra].id
    }

    /// The first message of a tenant that has something to deliver.
    mutating func firstOffered(_ queue: Slot, _ tenant: Int) -> UInt64 {
        var priority = queues[queue].tenants[tenant].topPriority
        #if PLANTED_BUGS
            let mask = queues[queue].tenants[tenant].mask
            if limits.plantedBug == .priorityInverted, mask.nonzeroBitCount > 2 {
                priority = mask.trailingZeroBitCount
            }
        #endif
        let list = ReadyList.Key(queue: queue, tenant: tenant, priority: priority)
        return firstOffered(list, by: nextTurn(in: list))
    }

    mutating func firstOffered(_ list: ReadyList.Key, by turn: ReadyList.Turn = .lowestRank) -> UInt64 {
        guard let id = queues[list.queue].tenants[list.tenant].lists[list.priority].first(store, list, by: turn) else {
            invariantFailure("a ready list counts messages that it does not have")
        }
        return id
    }

    mutating func setPaused(
        _ name: Name,
        _ side: QueueSide,
        _ isPaused: Bool,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        guard let queue = queueIndex[name] else {
            return respond(.refused(.noQueue(name)), context, into: &effects)
        }
        switch side {
        case .publish: queues[queue].isPublishPaused = isPaused
        case .consume: queues[queue].isConsumePaused = isPaused
        }
        effects.events.append(isPaused ? .paused(name, side) : .resumed(name, side))
        mark(queue)
        respond(.pausedOrResumed, context, into: &effects)
    }

    mutating func cancelMessage(
        _ name: Name,
        _ id: MessageID,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        guard let queue = queueIndex[name] else {
            return respond(.refused(.noQueue(name)), context, into: &effects)
        }
        guard let record = find(id, in: queue) else {
            return respond(.messageCancelled(.notFound), context, into: &effects)
        }
        guard record.state != .inFlight, !isLeaving(record.extra) else {
            return respond(.messageCancelled(.inFlight), context, into: &effects)
        }
        if !isPlanted("cancelKeepsId") { freeDedupID(of: record) }
        remove(id.rawValue, into: &effects)
        queues[queue].totals.purged += 1
        totals.purged += 1
        respond(.messageCancelled(.cancelled), context, into: &effects)
    }
}

extension Slots<QueueRecord> {
    mutating func remove(_ queue: Slot, takingOutOf heap: inout DeadlineHeap) {
        heap.remove(at: self[queue].heapPlace, &self)
        remove(queue)
    }
}
