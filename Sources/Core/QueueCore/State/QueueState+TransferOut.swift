// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The source's part in a `Transfer`.
extension QueueState {
    /// Whether messages pass between two lanes within one entry. Lanes that share a shard only by chance do not count,
    /// so that no behaviour depends on a hash.
    func isBeside(_ queue: Slot, _ other: Name) -> Bool {
        !rules.transfersLetters || LaneMap.placementKey(of: queues[queue].name) == LaneMap.placementKey(of: other)
    }

    /// Whether the message of an extra record is part of a transfer.
    func isLeaving(_ extra: Slot) -> Bool {
        extra != noSlot && store.extras[extra].dead != noSlot && deads[store.extras[extra].dead].isLeaving
    }

    /// Returns the lane to which dead letters wait to be transferred, if any do.
    func awaitedTarget(of queue: Slot) -> Name? {
        guard queues[queue].depth.dead > 0 || queues[queue].standing == .stray && queues[queue].listed > 0,
            queues[queue].transfer == nil,
            !queues[queue].isDoomed, !queues[queue].isReviving
        else { return nil }
        if queues[queue].standing == .stray { return LaneMap.parse(queues[queue].name)?.queue }
        guard let target = deadLetterLane(of: queue), !isBeside(queue, target)
        else { return nil }
        return target
    }

    mutating func transferDeadLetters(of queue: Slot, _ context: ApplyContext) {
        guard let target = awaitedTarget(of: queue), queues[queue].nextTransfer <= context.stamp else { return }
        // A target that was full is tried with one letter, because all that is sent goes into its log.
        let count = queues[queue].nextTransfer == 0 ? limits.workPerQueue : 1
        let letters =
            queues[queue].standing == .stray
            ? strayLetters(of: queue, limit: count) : queues[queue].deaths.prefix(count).map(\.slot)

        beginTransfer(letters, of: queue, to: target, .deadLetters, context)
    }

    /// Sets aside as many of the letters as one command can carry, and returns how many.
    @discardableResult
    mutating func beginTransfer(
        _ extras: [Slot],
        of queue: Slot,
        to target: Name,
        _ purpose: OutgoingTransfer.Purpose,
        _ context: ApplyContext
    ) -> Int {
        var transfer = OutgoingTransfer(target: target, ticket: context.index, purpose: purpose)
        if !rules.aimsTransfers || LaneMap.parse(target)?.lane == 0 && !LaneMap.isFIFO(target)
            || isPlanted("unknownLaneMade")
        {
            transfer.aim = target
        }
        var room = min(QueueLimits.transferBytes, limits.publishBytes)
        for extra in extras {
            room -= Int(store.extras[extra].bytes)
            guard room >= 0 || transfer.letters.isEmpty else { break }
            let id = store.extras[extra].id
            let wasReady = record(id).state == .ready
            if wasReady {
                // The target may refuse, so the rest of its group has to wait.
                leaveReady(id, blocks: purpose == .redrive && queues[queue].redrive?.walk != nil)
                if store.extras[extra].dead == noSlot {
                    store.extras[extra].dead = deads.insert(DeadRecord(extra: extra, letter: .vacant))
                }
                enterDead(id)
            }
            deads[store.extras[extra].dead].isLeaving = true
            transfer.letters.append(.init(id: id, wasReady: wasReady))
        }
        queues[queue].transfer = transfer
        transfers[queues[queue].name] = context.index
        return transfer.letters.count
    }

    /// Returns the lane's transfer without its contents, which the query `transfer` reads.
    package func transfer(from lane: Name, date: (_ stamp: UInt64) -> UInt64?) -> Transfer? {
        guard let queue = queueIndex[lane], let open = queues[queue].transfer else { return nil }
        let items = open.letters.map { letter in
            let (id, record) = (MessageID(rawValue: letter.id), record(letter.id))
            let extra = store.extras[record.extra]
            let uuid = MessageUUID(shard: shard, lane: queues[queue].lane, id: id)
            let origin = origin(of: record.extra) ?? MessageOrigin(uuid: uuid, published: date(record.published))
            var item = Transfer.Item(id: id, origin: origin, deliveries: extra.deliveries, returns: extra.returns)
            item.origin.firstDelivered = nil
            guard open.purpose == .deadLetters else { return item }
            (item.letter, item.cause) = (deads[extra.dead].letter, extra.cause)
            item.origin.firstDelivered =
                origin.firstDelivered ?? (extra.firstDelivered > 0 ? date(extra.firstDelivered) : nil)
            return item
        }
        let lanes = queues[queue].settings.lanes
        let publish = Publish(
            queue: open.aim ?? open.target,
            messages: [],
            declares: open.purpose == .deadLetters,
            lanes: lanes
        )
        return Transfer(
            publish: publish,
            sender: UInt32(shard.rawValue) << 16 | UInt32(queue),
            ticket: open.ticket,
            items: items
        )
    }

    func leavingMessages(of lane: Name, _ ticket: LogIndex) -> [MessageView] {
        guard let queue = queueIndex[lane], let open = queues[queue].transfer, open.ticket == ticket else { return [] }
        return open.letters.map { view(record($0.id)) }
    }

    mutating func endTransfer(
        _ lane: Name,
        _ ticket: LogIndex,
        taken: UInt64,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        respond(.noted, context, into: &effects)
        guard transfers[lane] == ticket, let queue = queueIndex[lane], let open = closeTransfer(of: queue) else {
            return
        }
        var moved = UInt64(open.letters.count)
        if !isPlanted("refusedLettersRemoved") { moved = min(moved, taken) }
        for letter in open.letters.prefix(Int(moved)) { remove(letter.id, into: &effects) }
        queues[queue].totals.movedOut += moved
        totals.movedOut += moved
        mark(queue)
        let refused = open.letters.dropFirst(Int(moved))
        if open.purpose == .deadLetters {
            queues[queue].nextTransfer = refused.isEmpty ? 0 : context.stamp + QueueLimits.transferPauseMilliseconds
        } else {
            queues[queue].totals.redriven += moved
            totals.redriven += moved
            countInTask(moved, of: queue, isCancelled: open.purpose == .cancelledRedrive)
            for letter in refused.reversed() where letter.wasReady { revive(letter.id) }
            for dead in refused.map({ store.extras[record($0.id).extra].dead }) where dead != noSlot {
                passOver(dead, in: queue)
            }
        }
        guard var job = queues[queue].redrive else { return }
        if open.purpose == .redrive {
            (job.moved, job.left) = (job.moved + moved, job.left - min(job.left, moved))
            if !refused.isEmpty { job.refusedBy.append(open.target) }
            if job.refusedBy.count > RedriveJob.maxRefusals { job.examine = 0 }
        }
        queues[queue].redrive = job
        // The redrive goes first, or a stream of deaths would keep it waiting for ever.
        _ = stepRedrive(queue, limits.workPerQueue, &job, context, into: &effects)
    }

    @discardableResult
    mutating func closeTransfer(of queue: Slot) -> OutgoingTransfer? {
        guard let open = queues[queue].transfer.take() else { return nil }
        transfers[queues[queue].name] = nil
        for letter in open.letters { deads[store.extras[record(letter.id).extra].dead].isLeaving = false }
        return open
    }

}
