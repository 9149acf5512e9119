// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Takes the requests of transactions from their arrival to their answer (docs/COHERENCE.md). `CacheHome+Groups.swift`
/// says how they get and give up their lines.
extension CacheHome {
    /// Whether a request of a transaction may be given to this home. An epoch that ends forgets those that it has not
    /// answered, so they have to be given to the next one.
    package var takesTransactions: Bool { phase == .active }

    package var hasGroups: Bool { !transactions.groups.isEmpty || !transactions.prepared.isEmpty }

    /// - Parameters:
    ///   - call: has no `command`, since such requests need no home.
    ///   - known: is the answer that the request table has.
    package mutating func receive(
        _ call: TransactionCall,
        known: TransactionAnswer?,
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        guard takesRequests else { return }
        if let group = transactions.groups[call.id] {
            // Even if its entry is applied, the answer waits until all others have released their lines.
            if group.isHeld { answerHold(group, context, &effects) }
        } else if let known {
            effects.answers.append((call.id, .answer(known)))
        } else {
            admit(call, context, &effects)
        }
        advanceGroups(context, &effects)
    }

    private mutating func admit(_ call: TransactionCall, _ context: HomeContext, _ effects: inout HomeEffects) {
        switch call.request {
        case .release(let id):
            endHold(id, context, &effects)
            mover.dropParkedHolds(of: id, &effects)
            if !prefixLocks.isEmpty { unlockPrefixes(context, &effects) { $0.id == id } }
            return effects.answers.append((call.id, .answer(.ended)))
        // The pieces that follow the first must get through, since the clearing waits for their end.
        case .prepare, .piece:
            guard transactions.isClearWanted || flushes.refusesPrepares,
                !context.transactions.isPrepared(call.request.id)
            else { break }
            return effects.answers.append((call.id, .answer(.crowded)))
        case .share(let id, _, _): endHold(id, context, &effects)
        // The request that it replaces was answered by the last leader, but may have been repeated to this one.
        case .hold(let id, let keys, waits: true, _) where transactions.hasHold(id, from: keys.first?.key):
            endHold(id, context, &effects)
        case .lockPrefix(_, let prefix, let closes): return lock(prefix, closes: closes, for: call, context, &effects)
        case .awaitUnlock(_, let key):
            if !prefixLocks.blocks(key) { effects.answers.append((call.id, .answer(.ended))) }
            return
        case .hold, .commit, .decide: break
        case .finish, .outcome, .confirm, .renew: return
        }
        guard transactions.groups.count + transactions.prepared.count < configuration.maxGroups * mover.weight else {
            let reason = "too many transactions are waiting for the shard's home"
            return effects.answers.append((call.id, .failed(.busy(reason: reason))))
        }
        var group = HomeGroup(call, kept: context.transactions.tables.prepared[call.request.id]?.lastChange?.key)
        if let slots = mover.slots {
            if let place = group.keys.lazy.compactMap({ slots.detour(for: $0.key) }).first {
                group.stage = .failed(.answer(.moved(place)))
            } else if mover.parkIfInRange(group, isUnderWay: transactions.isUnderWay(call.request.id)) {
                return
            }
        }
        if !prefixLocks.isEmpty, case .gathering = group.stage,
            let key = group.writtenKey(where: { prefixLocks.blocks($0) })
        {
            // It holds nothing elsewhere, and is given to this home again when the lock ends.
            if case .commit(_, _, waits: true) = call.request { return }
            group.stage = .failed(.answer(group.waits ? .locked(key) : .crowded))
        }
        if case .share = call.request { group.stamp = HoldStamp(epoch: epoch, number: takeGid()) }
        if !call.request.isLogged, transactions.holds.modify(call.request.id, { $0.append(call.id) }) == nil {
            transactions.holds[call.request.id] = [call.id]
        }
        transactions.groups[call.id] = group
        transactions.ready.append(call.id)
    }

    /// The transaction's `finish` has been proposed, so others may wait for its keys without the risk of a deadlock.
    package mutating func noteFinishing(_ id: TransactionID) { transactions.prepared.modify(id) { $0.isEnding = true } }

