// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension QueueState {
    mutating func publish(_ publish: Publish, _ context: ApplyContext, into effects: inout QueueEffects) {
        if let refusal = store(publish, context, into: &effects) {
            dropBodies(publish, context, into: &effects)
            respond(.refused(refusal), context, into: &effects)
        }
    }

    /// The bodies of a publish that was not stored are of no use from the start.
    func dropBodies(_ publish: Publish, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard !publish.messages.isEmpty else { return }
        effects.deadBodies.append(
            BodyRange(
                first: MessageID(entry: context.index, ordinal: 0),
                count: min(publish.messages.count, MessageID.perEntry)
            )
        )
    }

    func checkLanes(_ lanes: UInt64, of queue: Slot) -> QueueError? {
        let real = queues[queue].settings.lanes
        return lanes == 0 || lanes == real ? nil : .lanes(real)
    }

    /// Nil when it was answered.
    private mutating func store(
        _ publish: Publish,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> QueueError? {
        if publish.guardedBy?.isStale ?? false { return .fenced }
        for message in publish.messages.detailed {
            if case .at(let due) = message.schedule, due > context.stamp + QueueLimits.delayMilliseconds {
                return .invalid("a schedule is at most \(QueueLimits.delayMilliseconds) milliseconds ahead")
            }
        }
        if queueIndex[publish.queue] == nil {
            guard publish.declares else { return .noQueue(publish.queue) }
            guard makeUndeclaredQueue(publish.queue, context, into: &effects) != nil else {
                return .limit("queues of this shard: \(limits.queues)")
            }
        }
        guard let queue = queueIndex[publish.queue] else { return .noQueue(publish.queue) }
        if let refusal = checkLanes(publish.lanes, of: queue) { return refusal }
        if let key = publish.producer {
            switch queues[queue].producers.find(key) {
            case .known(let result):
                queues[queue].totals.duplicates += UInt64(publish.messages.count)
                totals.duplicates += UInt64(publish.messages.count)
                dropBodies(publish, context, into: &effects)
                respond(.published(result.published(marksRepetitions: rules.marksRepetitions)), context, into: &effects)
                return nil
            case .stale: return .staleSequence
            case .unknown: break
            }
        }
        if queues[queue].isPublishPaused { return .paused(.publish) }
        return admit(publish, queue, context, into: &effects)
    }

    private mutating func admit(
        _ publish: Publish,
        _ queue: Slot,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> QueueError? {
        let ids = identify(publish, queue, context)
        var fresh = UInt64(ids.count)
        var bytes = UInt64(publish.messages.storedBytes)
        var remembered = 0
        for (message, published) in zip(publish.messages.detailed, ids) {
            if published.isDuplicate {
                fresh -= 1
                bytes -= UInt64(message.storedBytes)
            } else if message.dedup.byteCount > 0 {
                remembered += 1
            }
        }
        guard store.table.count + Int(fresh) <= limits.messages else {
            return .limit("messages of this shard: \(limits.messages)")
        }
        if queues[queue].settings.dedupMilliseconds > 0, remembered > 0 {
            queues[queue].dedup.prune(at: servedTime(context), limit: max(64, 2 * remembered))
            guard queues[queue].dedup.count + remembered <= limits.dedupPerQueue else {
                return .limit("application ids remembered by a queue: \(limits.dedupPerQueue)")
            }
        }
        if let refusal = admitNames(publish, queue, context) { return refusal }
        guard fresh == 0 || makeRoom(queue, messages: fresh, bytes: bytes, into: &effects) else {
            queues[queue].totals.rejected += fresh
            totals.rejected += fresh
            return .full(publish.queue)
        }
        if publish.messages.isPlain, mayRetain(in: queue) {
            insert(plain: publish.messages, bytes: bytes, queue, context)
        } else {
            for (ordinal, message) in publish.messages.enumerated() {
                if ids[ordinal].isDuplicate {
                    effects.deadBodies.add(MessageID(entry: context.index, ordinal: ordinal))
                } else {
                    insert(message, ids[ordinal].id, queue, context)
                }
            }
        }
        let duplicates = UInt64(publish.messages.count) - fresh
        queues[queue].totals.duplicates += duplicates
        totals.duplicates += duplicates
        if let key = publish.producer {
            let result = ProducerTable.Result(
                sequence: key.sequence,
                first: MessageID(entry: context.index, ordinal: 0),
                count: publish.messages.count,
                ids: duplicates == 0 ? [] : ids.map(\.id)
            )
            queues[queue].producers.remember(result, of: key.producer, at: servedTime(context))
        }
        mark(queue)
        respond(.published(ids), context, into: &effects)
        return nil
    }

    /// Producers and tenants are bounded too.
    private mutating func admitNames(_ publish: Publish, _ queue: Slot, _ context: ApplyContext) -> QueueError? {
        var strangers: [Name] = []
        for message in publish.messages.detailed where message.tenant.byteCount > 0 {
            guard queues[queue].tenantIndex[message.tenant] == nil, !strangers.contains(message.tenant) else {
                continue
            }
            strangers.append(message.tenant)
            guard strangers.count <= limits.tenantsPerQueue else { break }
        }
        if !strangers.isEmpty {
            let known = queues[queue].tenants.dropFirst().reduce(0) { $0 + ($1.name.byteCount > 0 ? 1 : 0) }
            guard known + strangers.count <= limits.tenantsPerQueue else {
                return .limit("tenants of a queue: \(limits.tenantsPerQueue)")
            }
        }
        guard let key = publish.producer else { return nil }
        let window = queues[queue].settings.dedupMilliseconds
        let hasRoom = queues[queue].producers.makeRoom(
            for: key.producer,
            at: servedTime(context),
            window: window,
            limit: limits.producersPerQueue
        )
        return hasRoom ? nil : .limit("producers remembered by a queue: \(limits.producersPerQueue)")
    }

    /// The id of each message: its own, or that of the earlier one with the same application id.
    private func identify(_ publish: Publish, _ queue: Slot, _ context: ApplyContext) -> [Published] {
        var ids = (0..<publish.messages.count).map { Published(id: MessageID(entry: context.index, ordinal: $0)) }
        guard !publish.messages.isPlain, queues[queue].settings.dedupMilliseconds > 0 else { return ids }
        var own = LookupTable<Name, MessageID>()
        func original(of id: Name) -> MessageID? { own[id] ?? owner(ofDedupID: id, in: queue, context) }
        for (ordinal, message) in publish.messages.detailed.enumerated() where message.dedup.byteCount > 0 {
            if let earlier = original(of: message.dedup) ?? alias(of: message, in: queue).flatMap(original) {
                ids[ordinal] = Published(id: earlier, status: .duplicate)
            } else {
                own[rememberedID(of: message, in: queue)] = ids[ordinal].id
            }
        }
        return ids
    }

    /// A FIFO queue that deduplicates by group has the key in front of each id. Both forms are looked up, because a
    /// send may be repeated after that setting has changed.
    private func alias(of message: PublishMessage, in queue: Slot) -> Name? {
        guard keepsOrder(queue), !isPlanted("scopeForgetsIds") else { return nil }
        let prefix = message.key.text + " "
        let id = message.dedup.text
        let other =
            id.utf8.starts(with: prefix.utf8)
            ? String(decoding: id.utf8.dropFirst(prefix.utf8.count), as: UTF8.self) : prefix + id
        return Name(other)
    }

    /// A FIFO queue of several lanes deduplicates by group, since no lane knows the ids of another.
    private func rememberedID(of message: PublishMessage, in queue: Slot) -> Name {
        guard queues[queue].settings.lanes > 1, let other = alias(of: message, in: queue),
            other.byteCount > message.dedup.byteCount
        else { return message.dedup }
        return other
    }

    /// Does at once what `insert` would do for each. They all go to the end of one ready list, without extra records.
    private mutating func insert(plain messages: MessageList, bytes: UInt64, _ queue: Slot, _ context: ApplyContext) {
        let (first, count) = (MessageID(entry: context.index, ordinal: 0).rawValue, UInt64(messages.count))
        for (ordinal, body) in messages.bodies.enumerated() {
            store.table.append(
                MessageRecord(
                    id: first + UInt64(ordinal),
                    published: min(context.stamp, QueueLimits.stamp),
                    priority: 0,
                    bytes: UInt32(clamping: body.count),
                    queue: UInt16(truncatingIfNeeded: queue),
                    tenant: 0
                )
            )
        }
        queues[queue].tenants[0].live += count
        queues[queue].bytes += bytes
        queues[queue].totals.published += count
        totals.published += count
        queues[queue].depth.ready += count
        queues[queue].readyBytes += bytes
        retain(first..<first + count, in: queue)
        let entries = (first..<first + count).lazy.map { ReadyList.Entry($0) }
        offer(entries, to: ReadyList.Key(queue: queue, tenant: 0, priority: 0))
    }

    private mutating func insert(
        _ message: PublishMessage,
        _ id: MessageID,
        _ queue: Slot,
        _ context: ApplyContext
    ) {
        guard let tenant = makeTenant(message.tenant, in: queue) else {
            invariantFailure("a tenant that was admitted has no place")
        }
        append(message, id, queue, tenant: tenant, context)
        queues[queue].totals.published += 1
        totals.published += 1
        let settings = queues[queue].settings
        if message.dedup.byteCount > 0, settings.dedupMilliseconds > 0 {
            let expires = servedTime(context) + settings.dedupMilliseconds
            queues[queue].dedup.insert(.init(name: rememberedID(of: message, in: queue), message: id, expires: expires))
        }
        let ttl = message.ttlMilliseconds > 0 ? message.ttlMilliseconds : settings.ttlMilliseconds
        let due: UInt64
        switch message.schedule {
        case .immediately: due = 0
        case .after(let milliseconds): due = context.stamp + UInt64(clamping: milliseconds)
        case .at(let stamp): due = stamp
        }
        let isOwn = rules.amendsRetention ? message.ttlMilliseconds > 0 : ttl != settings.ttlMilliseconds
        let hasKey = message.key.byteCount > 0
        let mayWait = due > context.stamp || hasKey && keepsOrder(queue) && queues[queue].delays.count > 0
        let isRetained = !isOwn && !mayWait && mayRetain(in: queue) && (!hasKey || rules.amendsRetention)
        if hasKey || !isRetained {
            let extra = makeExtra(id.rawValue)
            if ttl > 0, !isRetained { store.extras[extra].expires = context.stamp + ttl }
            if rules.amendsRetention { store.extras[extra].lifetime = isRetained ? .retained : isOwn ? .own : .queue }
            if hasKey { joinGroup(extra, message.key, in: queue) }
        }
        if isRetained { retain(id.rawValue..<id.rawValue + 1, in: queue) }
        arrive(id.rawValue, in: queue, due: due)
    }

    /// Adds a message that is in no state yet.
    mutating func append(
        _ message: PublishMessage,
        _ id: MessageID,
        _ queue: Slot,
        tenant: Int,
        _ context: ApplyContext
    ) {
        let bytes = UInt32(clamping: message.storedBytes)
        store.table.append(
            MessageRecord(
                id: id.rawValue,
                published: min(context.stamp, QueueLimits.stamp),
                priority: message.priority,
                bytes: bytes,
                queue: UInt16(truncatingIfNeeded: queue),
                tenant: UInt16(truncatingIfNeeded: tenant)
            )
        )
        queues[queue].tenants[tenant].live += 1
        queues[queue].bytes += UInt64(bytes)
    }

    /// Whether so much fits, after dropping the oldest messages where the queue allows that. Drops none when it would
    /// not help.
    mutating func makeRoom(_ queue: Slot, messages: UInt64, bytes: UInt64, into effects: inout QueueEffects) -> Bool {
        if queues[queue].hasRoom(messages: messages, bytes: bytes) { return true }
        guard queues[queue].settings.overflow == .dropOldest,
            queues[queue].couldMakeRoom(messages: messages, bytes: bytes)
        else { return false }
        while !queues[queue].hasRoom(messages: messages, bytes: bytes), let id = oldestOffered(queue) {
            remove(id, into: &effects)
            queues[queue].totals.dropped += 1
            totals.dropped += 1
        }
        return true
    }

    /// The deliverable message that was published first.
    private mutating func oldestOffered(_ queue: Slot) -> UInt64? {
        var oldest: UInt64?
        for tenant in queues[queue].active {
            var mask = queues[queue].tenants[tenant].mask
            while mask != 0 {
                let priority = mask.trailingZeroBitCount
                mask &= mask - 1
                let id = firstOffered(ReadyList.Key(queue: queue, tenant: tenant, priority: priority))
                oldest = min(oldest ?? id, id)
            }
        }
        return oldest
    }
}
