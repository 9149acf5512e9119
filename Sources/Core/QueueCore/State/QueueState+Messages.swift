// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

// How a message passes from one state to another. `leave…` takes it out of all that its state put it in, `enter…`
// puts it into the next; between the two it is in no list.

extension QueueState {
    func position(_ id: UInt64) -> MessageTable.Position {
        guard let position = store.table.find(id) else {
            invariantFailure("message \(MessageID(rawValue: id)) is referred to and not there")
        }
        return position
    }

    func record(_ id: UInt64) -> MessageRecord { store.table[position(id)] }

    func find(_ id: MessageID, in queue: Slot) -> MessageRecord? {
        store.table.find(id.rawValue).map { store.table[$0] }.flatMap { Slot($0.queue) == queue ? $0 : nil }
    }

    /// The extra record of a message, made when it has none. It holds the lifetime from now on.
    mutating func makeExtra(_ id: UInt64) -> Slot {
        let position = position(id)
        let record = store.table[position]
        if record.extra != noSlot {
            guard store.isRetained(record) else { return record.extra }
            store.extras[record.extra].expires = expiry(of: record)
            store.extras[record.extra].lifetime = .queue
            leaveRetention(record)
            return record.extra
        }
        let extra = store.extras.insert(ExtraRecord(id: id, expires: expiry(of: record), bytes: record.plainBytes))
        leaveRetention(record)
        store.table[position].extra = extra
        return extra
    }

    // MARK: Ready

    mutating func enterReady(_ id: UInt64, atFront: Bool, behind: Precedence = .none) {
        let position = position(id)
        store.table[position].state = .ready
        let record = store.table[position]
        let queue = Slot(record.queue)
        let bytes = store.bytes(record)
        queues[queue].depth.ready += 1
        queues[queue].readyBytes += bytes
        mark(queue)
        guard record.extra != noSlot else { return offer(record) }
        let extra = record.extra
        if store.extras[extra].isRequeued {
            // One that the next receive makes a dead letter holds nobody up, and need not wait for a backlog.
            store.extras[extra].due = isSpent(record, at: nil) ? id : MessageID(entry: entry, ordinal: 0).rawValue
        }
        let expires = store.extras[extra].expires
        if expires > 0 { queues[queue].expiries.insert(extra, due: expires, order: id, &store.extras) }
        if store.extras[extra].dead != noSlot { list(store.extras[extra].dead, in: queue) }
        let group = store.extras[extra].group
        guard group != noSlot else { return offer(record) }
        let early = store.earlyHead(of: group)
        linkMember(extra, bytes, group, before: atFront ? front(of: group, for: id, behind: behind) : noSlot)
        reviewEarlyHead(of: group, before: early)
        if store.groups[group].blocker != noSlot {
            queues[queue].held += 1
            queues[queue].heldBytes += bytes
        } else if store.groups[group].first == extra {
            offer(record)
        }
    }

    /// `blocks`: nothing else of its key may be delivered until `unblock`.
    mutating func leaveReady(_ id: UInt64, blocks: Bool = false) {
        let position = position(id)
        let record = store.table[position]
        let queue = Slot(record.queue)
        let bytes = store.bytes(record)
        // Not ready from here on, whatever it becomes: the ready list asks.
        store.table[position].state = .delayed
        queues[queue].depth.ready -= 1
        queues[queue].readyBytes -= bytes
        mark(queue)
        let extra = record.extra
        guard extra != noSlot else { return withdraw(record) }
        queues[queue].expiries.remove(at: store.extras[extra].heapPlace, &store.extras)
        if store.extras[extra].dead != noSlot { unlist(store.extras[extra].dead, in: queue) }
        let group = store.extras[extra].group
        guard group != noSlot else { return withdraw(record) }
        let isBlocked = store.groups[group].blocker != noSlot
        let wasOffered = !isBlocked && store.groups[group].first == extra
        let early = store.earlyHead(of: group)
        unlinkMember(extra, bytes, group)
        if isBlocked {
            queues[queue].held -= 1
            queues[queue].heldBytes -= bytes
            if blocks { joinBatch(extra, of: group) }
            reviewEarlyHead(of: group, before: early)
        } else if blocks {
            store.groups[group].blocker = extra
            queues[queue].held += UInt64(store.groups[group].ready)
            queues[queue].heldBytes += store.groups[group].readyBytes
        }
        if wasOffered {
            withdraw(record)
            if !blocks { offerHead(of: group) }
        }
    }

