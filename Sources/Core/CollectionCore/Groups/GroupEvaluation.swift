// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension Evaluation {
    mutating func answer(_ action: GroupAction, of name: [UInt8]) throws(CollectionRefusal) -> CollectionAnswer {
        let position: GroupPosition? = value.records.record(at: .groups[name])
        var group = GroupEvaluation(stream: value, name: name, position: position ?? .vacant, options: options)
        let answer: CollectionAnswer
        switch action {
        case .acknowledge where position == nil: return .count(0)
        case .create(let start, let makesStream):
            guard value.exists || makesStream else { throw .noKey }
            guard position == nil else { throw .groupExists }
            // The stream has to outlast its last group.
            edits.append(.record(RecordKey.counts.bytes, StreamProgress(of: value).counts.record))
            growth += name.count
            answer = group.move(to: possible(start))
        case _ where !value.exists: throw .noKey
        case .destroy where position == nil: return .count(0)
        case _ where position == nil: throw .noGroup
        case .pending(let filter): return .members(pending(in: name, filter))
        case .move(let target): answer = group.move(to: possible(target))
        case .destroy: answer = group.destroy()
        case .addConsumer(let consumer): answer = .count(group.add(consumer) ? 1 : 0)
        case .removeConsumer(let consumer): answer = group.remove(consumer: consumer)
        case .deliver(let consumer, let count, let awaitsAck):
            answer = group.deliver(max(1, count), to: consumer, awaitsAck: awaitsAck)
        case .redeliver(let consumer, let id, let count):
            answer = group.redeliver(max(1, count), to: consumer, after: id)
        case .acknowledge(let ids): answer = .count(ids.count { group.release($0) })
        case .claim(let ids, let claim): answer = group.claim(ids, claim)
        case .autoClaim(let id, _, let claim): answer = group.autoClaim(action.entryCount, from: id, claim)
        }
        // The answer to XAUTOCLAIM says where to go on, but any other would look complete.
        if group.isCutShort, options.contains(.current), case .members = answer { throw .writeTooLong }
        // Pending entries do not count as growth, so that workers can drain a stream that is at its limit.
        growth += group.addedBytes
        edits += group.edits
        return answer
    }

    /// A group cannot have read more entries than its stream has had.
    private func possible(_ named: GroupPosition) -> GroupPosition {
        guard options.contains(.current) else { return named }
        var position = named
        position.entriesRead = named.entriesRead.map { min($0, StreamProgress(of: value).added) }
        return position
    }
}

/// One operation's look at a consumer group, which stays unchanged.
private struct GroupEvaluation {
    /// The pending entries that a search looks at for each that it may claim.
    private static let attemptsPerClaim = 10
    /// The milliseconds within which a further attempt without a result is not noted, since each costs an entry.
    private static let seenPrecision: UInt64 = 50

    let stream: CollectionValue
    let name: [UInt8]
    var position: GroupPosition
    let options: CollectionOperation.Options
    /// Whether an entry that was asked for has found no room.
    var isCutShort = false
    var edits: [CollectionEdit] = []
    /// The bytes of the name of a new consumer.
    var addedBytes = 0
    /// What the edits have made of pending entries, since a command may name one twice.
    var changed = LookupTable<StreamID, PendingEntry?>()
    /// The answer so far.
    var handedOut = Members(layout: .timed)

    private var records: ItemTree { stream.records }
    private var isCurrent: Bool { options.contains(.current) }

    // MARK: Groups and consumers

    @discardableResult
    mutating func move(to target: GroupPosition) -> CollectionAnswer {
        position = target
        position.id = target.id ?? stream.lastID
        put(position.record, at: .groups[name])
        return .done
    }

    /// The higher ranks go first, so that the lower ones stay as they are.
    mutating func destroy() -> CollectionAnswer {
        for kind in [RecordKey.owned, .pending, .consumers, .groups] {
            edits.append(.records(records.ranks(under: kind[name]), ItemTree()))
        }
        return .count(1)
    }

