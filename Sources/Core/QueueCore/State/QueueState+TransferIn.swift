// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The target's part in a `Transfer`.
extension QueueState {
    mutating func accept(_ transfer: Transfer, _ context: ApplyContext, into effects: inout QueueEffects) {
        if let last = transferResults[transfer.sender], last.ticket >= transfer.ticket, !isPlanted("transferRepeated") {
            dropBodies(transfer.publish, context, into: &effects)
            return respond(.transferred(last.ticket == transfer.ticket ? last.taken : 0), context, into: &effects)
        }
        var target = queueIndex[transfer.publish.queue]
        // Only a queue's first lane says which others there are, so one that is made here must stand alone.
        let makesAnyLane = !rules.aimsTransfers || isPlanted("unknownLaneMade")
        if target == nil, transfer.publish.declares, makesAnyLane || LaneMap.parse(transfer.publish.queue)?.lane == 0 {
            target = makeUndeclaredQueue(
                transfer.publish.queue,
                lanes: makesAnyLane ? transfer.publish.lanes : 1,
                context,
                into: &effects
            )
        }
        var taken: UInt64 = 0
        for (ordinal, message) in transfer.publish.messages.enumerated() {
            let id = MessageID(entry: context.index, ordinal: ordinal)
            guard let target, taken == ordinal, store.table.count < limits.messages,
                makeRoom(target, messages: 1, bytes: UInt64(message.storedBytes), into: &effects)
            else {
                effects.deadBodies.add(id)
                continue
            }
            insert(message, transfer.items[ordinal], id, target, context)
            taken += 1
        }
        // A refusal is remembered too: the source will keep those letters, so a late copy must not bring them.
        transferResults[transfer.sender] = TransferResult(
            sender: transfer.sender,
            ticket: transfer.ticket,
            taken: taken
        )
        respond(.transferred(taken), context, into: &effects)
    }

    private mutating func insert(
        _ message: PublishMessage,
        _ item: Transfer.Item,
        _ id: MessageID,
        _ queue: Slot,
        _ context: ApplyContext
    ) {
        // A tenant too many shares the common turn.
        append(message, id, queue, tenant: makeTenant(message.tenant, in: queue) ?? 0, context)
        queues[queue].totals.movedIn += 1
        totals.movedIn += 1
        let (extra, ttl) = (makeExtra(id.rawValue), queues[queue].settings.ttlMilliseconds)
        store.extras[extra].expires = ttl > 0 ? context.stamp + ttl : 0
        store.extras[extra].deliveries = item.deliveries
        store.extras[extra].returns = item.returns
        store.extras[extra].cause = item.cause
        if var letter = item.letter {
            letter.died = context.stamp
            store.extras[extra].dead = deads.insert(DeadRecord(extra: extra, letter: letter))
        }
        setOrigin(item.origin, of: extra)
        if message.key.byteCount > 0 { joinGroup(extra, message.key, in: queue) }
        arrive(id.rawValue, in: queue, due: 0)
    }

    func check(_ transfer: Transfer) -> QueueError? {
        guard transfer.items.count == transfer.publish.messages.count,
            (1...UInt64(QueueLimits.lanes)).contains(transfer.publish.lanes)
        else { return .invalid("a transfer must describe each of its messages and the lanes of its source") }
        return validate(.publish(transfer.publish), by: .newest)
    }

    // MARK: Origins

    func origin(of extra: Slot) -> MessageOrigin? { store.extras[extra].hasOrigin ? messageOrigins[extra] : nil }

    mutating func setOrigin(_ origin: MessageOrigin, of extra: Slot) {
        store.extras[extra].hasOrigin = true
        messageOrigins[extra] = origin
        // A message may come back to this shard before its old record has been removed.
        originIndex[origin.uuid] = max(originIndex[origin.uuid] ?? 0, store.extras[extra].id)
    }

    mutating func removeOrigin(of extra: Slot) {
        guard let uuid = messageOrigins.removeValue(forKey: extra)?.uuid else { return }
        if originIndex[uuid] == store.extras[extra].id { originIndex[uuid] = nil }
    }

    /// Returns the id that a message has in this shard, or zero if it cannot be here.
    func id(of uuid: MessageUUID) -> MessageID {
        originIndex[uuid].map(MessageID.init(rawValue:)) ?? (uuid.shard == shard ? uuid.id : .zero)
    }
}
