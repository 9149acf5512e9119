// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Lets batches run on the newest values of the shard's keys (docs/COHERENCE.md). What runs them is no part of the
/// core. It calls `nextBatch`, then `value` for each key that it needs, and `finishBatch`, with no other step between.
extension CacheHome {
    /// It is mutating only so that the home is not copied.
    package mutating func hasRunnableBatch() -> Bool { batches.hasRunnable }

    package var hasBatches: Bool { batches.count > 0 || uncommitted.requestCount > 0 }

    mutating func accept(_ batch: CacheBatch, from sender: CacheMember, _ effects: inout HomeEffects) {
        guard !uncommitted.hasRun(batch.id, for: sender), !batches.has(batch.id, for: sender) else { return }
        switch verdicts.lookup(batch.id, floor: batch.floor, from: sender) {
        case .new where !batch.isInquiry && batches.count < configuration.maxGroups * mover.weight:
            batches.append(batch, from: sender)
        case .new: decline(batch, of: sender, &effects)
        case .given(.ran(let answer)): effects.send.append((sender, .ran(number: batch.id.number, answer)))
        case .given, .forgotten: statistics.staleMessages += 1
        }
    }

    /// Repeats the answer that the request table has, unless the first one is still held back.
    package mutating func replay(
        _ batch: CacheBatch,
        from sender: CacheMember,
        answer: [UInt8],
        into effects: inout HomeEffects
    ) {
        guard phase != .idle, members.view.contains(sender) else { return }
        guard phase == .active else { return stall(sender, .batch(batch), &effects) }
        guard !uncommitted.hasRun(batch.id, for: sender) else { return }
        effects.send.append((sender, .ran(number: batch.id.number, answer)))
    }

    /// Without room to remember it nothing is said, since a repetition might still run.
    private mutating func decline(_ batch: CacheBatch, of sender: CacheMember, _ effects: inout HomeEffects) {
        guard !verdicts.isFull else { return }
        statistics.declinedBatches += 1
        verdicts.note(batch.id, .ran(nil))
        effects.send.append((sender, .ran(number: batch.id.number, nil)))
    }

    mutating func declineLateBatches(now: Instant, _ effects: inout HomeEffects) {
        guard batches.count > 0 else { return }
        for member in batches.removeLate(now: now) { decline(member.batch, of: member.sender, &effects) }
    }

    // MARK: A run

    /// Returns the batch that is to run now.
    package mutating func nextBatch(_ context: HomeContext, into effects: inout HomeEffects) -> CacheBatch? {
        while let member = batches.first {
            let (batch, sender) = (member.batch, member.sender)
            let isWanted =
                members.view.contains(sender) && verdicts.lookup(batch.id, floor: batch.floor, from: sender) == .new
            if isWanted, takesWriteSets(context) { return batch }
            _ = batches.removeFirst()
            if isWanted { decline(batch, of: sender, &effects) }
            endRun(of: member, context, &effects)
        }
        return nil
    }

    /// Returns the key's newest value for the running batch, or nil if that cannot go on.
    package mutating func value(of key: CacheKey, in store: borrowing CacheStore, of shard: ShardID, stamp: UInt64)
        -> LineData?
    {
        guard mayUse(key, in: shard) else { return nil }
        let current = uncommitted.value(of: key) ?? store.current(key) ?? CacheCurrent(value: nil, version: .zero)
        guard !current.isExpired(stamp) else {
            batches.lapsedKeys.append(key)
            return LineData(value: nil, version: current.version)
        }
        return LineData(
            value: current.value,
            version: current.version,
            remaining: current.remaining(stamp),
            collection: current.collection
        )
    }

    /// Notes the obstacle if the running batch cannot have the key.
    private mutating func mayUse(_ key: CacheKey, in shard: ShardID) -> Bool {
        let isOwn =
            mover.slots.map { $0.serves(key.hash) && !$0.isLeaving(key.hash) }
            ?? (KeyLayout.slot(of: key.hash, count: configuration.shardCount) == Int(shard.rawValue))
        guard isOwn else {
            batches.obstacle = .elsewhere
            return false
        }
        guard let place = directory.find(key), !directory[place].suitsBatches, !PlantedBatchBug.heldKeyUsed.isPlanted
        else { return true }
        batches.obstacle = .taken(key)
        return false
    }