    /// Returns whether the consumer is new.
    @discardableResult
    mutating func add(_ consumer: Consumer, isServed: Bool = false) -> Bool {
        let key = RecordKey.consumers[name][consumer.name]
        let isNew = records.find(key.bytes) { _ in } == nil
        if isNew { addedBytes += key.bytes.count }
        guard isNew || isServed else { return false }
        put(isCurrent ? ConsumerTimes(seenAt: consumer.now).record : consumer.now.bigEndianBytes, at: key)
        return isNew
    }

    /// Notes that the consumer has asked for entries, and creates it if need be.
    /// - Parameter isActive: Whether entries have become pending for it.
    private mutating func noteAttempt(of consumer: Consumer, isServed: Bool, isActive: Bool) {
        guard isCurrent else { return _ = isServed && add(consumer, isServed: true) }
        let key = RecordKey.consumers[name][consumer.name]
        let old = records.find(key.bytes, ConsumerTimes.init(record:))
        if let old, !isServed {
            let isRecent = consumer.now - min(consumer.now, old.seenAt) < Self.seenPrecision
            guard !isRecent, !options.contains(.isRepeated) else { return }
        }
        if old == nil { addedBytes += key.bytes.count }
        put(ConsumerTimes(seenAt: consumer.now, activeAt: isActive ? consumer.now : old?.activeAt).record, at: key)
    }

    mutating func remove(consumer: [UInt8]) -> CollectionAnswer {
        guard records.find(RecordKey.consumers[name][consumer].bytes, { _ in }) != nil else { return .count(0) }
        let owned = records.ranks(under: .owned[name][consumer])
        edits.append(.records(owned, ItemTree()))
        if owned.count > CollectionLimits.handledMembers {
            sweep(entriesOf: consumer)
        } else {
            records.visitIDs(under: .owned[name][consumer]) { id, _ in
                put(nil, at: .pending[name][id])
                return true
            }
        }
        put(nil, at: .consumers[name][consumer])
        return .count(owned.count)
    }

    /// One pass over the group's pending entries costs less than a search for each of many.
    private mutating func sweep(entriesOf consumer: [UInt8]) {
        let ranks = records.ranks(under: .pending[name])
        let keyBytes = RecordKey.pending[name][.zero].bytes.count
        var kept = TreeBuilder()
        records[ranks].forEach { item in
            kept.append(item, if: PendingEntry(record: Bytes(rebasing: item.dropFirst(keyBytes))).consumer != consumer)
        }
        edits.append(.records(ranks, kept.finish()))
    }

    // MARK: Deliveries

    mutating func deliver(_ count: Int, to consumer: Consumer, awaitsAck: Bool) -> CollectionAnswer {
        guard let first = position.id?.next.map({ stream.items.rank(of: $0.bytes) }), first < stream.count else {
            noteAttempt(of: consumer, isServed: false, isActive: false)
            return .nothing
        }
        var unread = Members(layout: .timed, items: stream.items[first..<first + min(stream.count - first, count)])
        let entries = unread.takeFirst(GroupAction.deliveredEntries, maxBytes: GroupAction.deliveredBytes)
        isCutShort = unread.count > 0
        guard !isCutShort || !isCurrent else { return .members(entries) }
        let progress = StreamProgress(of: stream)
        let delivery = PendingEntry(consumer: consumer.name, deliveredAt: consumer.now, deliveries: 1)
        entries.forEach { name, _ in
            let id = StreamID(bytes: name)
            position.entriesRead = progress.entriesRead(with: id, after: position, isCurrent: isCurrent)
            position.id = id
            if awaitsAck, !PlantedGroupBug.deliveryNotPending.isPlanted { keep(delivery, as: id, over: entry(id)) }
        }
        move(to: position)
        noteAttempt(of: consumer, isServed: true, isActive: awaitsAck)
        return .members(entries)
    }

    /// An entry that the stream no longer has is returned without fields.
    mutating func redeliver(_ count: Int, to consumer: Consumer, after last: StreamID) -> CollectionAnswer {
        guard let first = last.next else {
            noteAttempt(of: consumer, isServed: false, isActive: false)
            return .members(handedOut)
        }
        records.visitIDs(under: .owned[name][consumer.name], from: first) { id, _ in
            guard handedOut.count < GroupAction.deliveredEntries else {
                isCutShort = true
                return false
            }
            let fields = stream.value(of: id.bytes)
            guard handOut(id, fields: fields ?? []) else { return false }
            if fields != nil, let old = entry(id) {
                let new = PendingEntry(
                    consumer: old.consumer,
                    deliveredAt: consumer.now,
                    deliveries: old.deliveries &+ 1
                )
                keep(new, as: id, over: old)
            }
            return handedOut.count < count
        }
        if !isCurrent, handedOut.count == 0 { add(consumer) }
        noteAttempt(of: consumer, isServed: handedOut.count > 0, isActive: false)
        return .members(handedOut)
    }