    mutating func offer(_ record: MessageRecord) {
        let list = ReadyList.Key(queue: Slot(record.queue), tenant: Int(record.tenant), priority: record.priority)
        offer(CollectionOfOne(store.entry(of: record)), to: list)
    }

    mutating func offer(_ entries: some Sequence<ReadyList.Entry>, to list: ReadyList.Key) {
        let (queue, tenant, priority) = (list.queue, list.tenant, list.priority)
        while queues[queue].tenants[tenant].lists.count <= priority {
            queues[queue].tenants[tenant].lists.append(ReadyList())
        }
        if queues[queue].tenants[tenant].mask == 0 { queues[queue].active.append(tenant) }
        queues[queue].tenants[tenant].mask |= 1 << UInt16(priority)
        queues[queue].tenants[tenant].lists[priority].insert(contentsOf: entries, store)
    }

    mutating func withdraw(_ record: MessageRecord) {
        let list = ReadyList.Key(queue: Slot(record.queue), tenant: Int(record.tenant), priority: record.priority)
        queues[list.queue].tenants[list.tenant].lists[list.priority].leave(store, list)
        guard queues[list.queue].tenants[list.tenant].lists[list.priority].live == 0 else { return }
        queues[list.queue].tenants[list.tenant].mask &= ~(1 << UInt16(list.priority))
        guard queues[list.queue].tenants[list.tenant].mask == 0 else { return }
        queues[list.queue].tenants[list.tenant].deficit = 0
        if let turn = queues[list.queue].active.firstIndex(of: list.tenant) {
            queues[list.queue].active.remove(at: turn)
        }
    }

    // MARK: In flight

    mutating func enterInFlight(_ id: UInt64, consumer: Slot, due: UInt64, _ context: ApplyContext) {
        let position = position(id)
        store.table[position].state = .inFlight
        let queue = Slot(store.table[position].queue)
        let extra = store.table[position].extra
        store.extras[extra].deliveries &+= 1
        store.extras[extra].delivered = context.stamp
        if store.extras[extra].firstDelivered == 0, rules.notesFirstDelivery {
            store.extras[extra].firstDelivered = context.stamp
        }
        store.extras[extra].due = due
        queues[queue].leases.insert(extra, due: due, order: id, &store.extras)
        queues[queue].depth.inFlight += 1
        let last = queues[queue].lastInFlight
        store.extras[extra].previousInFlight = last
        if last == noSlot { queues[queue].firstInFlight = extra } else { store.extras[last].nextInFlight = extra }
        queues[queue].lastInFlight = extra
        mark(queue)
        guard consumer != noSlot else { return }
        let tail = consumers[consumer].lastInFlight
        store.extras[extra].consumer = consumer
        store.extras[extra].previousOfConsumer = tail
        if tail == noSlot {
            consumers[consumer].firstInFlight = extra
        } else {
            store.extras[tail].nextOfConsumer = extra
        }
        consumers[consumer].lastInFlight = extra
        consumers[consumer].inFlight += 1
    }

