// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Gives lines to the groups of transactions and takes them back. A group's work goes through a line's queue like any
/// other, so Redis is asked, lapsed values are removed and unlogged data is logged before the group has the key.
extension CacheHome {
    /// Asks for the group's next key.
    mutating func gather(_ group: HomeGroup, _ context: HomeContext, _ effects: inout HomeEffects) {
        guard let own = members.own else { return }
        let (id, key) = (group.call.id, group.keys[group.taken].key)
        let work = HomeWork(from: own, kind: .group(id))
        transactions.groups.modify(id) { $0.stage = .queued }
        guard let place = directory.find(key) else { return accept(work, key, context, &effects) }
        let present = directory[place].lineOperation
        let isShared = present?.readers ?? 0 > 0
        if isShared, group.isReader, joinReaders(id, at: place, context) { return }
        if let present, case .group(let holder) = present.work.kind, holder != id,
            transactions.holds[group.call.request.id]?.contains(holder) == true,
            transactions.groups[holder]?.isHeld == true
        {
            return withLine(place) { home, key, line in
                home.vacate(&line)
                if group.defersExpiry, let current = context.store.current(key) {
                    // Nobody has learnt of a lapse, since the hold has kept all others from the key.
                    home.take(work, for: id, key, &line, current, context, &effects)
                } else if let current = context.store.current(key) ?? present.fill {
                    home.perform(work, key, &line, current, context, &effects)
                } else {
                    line.queue.insert(work, at: 0)
                }
                home.goOn(key, &line, context, &effects)
            }
        }
        let isCrowded =
            isShared || present.map { mayLast($0.work, for: group) } == true
            || directory[place].queue.contains { mayLast($0, for: group) }
        guard !isCrowded || group.waits || leavesOut(group.isReader ? .readersWait : .preparesWait) else {
            return setStage(id, .failed(.answer(.crowded)))
        }
        if needsRecall(group.keys[group.taken], at: place) { recallAhead(of: group, by: own, context, &effects) }
        accept(work, key, context, &effects)
    }

    private func needsRecall(_ wanted: HomeGroup.Key, at place: Slot) -> Bool {
        !wanted.isWritten && directory[place].isExclusive && directory[place].isAtRest
    }

    /// Asks the owners of the group's next keys to share them. One after the other, each would take a round trip.
    private mutating func recallAhead(
        of group: HomeGroup,
        by own: CacheMember,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        for later in group.keys.dropFirst(group.taken + 1).prefix(HomeGroup.recalledKeys) {
            guard let place = directory.find(later.key), needsRecall(later, at: place), !directory[place].isSilent,
                mover.serves(later.key), !uncommitted.contains(later.key),
                let current = context.store.current(later.key)
            else { continue }
            withLine(place) { home, key, line in
                home.forgetRemoved(&line)
                guard let owner = line.holders.first?.member else { return }
                let recall = home.sharing(owner, HomeWork(from: own, kind: .recall), key, current, context)
                home.ask(recall, key, &line, &effects)
            }
        }
    }

    /// Whether the work is of another transaction, whose end may depend on the one that asks.
    private func mayLast(_ work: HomeWork, for asker: HomeGroup) -> Bool {
        switch work.kind {
        // Readers that wait for a line get it together.
        case .group(let id) where asker.isReader && transactions.groups[id]?.isReader == true: false
        case .group(let id): id != asker.call.id && transactions.groups[id]?.endsByItself == false
        case .prepared(let id): transactions.prepared[id]?.isEnding != true
        case .read, .write, .put, .expire, .evict, .batch, .recall: false
        }
    }

    /// Gives the line to the group, whose turn it is.
    /// - Parameter current: means nothing unless the group needs it or the line is silent.
    mutating func take(
        _ work: HomeWork,
        for id: RequestID,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard let wanted = transactions.groups[id]?.awaits(key) else { return }
        var lineOperation = newLineOperation(work, context.now)
        let holders = line.holders.map(\.member)
        if line.isSilent || line.isExclusive && !wanted.isWritten {
            // The owner's data goes into the log first, and then the work begins again. An owner without such data is
            // asked too, because it reads its old value until it has the answer to its last write.
            lineOperation.targets = holders
            lineOperation.notice = .recall(key, gid: lineOperation.gid, toShared: !wanted.isWritten, current.version)
            statistics.recalls += 1
            return ask(lineOperation, key, &line, &effects)
        }
        let mustClear = wanted.isWritten && !holders.isEmpty
        lineOperation.log = mustClear ? .clearing : .grouped
        if wanted.needsCurrent, context.store.isWrittenBack { lineOperation.fill = current }
        if mustClear {
            lineOperation.targets = holders
            lineOperation.notice = dismissal(line, key, lineOperation.gid, current.version, count: holders.count)
            if leavesOut(.holdersForgotten) { for holder in holders { line.drop(holder) } }
        }
        transactions.groups.modify(id) { group in
            group.taken += 1
            if mustClear { group.uncleared += 1 }
        }
        setStage(id, .gathering)
        if transactions.groups[id]?.isReader == true {
            lineOperation.readers = 1 + admitReaders(from: &line.queue, of: key)
        }
        ask(lineOperation, key, &line, &effects)
    }

