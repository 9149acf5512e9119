// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

// The snapshot of the queue state. Slots and their free lists are part of it, and so is every order that commands made;
// ready lists, heaps and indexes follow from the records and are built anew. Bodies are not in it: `forEachLiveBody`
// names those that a snapshot needs beside it.

extension QueueState {
    /// Version 1 lacks the additions, version 2 the retentions and what SQS needs, version 4 the marks of requeued
    /// messages, and version 5 their turns. Only the last two are written, since 0.14.0 cannot read the newest.
    private static var formatVersion: UInt8 { 6 }

    package func encode(into writer: inout ByteWriter) {
        writer.put(Byte(rules.alternatesRetries ? Self.formatVersion : Self.formatVersion - 1), shard, Fixed(digest))
        writer.put(stamp, term, leaseFloor, turn, totals)
        writer.table(consumers)
        #if PLANTED_BUGS
            var queues = queues
            for slot in 0..<queues.end where limits.plantedBug == .dedupNotInSnapshot {
                queues[slot].dedup = DedupWindow()
            }
        #endif
        writer.table(queues)
        writer.table(store.groups)
        writer.table(store.extras)
        writer.table(deads)
        writer.table(waits)
        store.table.encode(into: &writer)
        encodeAdditions(into: &writer)
        for slot in 0..<queues.end where queues.contains(slot) {
            writer.put(isPlanted("retentionNotInSnapshot") ? [] : queues[slot].retentions)
        }
        encodeSQSAdditions(into: &writer)
        for slot in 0..<store.extras.end where store.extras.contains(slot) {
            writer.put(store.extras[slot].isRequeued)
            writer.spill()
        }
        for slot in 0..<queues.end where rules.alternatesRetries && queues.contains(slot) {
            for tenant in queues[slot].tenants { writer.varint(UInt64(tenant.backlogTurns)) }
            writer.spill()
        }
    }

    /// A copy for nothing but `encode`, while this state goes on. It lacks the indexes: they are not in a snapshot, and
    /// sharing them would have the next commands copy them.
    package var encodable: QueueState {
        var copy = self
        copy.queueIndex = LookupTable()
        copy.queueNames = OrderedMap()
        copy.groupIndex = SlotIndex()
        copy.consumerIndex = LookupTable()
        copy.waitIndex = LookupTable()
        copy.attempts = AttemptTable()
        copy.attempts.records = attempts.records
        copy.originIndex = LookupTable()
        copy.waitTimers = DeadlineHeap()
        copy.dueQueues = DeadlineHeap()
        return copy
    }

    /// Reads a snapshot and checks that it is a state that commands up to `applied` could have led to; damage throws
    /// and never traps.
    package init(
        decoding reader: inout ByteReader,
        limits: QueueLimits = QueueLimits(),
        index: IndexLayout = IndexLayout(),
        applied: LogIndex = LogIndex(.max)
    ) throws(DecodingError) {
        let version = try reader.u8()
        guard let writtenUnder = Self.rules(ofSnapshotVersion: version) else {
            throw .otherVersion(what: "queue snapshot", found: version, known: Self.formatVersion)
        }
        self.init(shard: ShardID(try reader.u16()), limits: limits, index: index)
        digest = try reader.u64()
        stamp = try reader.varint()
        term = Term(try reader.varint())
        leaseFloor = try reader.varint()
        turn = try reader.varint()
        totals = try reader.read()
        consumers = try reader.table("consumers")
        queues = try reader.table("queues")
        store.groups = try reader.table("groups")
        store.extras = try reader.table("extras")
        deads = try reader.table("deads")
        waits = try reader.table("waits")
        guard queues.end <= Slot(UInt16.max), turn < UInt64.max / 2, leaseFloor <= UInt64.max / 2,
            stamp <= QueueLimits.stamp
        else {
            throw .limitExceeded(what: "queues")
        }
        for slot in 0..<queues.end where queues.contains(slot) {
            let redrive = queues[slot].redrive.flatMap { validate(.redrive($0.redrive)) }
            guard validate(.declare(queues[slot].name, queues[slot].settings)) == nil, redrive == nil else {
                throw .invalidValue(what: "queue snapshot: settings")
            }
        }
        store.table = try MessageTable(decoding: &reader, layout: index, stamp: stamp)
        guard store.table.lastID >> 12 <= applied.rawValue else {
            throw .invalidValue(what: "queue snapshot: a message of a later entry")
        }
        if let fault = faultyReference() { throw .invalidValue(what: "queue snapshot: \(fault)") }
        if version > 1 { try decodeAdditions(&reader) }
        for slot in 0..<queues.end where version > 2 && queues.contains(slot) {
            queues[slot].retentions = try reader.list(limit: Retention.limit, "retentions")
            try reader.require(queues[slot].retentions.allSatisfy { $0.last >> 12 <= applied.rawValue }, "retentions")
        }
        if version > 3 { try decodeSQSAdditions(&reader) }
        for slot in 0..<store.extras.end where version > 4 && store.extras.contains(slot) {
            try reader.field(&store.extras[slot].isRequeued)
        }
        if version > 5 { try decodeTurns(&reader) }
        guard rebuild() else { throw .invalidValue(what: "queue snapshot: a name stands twice") }
        if let fault = inconsistency() { throw .invalidValue(what: "queue snapshot: \(fault)") }
        if version < Self.formatVersion { rules = writtenUnder }
    }