    mutating func leaveInFlight(_ id: UInt64) {
        let record = record(id)
        let queue = Slot(record.queue)
        let extra = record.extra
        queues[queue].leases.remove(at: store.extras[extra].heapPlace, &store.extras)
        queues[queue].depth.inFlight -= 1
        let next = store.extras[extra].nextInFlight
        let previous = store.extras[extra].previousInFlight
        if next == noSlot {
            queues[queue].lastInFlight = previous
        } else {
            store.extras[next].previousInFlight = previous
        }
        if previous == noSlot {
            queues[queue].firstInFlight = next
        } else {
            store.extras[previous].nextInFlight = next
        }
        store.extras[extra].nextInFlight = noSlot
        store.extras[extra].previousInFlight = noSlot
        mark(queue)
        leaveConsumer(extra)
        attempts.forget(message: id)
    }

    mutating func leaveConsumer(_ extra: Slot) {
        let consumer = store.extras[extra].consumer
        guard consumer != noSlot else { return }
        let next = store.extras[extra].nextOfConsumer
        let previous = store.extras[extra].previousOfConsumer
        if next == noSlot {
            consumers[consumer].lastInFlight = previous
        } else {
            store.extras[next].previousOfConsumer = previous
        }
        if previous == noSlot {
            consumers[consumer].firstInFlight = next
        } else {
            store.extras[previous].nextOfConsumer = next
        }
        consumers[consumer].inFlight -= 1
        store.extras[extra].consumer = noSlot
        store.extras[extra].nextOfConsumer = noSlot
        store.extras[extra].previousOfConsumer = noSlot
        if consumers[consumer].inFlight == 0 || isSuspect(extra) { reviewWaits(of: consumer) }
    }

    // MARK: Delayed and dead

    mutating func enterDelayed(_ id: UInt64, due: UInt64) {
        let position = position(id)
        store.table[position].state = .delayed
        let queue = Slot(store.table[position].queue)
        let extra = store.table[position].extra
        store.extras[extra].due = due
        let expires = store.extras[extra].expires
        let wake = expires > 0 ? min(due, expires) : due
        queues[queue].delays.insert(extra, due: wake, order: id, &store.extras)
        queues[queue].depth.delayed += 1
        mark(queue)
    }

    mutating func leaveDelayed(_ id: UInt64) {
        let record = record(id)
        let queue = Slot(record.queue)
        queues[queue].delays.remove(at: store.extras[record.extra].heapPlace, &store.extras)
        queues[queue].depth.delayed -= 1
        mark(queue)
    }

    /// Takes the message out of whatever state it is in.
    mutating func leaveState(_ id: UInt64) {
        let record = record(id)
        switch record.state {
        case .ready: leaveReady(id)
        case .inFlight: leaveInFlight(id)
        case .delayed: leaveDelayed(id)
        case .dead: leaveDead(id)
        case nil: invariantFailure("a message without a state")
        }
    }

    // MARK: End

    /// The message is no more, in whatever state it was. The caller counts why.
    mutating func remove(_ id: UInt64, into effects: inout QueueEffects) {
        let wasDead = record(id).state == .dead
        leaveState(id)
        discard(id, countsBytes: !wasDead, into: &effects)
    }

    /// The same for a message that has left its state. Dead ones are not counted in the bytes of their queue.
    mutating func discard(_ id: UInt64, countsBytes: Bool = true, into effects: inout QueueEffects) {
        let record = record(id)
        let queue = Slot(record.queue)
        if countsBytes { queues[queue].bytes -= store.bytes(record) }
        if queues[queue].isDoomed, !isPlanted("purgeKeepsIds") { freeDedupID(of: record) }
        leaveQueue(record)
        if store.isRetained(record) { leaveRetention(record) }
        if record.extra != noSlot {
            if store.extras[record.extra].dead != noSlot { deads.remove(store.extras[record.extra].dead) }
            if store.extras[record.extra].hasOrigin { removeOrigin(of: record.extra) }
            store.extras.remove(record.extra)
        }
        store.table.remove(position(id))
        effects.deadBodies.add(MessageID(rawValue: id))
        mark(queue)
    }