    /// - Parameter outcome: It is nil if the batch has not come to its end.
    /// - Parameter keepsHistory: Whether the history of transactions has to know which keys it has only read.
    package mutating func finishBatch(
        _ outcome: consuming BatchOutcome?,
        in shard: ShardID,
        keepsHistory: Bool,
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        // A key that is replaced without a look has not been asked for.
        if outcome?.keys.allSatisfy({ mayUse($0.key, in: shard) }) != true { outcome = nil }
        outcome?.settle(lapsed: batches.lapsedKeys, stamp: context.stamp)
        let (obstacle, hasListed) = (batches.obstacle, batches.hasListed)
        let member = batches.removeFirst()
        let (batch, sender) = (member.batch, member.sender)
        if case .taken(let key) = obstacle, member.waits < BatchQueue.maxWaits {
            endRun(of: member, context, &effects)
            batches.add(member, waitingFor: key, until: context.now + configuration.patience)
            accept(HomeWork(from: sender, kind: .batch(batch.id)), key, context, &effects)
            return advanceGroups(context, &effects)
        }
        if case .unsettled = obstacle {
            batches.addWaitingToList(member)
            barrier.enqueue(batch.id)
        } else if let outcome,
            commit(outcome, of: member, hasListed: hasListed, keepsHistory: keepsHistory, context, &effects)
        {
            statistics.batches += 1
        } else {
            decline(batch, of: sender, &effects)
        }
        endRun(of: member, context, &effects)
    }

    /// Returns false, and does nothing, if the changes fit neither an entry nor the store at once, or meet a lock.
    private mutating func commit(
        _ outcome: BatchOutcome,
        of member: BatchQueue.Member,
        hasListed: Bool,
        keepsHistory: Bool,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) -> Bool {
        let (keys, answer) = (outcome.keys, outcome.answer)
        guard prefixLocks.isEmpty || !keys.contains(where: { $0.change.effect.isChange && prefixLocks.blocks($0.key) })
        else {
            return false
        }
        var writes: [WriteSet.Write] = []
        writes.reserveCapacity(keys.count)
        var bytes = answer.count
        var growth = 0
        for used in keys where used.change.effect.isChange {
            let write = WriteSet.Write(
                used.change,
                source: used.source,
                after: newest(used.source ?? used.key, context)
            )
            bytes += write.bytes
            growth += self.growth(by: used.change, context)
            writes.append(write)
        }
        if keepsHistory, !writes.isEmpty {
            writes += keys.filter { !$0.change.effect.isChange }.map {
                WriteSet.Write($0.change, after: context.store.absent)
            }
        }
        guard keys.count <= EntrySize.largest.keys, bytes <= EntrySize.largest.bytes,
            room.judge(StoreDemand(bytes: max(0, growth)), context) == .taken
        else { return false }
        room.admit(growth)
        let (batch, version) = (member.batch, nextVersion(context))
        let request = begin(
            WriteSet(id: batch.id, floor: batch.floor, version: version, writes: writes, response: .ran(answer)),
            bytes: bytes,
            keys: keys.count,
            changes: outcome.events.map { changes($0, of: keys, context) },
            answering: .ran(number: batch.id.number, answer),
            to: member.sender,
            unlogged: .ran(answer)
        )
        if hasListed {
            uncommitted.noteListing(by: request)
            barrier.noteListing()
        }
        for used in keys {
            if used.isUse, !used.change.effect.isChange { room.noteUse(KeyTag(used.key.hash), context) }
            if let place = directory.find(used.key), !directory[place].holders.isEmpty {
                withLine(place) { $0.dismissHolders(of: &$2, after: used.change, by: request, context, &effects) }
            }
            uncommitted.use(used.key, by: request, leaving: used.change.effect.outcome(at: version))
        }
        uncommitted.endWait(of: request)
        return true
    }

