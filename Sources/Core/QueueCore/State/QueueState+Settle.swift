// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension QueueState {
    mutating func settle(_ settle: Settle, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard let queue = queueIndex[settle.queue] else {
            return respond(.refused(.noQueue(settle.queue)), context, into: &effects)
        }
        var outcomes: [SettleOutcome] = []
        outcomes.reserveCapacity(settle.receipts.count)
        for receipt in settle.receipts {
            var outcome =
                receipt.tag == queues[queue].tag ? judge(receipt, context, in: queue) : SettleOutcome.foreign
            if case .giveBack = settle.settlement, outcome == .done, !mayGiveBack(receipt.message.rawValue) {
                outcome = .stale
            }
            if outcome == .done { carryOut(settle.settlement, receipt.message.rawValue, context, into: &effects) }
            if outcome == .stale { outcome = settleLate(settle.settlement, receipt, queue, context, into: &effects) }
            outcomes.append(outcome)
        }
        respond(.settled(outcomes), context, into: &effects)
    }

    /// Whether this delivery is under way: its message is in flight by it, and by no later one.
    package func isOutstanding(_ receipt: Receipt) -> Bool {
        guard let position = store.table.find(receipt.message.rawValue) else { return false }
        let record = store.table[position]
        return record.state == .inFlight && record.extra != noSlot
            && store.extras[record.extra].deliveries == delivery(of: receipt)
    }

    /// Returns the command that gives back those of the deliveries that are under way, or nil if none is.
    package func givingBack(_ receipts: [Receipt]) -> QueueCommand? {
        let open = receipts.filter { isOutstanding($0) && mayGiveBack($0.message.rawValue) }
        guard let first = open.first else { return nil }
        let queue = queues[Slot(record(first.message.rawValue).queue)].name
        return .settle(Settle(queue: queue, receipts: open, settlement: .giveBack(delayMilliseconds: 0)))
    }

    /// Whether the delivery that this receipt was given for is under way.
    func judge(_ receipt: Receipt, _ context: ApplyContext, in named: Slot? = nil) -> SettleOutcome {
        guard receipt.shard == shard else { return .foreign }
        // After a restore, what this log has never issued may be the lost cluster's.
        let (number, unknown) = (delivery(of: receipt), origins.receipts == 0 ? SettleOutcome.forged : .stale)
        guard receipt.message.entry < context.index, number > 0 else { return unknown }
        guard let position = store.table.find(receipt.message.rawValue) else { return .gone }
        let record = store.table[position]
        let queue = Slot(record.queue)
        if queues[queue].isDoomed { return .gone }
        let delivered = record.extra == noSlot ? 0 : store.extras[record.extra].deliveries
        guard number <= delivered else { return unknown }
        #if PLANTED_BUGS
            if limits.plantedBug == .staleReceiptAccepted, receipt.tag == queues[queue].tag,
                record.state == .inFlight
            {
                return .done
            }
        #endif
        guard receipt.tag == queues[queue].tag, record.state == .inFlight, number == delivered else {
            return .stale
        }
        // A tag has only 32 bits, so a client can find a name of its own that has the tag of another queue.
        return named ?? queue == queue ? .done : .foreign
    }

    /// Does what a receipt can still do after its delivery has ended.
    private mutating func settleLate(
        _ settlement: Settlement,
        _ receipt: Receipt,
        _ queue: Slot,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> SettleOutcome {
        guard settlement.outlastsLease else { return .stale }
        guard let record = find(receipt.message, in: queue), !isLeaving(record.extra) else { return .gone }
        let extra = record.extra == noSlot ? .vacant : store.extras[record.extra]
        let number = delivery(of: receipt)
        guard number > 0, number <= extra.deliveries else { return .stale }
        guard case .hold(let milliseconds) = settlement else {
            carryOut(settlement, record.id, context, into: &effects)
            return .done
        }
        if milliseconds == 0, record.state == .ready { return .done }
        let takesAnyReceipt = rules.takesEarlierReceipts && !queues[queue].isFIFO && !isPlanted("earlierReceiptRefused")
        guard extra.group == noSlot, record.state != .dead, number == extra.deliveries || takesAnyReceipt else {
            return .stale
        }
        guard record.state != .inFlight else {
            // A native consumer was promised its lease.
            guard takesAnyReceipt, extra.receiver != .native || isPlanted("holdAfterRedelivery") else { return .stale }
            carryOut(settlement, record.id, context, into: &effects)
            return .done
        }
        leaveState(record.id)
        if milliseconds == 0 {
            renewPatience(of: record.extra)
            enterReady(record.id, atFront: true)
        } else {
            enterDelayed(record.id, due: context.stamp + milliseconds)
        }
        return .done
    }

    private mutating func carryOut(
        _ settlement: Settlement,
        _ id: UInt64,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        let record = record(id)
        let queue = Slot(record.queue)
        switch settlement {
        case .ack, .remove:
            count(dwell: context.stamp - min(context.stamp, record.published), queue)
            if record.state == .inFlight { leaveInFlight(id) } else { leaveState(id) }
            discard(id, countsBytes: record.state != .dead, into: &effects)
            queues[queue].totals.acked += 1
            totals.acked += 1
        case .nack(let delay, let reason):
            queues[queue].totals.nacked += 1
            totals.nacked += 1
            comeBack(id, .nacked, delay: UInt64(clamping: delay), reason: reason, context, into: &effects)
        case .giveBack(let delay):
            comeBack(id, .givenBack, delay: UInt64(clamping: delay), context, into: &effects)
        case .hold(0): carryOut(.nack(delayMilliseconds: 0, reason: ""), id, context, into: &effects)
        case .extend(let milliseconds), .hold(let milliseconds):
            attempts.forget(message: id)
            extendLease(record.extra, queue, to: context.stamp + milliseconds)
        case .reject(let reason):
            store.extras[record.extra].countFailure()
            leaveInFlight(id)
            die(id, .rejected, reason, context, into: &effects)
        }
    }

    mutating func extendLease(_ extra: Slot, _ queue: Slot, to due: UInt64) {
        #if PLANTED_BUGS
            if limits.plantedBug == .extendIgnored { return }
        #endif
        queues[queue].leases.remove(at: store.extras[extra].heapPlace, &store.extras)
        store.extras[extra].due = due
        queues[queue].leases.insert(extra, due: due, order: store.extras[extra].id, &store.extras)
        mark(queue)
    }

    /// A message in flight comes back: at once, after a delay, as a dead letter, or not at all when its lifetime has
    /// run out.
    /// - Parameter mayBeInnocent: Whether another message may have caused the failure.
    mutating func comeBack(
        _ id: UInt64,
        _ cause: ReturnCause,
        delay: UInt64 = 0,
        reason: String = "",
        mayBeInnocent: Bool = false,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        let record = record(id)
        let queue = Slot(record.queue)
        let extra = record.extra
        leaveInFlight(id)
        guard !queues[queue].isDoomed else { return discard(id, into: &effects) }
        store.extras[extra].cause = cause
        store.extras[extra].isRequeued =
            rules.requeuesFailures && store.extras[extra].receiver != .native && !isPlanted("failureKeepsPlace")
            && (cause.isFailure || store.extras[extra].isRequeued)
        let isSpared = mayBeInnocent && isSuspect(extra) && !isPlanted("neighboursDie")
        if cause.isFailure {
            if !isSpared { store.extras[extra].countFailure() }
        } else {
            store.extras[extra].returns &+= 1
            queues[queue].totals.returned += 1
            totals.returned += 1
        }
        noteLoss(of: extra, at: context.stamp)
        if cause == .leaseExpired {
            queues[queue].totals.leasesExpired += 1
            totals.leasesExpired += 1
        }
        let maxAttempts = queues[queue].settings.maxAttempts
        if cause.isFailure, !isSpared, maxAttempts > 0, UInt64(store.extras[extra].failures) >= maxAttempts,
            store.extras[extra].receiver == .native
        {
            return die(id, .attempts, reason.isEmpty ? cause.text : reason, context, into: &effects)
        }
        if hasRunOut(record) {
            queues[queue].totals.expired += 1
            totals.expired += 1
            return discard(id, into: &effects)
        }
        if delay > 0 {
            #if PLANTED_BUGS
                if limits.plantedBug == .nackFreesKey {
                    let group = store.extras[extra].group
                    unblock(extra)
                    offerHead(of: group)
                }
            #endif
            enterDelayed(id, due: context.stamp + delay)
        } else {
            rejoin(extra)
        }
    }

    private mutating func count(dwell milliseconds: UInt64, _ queue: Slot) {
        let bucket = min(UInt64.bitWidth - milliseconds.leadingZeroBitCount, QueueLimits.dwellBuckets - 1)
        while queues[queue].dwell.count <= bucket { queues[queue].dwell.append(0) }
        queues[queue].dwell[bucket] += 1
    }

    /// Its lifetime has run out while it was ready or delayed.
    mutating func expire(_ id: UInt64, into effects: inout QueueEffects) {
        let record = record(id)
        let queue = Slot(record.queue)
        remove(id, into: &effects)
        // Without a consumer, the ids of expired messages would pile up at the front of their ready list.
        if queues[queue].tenants[Int(record.tenant)].mask >> record.priority & 1 == 1 {
            _ = firstOffered(ReadyList.Key(queue: queue, tenant: Int(record.tenant), priority: record.priority))
        }
        guard !queues[queue].isDoomed else { return }
        queues[queue].totals.expired += 1
        totals.expired += 1
    }
}

extension ReturnCause {
    /// Counts as an attempt. A lost consumer or lease may be the message's doing, so those count.
    var isFailure: Bool {
        switch self {
        case .nacked, .leaseExpired, .consumerExpired: true
        case .none, .givenBack, .consumerClosed, .notResumed, .redriven: false
        }
    }

    var text: String {
        switch self {
        case .nacked: "negatively acknowledged"
        case .leaseExpired: "the lease ran out"
        case .consumerExpired: "the consumer was lost"
        case .none, .givenBack, .consumerClosed, .notResumed, .redriven: ""
        }
    }
}