    /// Must be called at the end of every step that may have freed or cleared a line.
    @inline(__always)
    mutating func advanceGroups(_ context: HomeContext, _ effects: inout HomeEffects) {
        if !prefixLocks.isEmpty { advancePrefixLocks(context, &effects) }
        while let id = transactions.ready.popLast() { advanceGroup(id, context, &effects) }
        if barrier.isInUse { advanceListings(context, &effects) }
    }

    private mutating func advanceGroup(_ id: RequestID, _ context: HomeContext, _ effects: inout HomeEffects) {
        guard let group = transactions.groups[id] else { return }
        switch group.stage {
        case .gathering where group.taken < group.keys.count: gather(group, context, &effects)
        case .gathering:
            setStage(id, .gathered)
            if group.endsHold { endHold(group.call.request.id, context, &effects) }
        case .gathered: act(group, context, &effects)
        case .queued, .awaitingRoom, .held, .logging: break
        case .applied(let answer):
            guard group.uncleared == 0 || !group.isFinal && leavesOut(.preparedBeforeAcks) else { return }
            end(group, .answer(answer), context, &effects)
        case .failed(.answer(let answer)) where group.isFinal:
            // A repetition may be under way, which must not be carried out after the caller was told that nothing was.
            free(group, context, &effects)
            switch answer {
            case .refused(let reason): propose(.refuse(reason), group, &effects)
            case .moved(let place): propose(.redirect(place), group, &effects)
            default: propose(.refuse(nil), group, &effects)
            }
        case .failed(let reply): end(group, reply, context, &effects)
        }
    }

    mutating func setStage(_ id: RequestID, _ stage: HomeGroup.Stage) {
        transactions.groups.modify(id) { $0.stage = stage }
        transactions.ready.append(id)
    }

    /// The group has all its keys.
    private mutating func act(_ group: HomeGroup, _ context: HomeContext, _ effects: inout HomeEffects) {
        let command: (TransactionPart) -> TransactionCommand
        switch group.call.request {
        case .commit: command = { .commit($0) }
        case .prepare(let id, let decider, _): command = { .prepare(id, decider: decider, $0) }
        case .piece(let id, let piece, _, _): command = { .piece(id, piece, $0) }
        case .decide(let id, let others, _):
            // Other shards show their keys as soon as the entry is there, so no old line of these may be left by then.
            guard group.uncleared == 0 || leavesOut(.decideBeforeAcks) else { return }
            command = { .decide(id, others: others, $0) }
        case .hold, .finish, .outcome, .release, .share, .confirm, .renew, .lockPrefix, .awaitUnlock:
            guard group.uncleared == 0 || leavesOut(.decideBeforeAcks) else { return }
            setStage(group.call.id, .held(until: context.now + configuration.holdTime))
            return answerHold(group, context, &effects)
        }
        let part = TransactionPart(group.call.request.steps, bases: bases(of: group, context))
        guard part.bases.reduce(0, { $0 + ($1.data.value?.count ?? 0) }) <= EntrySize.largest.bytes else {
            return setStage(group.call.id, .failed(.answer(.refused(.tooLarge))))
        }
        var demand = room.demand(of: part.steps, context)
        switch room.judge(&demand, of: part.steps, context) {
        case .taken:
            room.admit(demand.growth)
            propose(command(part), group, &effects)
        case .waits:
            setStage(group.call.id, .awaitingRoom)
            room.wait(for: .group(group.call.id), demand, context)
        case .refused(let reason):
            setStage(group.call.id, .failed(.answer(.refused(reason == .tooDirty ? .tooDirty : .outOfMemory))))
        }
    }

    private mutating func answerHold(_ group: HomeGroup, _ context: HomeContext, _ effects: inout HomeEffects) {
        let values = group.keys.filter(\.needsCurrent).map { held in
            var data = LineData(current(held.key, context), context.stamp)
            // It counts as it was when it was taken.
            if data.remaining == 0 { data.remaining = 1 }
            return data
        }
        guard values.reduce(0, { $0 + $1.bytes }) <= EntrySize.largest.bytes else {
            return setStage(group.call.id, .failed(.answer(.refused(.tooLarge))))
        }
        effects.answers.append((group.call.id, .answer(group.stamp.map { .shared($0, values) } ?? .held(values))))
    }