    /// All holders have released a line that the work has.
    mutating func cleared(_ work: HomeWork) {
        guard case .group(let id) = work.kind else { return }
        transactions.groups.modify(id) { $0.uncleared -= 1 }
        transactions.ready.append(id)
    }

    /// The line cannot be given to the group that waits for it.
    mutating func turnAway(_ id: RequestID, from key: CacheKey, _ refusal: HomeRefusal?) {
        if transactions.groups[id]?.awaits(key) != nil { setStage(id, .failed(refusal.map(TransactionReply.init))) }
    }

    /// Gives up the lines that the group still has. What it has left in a queue is dropped when its turn comes.
    mutating func free(_ group: HomeGroup, _ context: HomeContext, _ effects: inout HomeEffects) {
        transactions.groups.modify(group.call.id) { ($0.taken, $0.uncleared) = (0, 0) }
        for held in group.keys.prefix(group.taken) {
            if group.isReader {
                leaveReaders(of: held.key, context, &effects)
            } else if case .group(group.call.id)? = directory[held.key]?.lineOperation?.work.kind {
                free(held.key, context, &effects)
            }
        }
    }

    mutating func free(_ key: CacheKey, _ context: HomeContext, _ effects: inout HomeEffects) {
        guard let place = directory.find(key) else { return }
        withLine(place) { home, key, line in
            home.vacate(&line)
            home.goOn(key, &line, context, &effects)
        }
    }

    /// Whoever has not acknowledged stays a holder, and the next change asks it again.
    private mutating func vacate(_ line: inout DirectoryLine) {
        if let lineOperation = line.lineOperation.take() { open[lineOperation.gid] = nil }
    }

    /// The group's lines pass to its prepared transaction.
    mutating func keepPrepared(_ group: HomeGroup, _ context: HomeContext, _ effects: inout HomeEffects) {
        var kept: [CacheKey] = []
        for held in group.keys {
            if held.isWritten || !leavesOut(.readsNotHeld) {
                kept.append(held.key)
            } else {
                free(held.key, context, &effects)
            }
        }
        keep(kept, for: group.call.request.id, context.now)
    }

    /// Frees the keys that the ledger no longer has for the transaction.
    mutating func freeFinished(of id: TransactionID, _ context: HomeContext, _ effects: inout HomeEffects) {
        guard var prepared = transactions.prepared.removeValue(forKey: id) else { return }
        let next = context.transactions.tables.prepared[id]?.pieces[0].changes.first?.key
        let finished = prepared.keys.prefix { key in next.map { key < $0 } ?? true }
        prepared.keys.removeFirst(finished.count)
        if next != nil { transactions.prepared[id] = prepared }
        for key in finished { free(key, context, &effects) }
    }

    /// An epoch takes what is prepared before it serves anything.
    mutating func takePrepared(_ context: HomeContext) {
        guard !leavesOut(.unheldAfterReign) else { return }
        for (id, prepared) in context.transactions.tables.prepared {
            keep(prepared.keys, for: id, context.now)
        }
    }

    private mutating func keep(_ keys: [CacheKey], for id: TransactionID, _ now: Instant) {
        guard let own = members.own else { return }
        if transactions.prepared.modify(id, { $0.keys += keys }) == nil {
            transactions.prepared[id] = HomeTransactions.Prepared(keys: keys[...])
        }
        for key in keys {
            withLine(directory.find(key) ?? directory.insert(key, DirectoryLine())) { home, _, line in
                home.vacate(&line)
                line.lineOperation = home.newLineOperation(HomeWork(from: own, kind: .prepared(id)), now)
                line.lineOperation?.log = .grouped
            }
        }
    }
}
