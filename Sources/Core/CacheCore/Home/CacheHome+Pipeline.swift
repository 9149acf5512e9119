// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Writes of a line that nobody holds. They have nobody to wait for, so each goes into the log without waiting for the
/// one before. Nothing else happens to the line until all are applied, and so it gets no holder meanwhile.
extension CacheHome {
    /// Returns false, and does nothing, if the work needs a line operation.
    mutating func pipeline(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) -> Bool {
        guard case .write(let write) = work.kind, line.holders.isEmpty || leavesOut(.pipelineWhileHeld),
            line.pipelined.count < configuration.maxQueue, members.view.contains(work.from),
            let demand = demandAsItIs(write, key, context)
        else { return false }
        // A write that its sender has given up may still wait for the turn's entry, and must not be overtaken.
        if line.pipelined.contains(where: { $0.id.origin == write.id.origin && $0.id.number < write.id.number }) {
            return false
        }
        room.admit(demand.growth)
        // All keys of an entry get its version, so only a key's first pipelined write may join the turn's entry.
        if line.pipelined.isEmpty || leavesOut(.keyTwiceInEntry), let set = PlainSet(key, write) {
            proposals.gather(set)
        } else {
            propose(.write(key, write.payload), work, key, &effects)
        }
        line.pipelined.append(HomeWriter(write, from: work.from))
        return true
    }

    /// Returns false, and does nothing, unless the SET is new and its key is not in the directory.
    mutating func pipeline(_ set: PlainSet, _ from: CacheMember, _ context: HomeContext) -> Bool {
        let demand = StoreDemand(bytes: set.bytes + CacheEntry.overhead)
        guard takesRequests, !barrier.isClosed, mover.serves(set.key), !uncommitted.contains(set.key),
            prefixLocks.isEmpty || !prefixLocks.blocks(set.key),
            room.judge(demand, context) == .taken, case .new = verdicts.lookup(set.id, floor: set.floor, from: from),
            let place = directory.insertVacant(set.key)
        else { return false }
        room.admit(demand.growth)
        proposals.gather(set)
        directory[place].pipelined.append(HomeWriter(set, from: from))
        return true
    }

    /// Returns nil if the write is not pipelined. Otherwise `resume` must follow.
    mutating func takePipelined(_ id: RequestID?, _ key: CacheKey) -> (place: Slot, writer: HomeWriter)? {
        guard let place = directory.find(key),
            let number = directory[place].pipelined.firstIndex(where: { $0.id == id })
        else { return nil }
        return (place, directory[place].pipelined.remove(at: number))
    }

    private mutating func resume(_ place: Slot, _ context: HomeContext, _ effects: inout HomeEffects) {
        if directory[place].isIdle { return directory.removeVacant(place) }
        if !directory[place].queue.isEmpty { withLine(place) { $0.goOn($1, &$2, context, &effects) } }
    }

    /// Returns false if the proposal, which the log has not taken, is not of pipelined writes.
    mutating func refusePipelined(
        _ proposal: HomeProposal,
        _ reason: HomeRefusal?,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) -> Bool {
        func refuse(_ id: RequestID?, _ key: CacheKey) -> Bool {
            guard let (place, writer) = takePipelined(id, key) else { return false }
            if let reason { self.refuse(writer.id, key, writer.from, reason, &effects) }
            resume(place, context, &effects)
            return true
        }
        if case .write(let key, _) = proposal.command { return refuse(proposal.id, key) }
        guard case .sets = proposal.command else { return false }
        for set in proposal.sets { _ = refuse(set.id, set.key) }
        return true
    }

    /// Answers a write that `takePipelined` has returned, unless its sender has given it up.
    mutating func finish(
        _ writer: HomeWriter,
        _ place: Slot,
        _ response: CacheResponse,
        isFirst: Bool,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard case .written(let answer, let version, let earlier) = response, members.view.contains(writer.from) else {
            return resume(place, context, &effects)
        }
        guard becomesOwner(writer, place) else {
            history.noteWrite(directory.key(place).hash, by: writer.from.node, at: nextGid)
            sendAnswer(answer, version, earlier, writer.id, directory.key(place), writer.from, &effects)
            return resume(place, context, &effects)
        }
        let outcome = WriteOutcome(answer: answer, version: version, earlier: earlier, isFirst: isFirst)
        withLine(place) { home, key, line in
            // An owned line may stay for long, and has no use for the array's room.
            if line.pipelined.isEmpty { line.pipelined = [] }
            home.answerWrite(writer, outcome, key, &line, context, &effects)
            home.goOn(key, &line, context, &effects)
        }
    }

    private mutating func becomesOwner(_ writer: HomeWriter, _ place: Slot) -> Bool {
        (directory[place].pipelined.isEmpty || leavesOut(.ownWhilePipelined)) && earnsLine(writer, directory.key(place))
    }

    /// Answers the SETs of one entry, those of one node that follow each other in one message.
    mutating func applied(
        _ sets: [PlainSet],
        as version: CacheVersion,
        _ response: CacheResponse,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard case .setsDone(let positions) = response else { invariantFailure("SETs were applied as something else") }
        var skipped = positions[...]
        var (receiver, numbers): (CacheMember?, [UInt64]) = (nil, [])
        for (position, set) in sets.enumerated() {
            let isSkipped = skipped.first == position
            if isSkipped { skipped.removeFirst() }
            guard let (place, writer) = takePipelined(set.id, set.key) else { continue }
            guard !isSkipped, writer.isShort, members.view.contains(writer.from), !becomesOwner(writer, place) else {
                // Whoever still waits for one that was skipped asks again, and is answered from the request table.
                finish(writer, place, isSkipped ? .done : .written(.done, version), isFirst: true, context, &effects)
                continue
            }
            if writer.from != receiver {
                if let receiver { effects.send.append((receiver, .setsDone(numbers, version))) }
                (receiver, numbers) = (writer.from, [])
                numbers.reserveCapacity(min(sets.count - position, 64))
            }
            numbers.append(writer.id.number)
            history.noteWrite(set.key.hash, by: writer.from.node, at: takeGid())
            resume(place, context, &effects)
        }
        if let receiver { effects.send.append((receiver, .setsDone(numbers, version))) }
    }

    /// Returns nil unless the write can go into the log with nothing added. One that would not change the applied value
    /// cannot, since it can most likely be answered without the log once the pipelined writes are applied.
    private mutating func demandAsItIs(_ write: CacheWrite, _ key: CacheKey, _ context: HomeContext) -> StoreDemand? {
        let payload = write.payload
        guard payload.data == nil, payload.token == 0 else { return nil }
        var current = context.store.absent
        if payload.needsCurrent {
            guard let stored = context.store.current(key), !stored.isExpired(context.stamp) else { return nil }
            // A value that Redis has may leave the store before the entry is applied.
            guard !context.store.isWrittenBack || context.base(key, stored) == nil else { return nil }
            current = stored
        }
        let (admission, demand) = room.judge(payload, key, current, context)
        guard admission == .taken else { return nil }
        return payload.needsCurrent && write.answersWithoutChange(current, context.stamp) != nil ? nil : demand
    }
}