    /// Returns a batch's events together with those that follow from what its keys had.
    @inline(never) private mutating func changes(_ events: [ChangedKey], of keys: [UsedKey], _ context: HomeContext)
        -> [ChangedKey]
    {
        var changes: [ChangedKey] = []
        var absent = LookupTable<CacheKey, Bool>()
        for used in keys where used.change.effect.isChange {
            let old = newest(used.key, context)
            let hasLapsed = old.isExpired(context.stamp)
            if hasLapsed { changes.append(ChangedKey(used.key, causes: ChangeCauses(.expired))) }
            if hasLapsed || old.value == nil { absent[used.key] = true }
        }
        for var event in events {
            if absent.removeValue(forKey: event.key) != nil { event.causes = event.causes.creating }
            changes.append(event)
        }
        return changes
    }

    /// Returns the bytes that the change adds to the store, which may be fewer than none.
    private mutating func growth(by change: KeyChange, _ context: HomeContext) -> Int {
        let entry = change.key.bytes.count + CacheEntry.overhead
        let before =
            uncommitted.value(of: change.key)?.cost(as: change.key) ?? context.store.valueCost(of: change.key).map {
                entry + $0
            } ?? 0
        return (change.effect.outcome(at: .zero)?.cost(as: change.key) ?? 0) - before
    }

    private mutating func endRun(of member: BatchQueue.Member, _ context: HomeContext, _ effects: inout HomeEffects) {
        barrier.noteRun(of: member.batch.id)
        if let key = member.reserved { free(key, context, &effects) }
        release(context, &effects)
        advanceGroups(context, &effects)
    }

    /// The turn of a batch has come in the line's queue.
    mutating func reserve(
        _ line: inout DirectoryLine,
        of key: CacheKey,
        for work: HomeWork,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard case .batch(let id) = work.kind else { return }
        var lineOperation = newLineOperation(work, context.now)
        if line.isSilent {
            // The owner's data goes into the log first, and then the work begins again.
            lineOperation.targets = line.holders.map(\.member)
            lineOperation.notice = dismissal(line, key, lineOperation.gid, newest(key, context).version, count: 1)
            ask(lineOperation, key, &line, &effects)
        } else if batches.wake(id, at: key, isReserved: true) {
            lineOperation.log = .reserved
            line.lineOperation = lineOperation
        }
    }
}

extension BatchOutcome {
    /// Gives the expiries the shard's time, and removes what has lapsed: nobody may learn that a key is gone while
    /// another node can still read it.
    fileprivate mutating func settle(lapsed: [CacheKey], stamp: UInt64) {
        let lapsed = KeyIndex(lapsed)
        for place in keys.indices {
            if keys[place].change.effect.expiresAt != 0 { keys[place].change.effect.delayExpiry(by: stamp) }
            guard lapsed.contains(keys[place].key) else { continue }
            if case .none = keys[place].change.effect { keys[place].change.effect = .remove }
        }
    }
}

extension DirectoryLine {
    /// Whoever waits for the line goes before later batches, unless the turn is that of a batch.
    fileprivate var suitsBatches: Bool {
        if case .reserved? = lineOperation?.log { true } else { isAtRest && !isSilent }
    }
}

extension CacheEffect {
    var isChange: Bool { if case .none = self { false } else { true } }

    /// Returns what the key has afterwards, or nil if nothing changes. An edit must have its result.
    func outcome(at version: CacheVersion) -> CacheCurrent? {
        switch self {
        case .none: nil
        case .remove: CacheCurrent(value: nil, version: version)
        case .store(let value, let end): CacheCurrent(value: value, version: version, expiresAt: end)
        case .edit(let edit):
            CacheCurrent(value: [], version: version, expiresAt: edit.expiresAt, collection: edit.result)
        }
    }

    fileprivate mutating func delayExpiry(by milliseconds: UInt64) {
        let end = expiresAt + min(milliseconds, .max - expiresAt)
        switch self {
        case .none, .remove: break
        case .store(let value, _): self = .store(value, expiresAt: end)
        case .edit(var edit):
            edit.expiresAt = end
            self = .edit(edit)
        }
    }
}