    /// Returns what stands under a key that a group has taken and needs to know.
    func current(_ key: CacheKey, _ context: HomeContext) -> CacheCurrent {
        context.store.current(key) ?? directory[key]?.lineOperation?.fill ?? context.store.absent
    }

    private func bases(of group: HomeGroup, _ context: HomeContext) -> [CacheKeyData] {
        guard context.store.isWrittenBack else { return [] }
        return group.call.request.steps.compactMap { step in
            guard step.needsCurrent, var base = context.base(step.key, current(step.key, context)) else { return nil }
            if base.value != nil, !step.needsValue { base.value = [] }
            var data = LineData(base, context.stamp)
            if data.remaining == 0, !step.isWrite { data.remaining = 1 }
            return CacheKeyData(step.key, data)
        }
    }

    private mutating func propose(_ command: TransactionCommand, _ group: HomeGroup, _ effects: inout HomeEffects) {
        let call = group.call
        transactions.groups.modify(call.id) { $0.stage = .logging }
        effects.proposals.append(
            HomeProposal(id: call.id, floor: call.floor, command: .commit(command), acknowledged: call.acknowledged)
        )
    }

    /// The entry of a group has its place in the log, or none.
    mutating func placed(group id: RequestID, at index: UInt64?, _ refusal: HomeRefusal?) {
        guard let index else { return setStage(id, .failed(refusal.map(TransactionReply.init))) }
        transactions.proposed[index] = id
    }

    /// An entry has been applied that no single line waits for.
    mutating func appliedToGroups(
        _ index: UInt64,
        _ response: CacheResponse,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard hasGroups else { return }
        if case .finished(let id) = response { freeFinished(of: id, context, &effects) }
        guard let id = transactions.proposed.removeValue(forKey: index) else { return }
        if case .commit(let answer) = response { return setStage(id, .applied(answer)) }
        // Its sender has given it up, and the entry has done nothing.
        setStage(id, .failed(nil))
    }

    private mutating func end(
        _ group: HomeGroup,
        _ reply: TransactionReply?,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        let (request, commit) = (group.call.id, group.call.request.id)
        if let reply { effects.answers.append((request, reply)) }
        if group.prepares, case .applied(.done) = group.stage, context.transactions.isPrepared(commit) {
            keepPrepared(group, context, &effects)
        } else {
            free(group, context, &effects)
        }
        transactions.groups[request] = nil
        if !group.call.request.isLogged {
            let others = transactions.holds[commit]?.filter { $0 != request } ?? []
            transactions.holds[commit] = others.isEmpty ? nil : others
        } else if group.endsHold || !group.prepares {
            endHold(commit, context, &effects)
        }
    }

    mutating func endHold(_ id: TransactionID, _ context: HomeContext, _ effects: inout HomeEffects) {
        while let request = transactions.holds[id]?.last, let hold = transactions.groups[request] {
            end(hold, hold.isHeld ? nil : .answer(.crowded), context, &effects)
        }
    }

    package mutating func renewHold(_ id: TransactionID, now: Instant) {
        let end = now + configuration.holdTime
        prefixLocks.renew(id, until: end)
        for request in transactions.holds[id] ?? [] {
            transactions.groups.modify(request) { if $0.isHeld { $0.stage = .held(until: end) } }
        }
    }

    /// Ends the holds whose time is up, and those of nodes that are gone.
    mutating func expireHolds(_ context: HomeContext, _ effects: inout HomeEffects) {
        for request in transactions.holds.values.joined() {
            guard let hold = transactions.groups[request], case .held(let limit) = hold.stage else { continue }
            if limit <= context.now || members.view.member(hold.call.from) == nil { end(hold, nil, context, &effects) }
        }
        guard !prefixLocks.isEmpty else { return }
        let (view, now) = (members.view, context.now)
        unlockPrefixes(context, &effects) { $0.until <= now || view.member($0.node) == nil }
    }

    func leavesOut(_ rule: PlantedTransactionBug) -> Bool { configuration.leavesOut(rule) }
}

extension TransactionReply {
    init(_ refusal: HomeRefusal) {
        switch refusal {
        case .busy(let reason): self = .failed(.busy(reason: reason))
        case .backingStoreDown: self = .answer(.refused(.backingStoreDown))
        case .moved(let place): self = .answer(.moved(place))
        }
    }
}