    private func encodeAdditions(into writer: inout ByteWriter) {
        for slot in 0..<queues.end where queues.contains(slot) {
            writer.put(queues[slot].labels, queues[slot].nextTransfer, queues[slot].transfer)
            if let job = queues[slot].redrive { writer.put(job.refusedBy) }
        }
        for slot in 0..<store.extras.end where store.extras.contains(slot) {
            writer.put(store.extras[slot].firstDelivered, origin(of: slot))
            writer.spill()
        }
        writer.put(transferResults.values)
    }

    private mutating func decodeAdditions(_ reader: inout ByteReader) throws(DecodingError) {
        for slot in 0..<queues.end where queues.contains(slot) {
            setLabels(try reader.read(), of: slot)
            try reader.amount(&queues[slot].nextTransfer)
            try reader.field(&queues[slot].transfer)
            if queues[slot].redrive != nil { queues[slot].redrive?.refusedBy = try reader.read() }
            guard let open = queues[slot].transfer else { continue }
            transfers[queues[slot].name] = open.ticket
            for letter in open.letters {
                guard let record = find(MessageID(rawValue: letter.id), in: slot), record.state == .dead,
                    store.extras[record.extra].dead != noSlot, !isLeaving(record.extra), !queues[slot].isDoomed
                else { throw .invalidValue(what: "queue snapshot: transfer") }
                deads[store.extras[record.extra].dead].isLeaving = true
            }
        }
        for slot in 0..<store.extras.end where store.extras.contains(slot) {
            try reader.amount(&store.extras[slot].firstDelivered)
            if let origin = try MessageOrigin?(decoding: &reader) { setOrigin(origin, of: slot) }
            reader.release()
        }
        for _ in 0..<(try reader.varint()) {
            let result: TransferResult = try reader.read()
            transferResults[result.sender] = result
        }
    }

    private mutating func decodeTurns(_ reader: inout ByteReader) throws(DecodingError) {
        for slot in 0..<queues.end where queues.contains(slot) {
            for tenant in queues[slot].tenants.indices { try reader.number(&queues[slot].tenants[tenant].backlogTurns) }
        }
    }