    mutating func claim(_ ids: [StreamID], _ claim: Claim) -> CollectionAnswer {
        if claim.lastID > position.id ?? .zero {
            position.id = claim.lastID
            move(to: position)
        }
        for id in ids { take(id, by: claim) }
        noteAttempt(of: claim.consumer, isServed: handedOut.count > 0, isActive: handedOut.count > 0)
        return .members(handedOut)
    }

    mutating func autoClaim(_ count: Int, from first: StreamID, _ claim: Claim) -> CollectionAnswer {
        var attempts = count * Self.attemptsPerClaim
        var deleted: [StreamID] = []
        var next = StreamID.zero
        records.visitIDs(under: .pending[name], from: first) { id, _ in
            attempts -= 1
            let mayGoOn = attempts >= 0 && handedOut.count + deleted.count < count
            switch mayGoOn ? take(id, by: claim) : .noRoom {
            case .noRoom: next = id
            case .deleted: deleted.append(id)
            case .claimed, .left: break
            }
            return next == .zero
        }
        noteAttempt(of: claim.consumer, isServed: handedOut.count > 0, isActive: handedOut.count > 0)
        return .claimed(handedOut, next: next, deleted: deleted)
    }

    enum Outcome { case claimed, left, deleted, noRoom }

    @discardableResult
    private mutating func take(_ id: StreamID, by claim: Claim) -> Outcome {
        guard let fields = stream.withValue(of: id.bytes, { claim.isOfIDs ? [] : Array($0) }) else {
            release(id)
            return .deleted
        }
        let now = claim.consumer.now
        let old = entry(id)
        guard old.map({ now - min(now, $0.deliveredAt) >= claim.minIdle }) ?? claim.isForced else { return .left }
        guard handOut(id, fields: fields) else { return .noRoom }
        let deliveries = claim.deliveries ?? (old?.deliveries ?? 1) &+ (claim.isOfIDs ? 0 : 1)
        let new = PendingEntry(
            consumer: claim.consumer.name,
            deliveredAt: claim.deliveredAt ?? now,
            deliveries: deliveries
        )
        keep(new, as: id, over: old)
        return .claimed
    }

    /// Returns false if the answer has no room for the entry.
    private mutating func handOut(_ id: StreamID, fields: [UInt8]) -> Bool {
        guard handedOut.count == 0 || handedOut.bytes + fields.count <= GroupAction.deliveredBytes else {
            isCutShort = true
            return false
        }
        (id.bytes + fields).withUnsafeBytes { handedOut.items.append($0) }
        return true
    }

    // MARK: Pending entries

    private func entry(_ id: StreamID) -> PendingEntry? { changed[id] ?? records.record(at: .pending[name][id]) }

    private mutating func keep(_ new: PendingEntry, as id: StreamID, over old: PendingEntry?) {
        changed[id] = .some(new)
        put(new.record, at: .pending[name][id])
        guard new.consumer != old?.consumer else { return }
        if let old { put(nil, at: .owned[name][old.consumer][id]) }
        put([], at: .owned[name][new.consumer][id])
    }

    /// Returns whether the entry was pending.
    @discardableResult
    mutating func release(_ id: StreamID) -> Bool {
        guard let old = entry(id) else { return false }
        changed[id] = .some(nil)
        put(nil, at: .pending[name][id])
        put(nil, at: .owned[name][old.consumer][id])
        return true
    }

    private mutating func put(_ value: [UInt8]?, at key: RecordKey) { edits.append(.record(key.bytes, value)) }
}

/// Mistakes with consumer groups, for the simulator to find.
enum PlantedGroupBug: String, Plantable {
    /// A delivery moves the group on and leaves no pending entry, so a lost answer loses the job.
    case deliveryNotPending
}