    /// Ends what ties a message to its queue: its key and its tenant.
    mutating func leaveQueue(_ record: MessageRecord) {
        let queue = Slot(record.queue)
        if record.extra != noSlot, store.extras[record.extra].group != noSlot {
            let group = store.extras[record.extra].group
            if isBlocker(record.extra) {
                unblock(record.extra)
                offerHead(of: group)
            }
            store.extras[record.extra].group = noSlot
            store.groups[group].live -= 1
            if store.groups[group].live == 0 {
                groupIndex.remove(SlotIndex.hash(GroupKey(queue: queue, key: store.groups[group].key)), group)
                store.groups.remove(group)
                if groupDelays.count > 0 { groupDelays[group] = nil }
            }
        }
        let tenant = Int(record.tenant)
        queues[queue].tenants[tenant].live -= 1
        if tenant > 0, queues[queue].tenants[tenant].live == 0 {
            queues[queue].tenantIndex.removeValue(forKey: queues[queue].tenants[tenant].name)
            queues[queue].tenants[tenant] = TenantRecord(name: "")
        }
    }

    /// The place of a tenant in the queue; nil when there are too many.
    mutating func makeTenant(_ name: Name, in queue: Slot) -> Int? {
        if name.byteCount == 0 { return 0 }
        if let tenant = queues[queue].tenantIndex[name] { return tenant }
        var tenant = 1
        while tenant < queues[queue].tenants.count, queues[queue].tenants[tenant].name.byteCount > 0 { tenant += 1 }
        guard tenant <= limits.tenantsPerQueue else { return nil }
        if tenant == queues[queue].tenants.count {
            queues[queue].tenants.append(TenantRecord(name: name))
        } else {
            queues[queue].tenants[tenant] = TenantRecord(name: name)
        }
        queues[queue].tenantIndex[name] = tenant
        return tenant
    }

    // MARK: Bodies

    /// The ids of all messages whose bodies are still needed, in rising order from `id` on, in ranges within one entry.
    /// `body` says whether to go on.
    package func forEachLiveBody(from id: MessageID = .zero, _ body: (BodyRange) -> Bool) {
        var open: BodyRange?
        var goesOn = true
        store.table.forEach(from: id.rawValue) { record in
            #if PLANTED_BUGS
                if limits.plantedBug == .bodiesOfDelayedDropped, record.state == .delayed { return true }
            #endif
            let id = MessageID(rawValue: record.id)
            if let range = open, range.isFollowed(by: id) {
                open?.count += 1
                return true
            }
            if let range = open { goesOn = body(range) }
            open = BodyRange(first: id, count: 1)
            return goesOn
        }
        if goesOn, let open { _ = body(open) }
    }

    /// Returns the ordinals of an entry's messages whose bodies are still needed, in rising order.
    package func liveOrdinals(of entry: LogIndex) -> [Int] {
        let first = MessageID(entry: entry, ordinal: 0).rawValue
        var ordinals: [Int] = []
        store.table.forEach(from: first, through: first + UInt64(MessageID.perEntry - 1)) { record in
            ordinals.append(Int(record.id - first))
            return true
        }
        return ordinals
    }

    package func isLive(_ id: MessageID) -> Bool { store.table.find(id.rawValue) != nil }

    /// The lowest id whose body is needed: the log below its entry holds nothing live.
    package var oldestLive: MessageID? {
        var oldest: MessageID?
        store.table.forEach { record in
            oldest = MessageID(rawValue: record.id)
            return false
        }
        return oldest
    }

    /// Bytes reserved for records and ready lists: what a plain queued message costs. Time proportional to the chunks.
    package var indexBytes: Int {
        var bytes = store.table.reservedBytes
        for queue in 0..<queues.end where queues.contains(queue) {
            for list in queues[queue].tenants.flatMap(\.lists) { bytes += list.reservedBytes }
        }
        return bytes
    }
}