    /// Builds what follows from the records. False when a name or key stands twice.
    private mutating func rebuild() -> Bool {
        for slot in 0..<queues.end where queues.contains(slot) {
            for (place, tenant) in queues[slot].tenants.enumerated() where place > 0 && tenant.name.byteCount > 0 {
                guard queues[slot].tenantIndex[tenant.name] == nil else { return false }
                queues[slot].tenantIndex[tenant.name] = place
            }
            if queues[slot].heapPlace >= 0 {
                let (due, order) = (queues[slot].dueAt, queues[slot].dueTurn)
                dueQueues.insert(slot, due: due, order: order, &queues)
            }
            guard !queues[slot].isDoomed else { continue }
            guard queueIndex[queues[slot].name] == nil else { return false }
            queueIndex[queues[slot].name] = slot
            queueNames[queues[slot].name] = slot
        }
        for slot in 0..<consumers.end where consumers.contains(slot) {
            guard consumerIndex[consumers[slot].id] == nil else { return false }
            consumerIndex[consumers[slot].id] = slot
        }
        for slot in 0..<store.groups.end where store.groups.contains(slot) {
            let key = GroupKey(queue: store.groups[slot].queue, key: store.groups[slot].key)
            guard findGroup(key) == nil else { return false }
            groupIndex.insert(SlotIndex.hash(key), slot)
        }
        for slot in 0..<waits.end where waits.contains(slot) {
            guard waitIndex[waits[slot].request] == nil else { return false }
            waitIndex[waits[slot].request] = slot
            let (due, order) = (waits[slot].deadline, waits[slot].index)
            waitTimers.insert(slot, due: due, order: order, &waits)
        }
        let table = store.table
        table.forEach { record in
            stand(record)
            return true
        }
        return true
    }

    /// Puts a message into the ready list and heap that its state asks for.
    private mutating func stand(_ record: MessageRecord) {
        let list = ReadyList.Key(queue: Slot(record.queue), tenant: Int(record.tenant), priority: record.priority)
        if store.isOffered(record) {
            while queues[list.queue].tenants[list.tenant].lists.count <= list.priority {
                queues[list.queue].tenants[list.tenant].lists.append(ReadyList())
            }
            queues[list.queue].tenants[list.tenant].lists[list.priority].insert(store.entry(of: record), store)
            queues[list.queue].tenants[list.tenant].mask |= 1 << UInt16(list.priority)
        }
        guard record.extra != noSlot else { return }
        let extra = store.extras[record.extra]
        switch record.state {
        case .ready where extra.expires > 0:
            queues[list.queue].expiries.insert(record.extra, due: extra.expires, order: record.id, &store.extras)
        case .inFlight: queues[list.queue].leases.insert(record.extra, due: extra.due, order: record.id, &store.extras)
        case .delayed:
            let wake = extra.expires > 0 ? min(extra.due, extra.expires) : extra.due
            queues[list.queue].delays.insert(record.extra, due: wake, order: record.id, &store.extras)
        case .dead where extra.dead != noSlot:
            queues[list.queue].deaths.insert(
                record.extra,
                due: deads[extra.dead].letter.died,
                order: record.id,
                &store.extras
            )
        default: break
        }
    }
}

extension ConsumerRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&label)
        try coder.number(&ttlMilliseconds)
        try coder.number(&credit)
        try coder.field(&opened)
        try coder.amount(&since)
        try coder.link(&firstInFlight)
        try coder.link(&lastInFlight)
        try coder.link(&firstWait)
        try coder.number(&inFlight)
        try coder.number(&waits)
    }
}

extension GroupRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&key)
        try coder.link(&queue)
        try coder.link(&first)
        try coder.link(&last)
        try coder.link(&blocker)
        try coder.number(&ready)
        try coder.amount(&readyBytes)
        try coder.number(&live)
    }
}

extension ExtraRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.amount(&due)
        try coder.amount(&expires)
        try coder.amount(&delivered)
        try coder.number(&bytes)
        try coder.number(&deliveries)
        try coder.number(&failures)
        try coder.number(&returns)
        try coder.link(&consumer)
        try coder.link(&nextOfConsumer)
        try coder.link(&previousOfConsumer)
        try coder.link(&nextInFlight)
        try coder.link(&previousInFlight)
        try coder.link(&group)
        try coder.link(&nextInGroup)
        try coder.link(&previousInGroup)
        try coder.link(&dead)
        try coder.field(&cause)
    }
}

extension DeadRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.link(&extra)
        try coder.link(&next)
        try coder.link(&previous)
        try coder.field(&isListed)
        try coder.field(&letter)
    }
}

extension WaitRecord: FieldList {
    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&request)
        try coder.link(&queue)
        try coder.link(&consumer)
        try coder.link(&next)
        try coder.link(&previous)
        try coder.link(&nextOfConsumer)
        try coder.link(&previousOfConsumer)
        try coder.amount(&count)
        try coder.field(&maxBytes)
        try coder.amount(&leaseMilliseconds)
        try coder.amount(&deadline)
        try coder.field(&index)
    }
}
