// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a source asks of its target.
package enum SlotRequest: Sendable, Equatable {
    /// The question whether the slot's next range may be closed, with the size of a large collection in it.
    case ask(slot: Int, bytes: Int)
    case take(SlotPiece)
}

/// What a leader keeps while a slot leaves its shard. A successor needs none of it.
struct SlotMover: Sendable {
    /// The move for which the epoch has begun, so that nobody has a line of its slot.
    var clearedFor: SlotPlace?
    /// The range that transactions are leaving, so that it can be closed.
    var draining: (end: UInt64, since: Instant)?
    /// Whether the entry that closes that range has been proposed.
    var isClosing = false
    /// The keys whose requests wait for the range.
    var parked: [CacheKey] = []
    /// The holds that wait for it, with their transactions.
    var parkedHolds = OrderedMap<RequestID, TransactionID>()
    /// What is left of the closed range, and what it was before the piece that is under way.
    var range: LeavingRange?
    var unanswered: LeavingRange?
    /// The copy of the next range's collection, as one element or none, and the number of attempts at it.
    var copies: [EarlyCopy] = []
    var copyAttempts = 0
    /// The number of the request that the target has yet to answer.
    var asked: UInt64?
    var hasSentPiece = false
    var isTargetReady = false
    /// The entry that has to be applied before the next step.
    var awaited: UInt64 = 0
    var restsUntil = Instant.zero
    /// No range is closed before then.
    var pausesUntil = Instant.zero
}

/// Hands a slot to another shard, range by range (docs/COHERENCE.md).
extension CacheHome {
    package var isMovingSlot: Bool { wanted != nil || slots?.leaving != nil }

    /// Whether a range may still be served by this shard although the target has it, or is about to be closed.
    var isRangeInTransit: Bool { slots?.closedEnd != nil || mover.isClosing }

    /// Must be called when the home begins to lead, and whenever an entry has changed the shard's slots.
    package mutating func follow(_ newer: ShardSlots?, _ context: HomeContext, into effects: inout HomeEffects) {
        slots = newer
        weight = newer?.weight ?? 1
        wanted = mapped.flatMap(entry(towards:))
        if newer?.closedEnd != nil {
            mover.draining = nil
            mover.isClosing = false
        } else if mover.draining == nil {
            resumeRange(context, &effects)
        }
    }

    package mutating func follow(map layout: KeyLayout, as own: ShardID) {
        mapped = layout.hasMoved ? ShardSlots(own: own, layout: layout) : nil
        wanted = mapped.flatMap(entry(towards:))
    }

    /// The map is more than a beginning ahead only if the disks of the shard were put back to an earlier time. The
    /// shard catches up first, so that each slot has one owner again. The keys of a slot that it has to claim are lost.
    private func entry(towards mapped: ShardSlots) -> SlotCommand? {
        let count = mapped.layout.places.count
        let present = slots ?? ShardSlots(own: mapped.own, layout: KeyLayout(slots: count))
        for (rest, known) in zip(mapped.layout.places.map(\.lastRest), present.layout.places)
        where rest.isAhead(of: known) {
            if rest.target == mapped.own { return .claim(rest, slots: count) }
            guard known.target == mapped.own else { continue }
            return known.isMoving
                ? .claim(known.reaching(SlotPlace.end), slots: count)
                : .begin(known.moving(to: rest.target), slots: count)
        }
        return mapped.layout.places.map { $0.reaching(0) }.first(where: present.mayBegin).map {
            .begin($0, slots: count)
        }
    }

    /// Whether the map has seen the end of this move, so that no target waits for the keys that are left.
    private func isOver(_ place: SlotPlace) -> Bool {
        mapped.map { $0.layout.places[place.slot].lastRest.move >= place.move } ?? false
    }

    /// Keeps the next range open for a while. The entries of a flush should all come between the same two ranges.
    package mutating func pauseMoves(now: Instant) { mover.pausesUntil = now + configuration.movePause }

    /// Whether a transaction in pieces is under way, which would begin anew if its keys moved.
    package func hasLargeTransaction(_ context: HomeContext) -> Bool {
        context.transactions.tables.prepared.contains { $0.value.progress != nil }
    }

    /// Due on each tick and at the end of each turn while `isMovingSlot`.
    package mutating func moveSlot(of state: CacheState, _ context: HomeContext, into effects: inout HomeEffects) {
        guard isLeading, lastApplied >= mover.awaited, mover.asked == nil, context.now >= mover.restsUntil,
            !barrier.isClosed
        else { return }
        guard let slots, let place = slots.leaving else { return wanted.map { log($0, &effects) } ?? () }
        if let end = slots.closedEnd, isOver(place) { return give(upTo: place.reaching(end), &effects) }
        if slots.closedEnd != nil { return sendPiece(of: state, to: place.target, context, &effects) }
        if mover.draining != nil { return closeIfDrained(place, slots, context, &effects) }
        guard phase == .active, context.now >= mover.pausesUntil, !hasLargeTransaction(context) else { return }
        guard mover.clearedFor?.reaching(0) == place.reaching(0) || PlantedSlotBug.linesOutliveMove.isPlanted else {
            if hasLease(context.now) { rest() }
            return
        }
        if isOver(place) {
            mover.draining = (SlotPlace.end, context.now)
            return closeIfDrained(place, slots, context, &effects)
        }
        if mover.copies.first?.first.place != place { mover.copies = [] }
        if mover.copies.first?.isWorthGoingOn(with: configuration.range) == true,
            let piece = mover.copies[0].nextPiece(of: configuration.range)
        {
            return ask(.take(piece), of: place.target, &effects)
        }
        let (end, large) =
            mover.copies.first.map { ($0.first.end, nil) }
            ?? context.store.nextRange(from: place, size: configuration.range, in: slots.layout)
        guard exchange(&mover.isTargetReady, with: false) else {
            return ask(.ask(slot: place.slot, bytes: large?.collection?.cost ?? 0), of: place.target, &effects)
        }
        if let large, mover.copyAttempts < Self.maxCopyAttempts {
            var first = SlotPiece(place: place, end: end, slots: slots.layout.places.count)
            first.copy = StableHash.combine(epoch.term, slotRequests) | 1
            mover.copies = [EarlyCopy(of: large, first: first, size: configuration.range)]
            mover.copyAttempts += 1
            return moveSlot(of: state, context, into: &effects)
        }
        mover.draining = (end, context.now)
        closeIfDrained(place, slots, context, &effects)
    }

    /// A collection that keeps being replaced is sent with its range closed.
    private static var maxCopyAttempts: Int { 3 }

    /// The key whose changes the home wants to know. It is mutating only so that the home is not copied.
    package mutating func copiedKey() -> CacheKey? { mover.copies.first?.key }

    package mutating func note(_ changes: [CopiedChange]) {
        for change in changes where !mover.copies.isEmpty {
            if !mover.copies[0].note(change) { mover.copies = [] }
        }
    }

    private mutating func log(_ command: SlotCommand, _ effects: inout HomeEffects) {
        mover.awaited = .max
        effects.proposals.append(HomeProposal(id: nil, floor: 0, command: .slot(command)))
    }

    /// The entry has its place in the log, or none.
    mutating func placedMove(at index: UInt64?, _ context: HomeContext, _ effects: inout HomeEffects) {
        mover.awaited = index ?? 0
        guard index == nil else { return }
        mover.restsUntil = context.now + configuration.resendInterval
        if mover.isClosing { reopen(context, &effects) }
    }

    // MARK: Closing a range

    private mutating func closeIfDrained(
        _ place: SlotPlace,
        _ slots: ShardSlots,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard let (end, since) = mover.draining else { return }
        guard phase == .active, context.now >= mover.pausesUntil, context.now.since(since) < configuration.drainTime
        else {
            mover.restsUntil = context.now + configuration.drainTime
            return reopen(context, &effects)
        }
        func isInside(_ key: CacheKey) -> Bool { slots.isLeaving(key.hash, before: end) }
        let hasTransaction =
            transactions.groups.contains { $0.value.keys.contains { isInside($0.key) } }
            || transactions.prepared.contains { $0.value.keys.contains(where: isInside) }
        guard !hasTransaction || PlantedSlotBug.closedWhilePrepared.isPlanted, !hasGathered,
            !open.contains(where: { isInside($0.value) })
        else { return }
        mover.isClosing = true
        log(.close(place, end: end), &effects)
    }

    private mutating func reopen(_ context: HomeContext, _ effects: inout HomeEffects) {
        mover.draining = nil
        mover.isClosing = false
        resumeRange(context, &effects)
    }

    private mutating func resumeRange(_ context: HomeContext, _ effects: inout HomeEffects) {
        for key in exchange(&mover.parked, with: []) {
            if let place = directory.find(key) { withLine(place) { $0.goOn($1, &$2, context, &effects) } }
        }
        mover.parkedHolds = OrderedMap()
        effects.wantsCallsAgain = true
    }

    // MARK: Sending it

    private mutating func sendPiece(
        of state: CacheState,
        to target: ShardID,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard var range = mover.range ?? state.closedRange() else { return }
        mover.unanswered = range
        if mover.copies.first?.leads(to: range) == true {
            let piece =
                mover.copies[0].nextPiece(of: configuration.range)
                ?? mover.copies[0].lastPiece(of: range, newest: context.index, stamp: context.stamp)
            return ask(.take(piece), of: target, &effects)
        }
        mover.copies = []
        let piece = range.nextPiece(of: configuration.range, newest: context.index, stamp: context.stamp)
        mover.range = range
        ask(.take(piece), of: target, &effects)
    }

    private mutating func ask(_ request: SlotRequest, of target: ShardID, _ effects: inout HomeEffects) {
        slotRequests += 1
        mover.asked = slotRequests
        mover.hasSentPiece = if case .take = request { true } else { false }
        effects.slotRequests.append((target, slotRequests, request))
    }

    /// - Parameter answer: It is nil if none has come in time.
    package mutating func answered(
        slotRequest number: UInt64,
        with answer: SlotAnswer?,
        now: Instant,
        into effects: inout HomeEffects
    ) {
        guard mover.asked == number else { return }
        mover.asked = nil
        let sent = mover.unanswered.take()
        switch answer {
        case .ready:
            mover.isTargetReady = !mover.hasSentPiece
            if mover.hasSentPiece, !mover.copies.isEmpty { mover.copies[0].advance() }
        case .taken:
            mover.range = nil
            mover.copies = []
            if let first = sent?.first { give(upTo: first.place.reaching(first.end), &effects) }
        case .later, nil:
            mover.range = answer == nil ? sent : nil
            if answer != nil, mover.hasSentPiece { mover.copies = [] }
            mover.restsUntil = now + configuration.resendInterval
        }
    }

    private mutating func give(upTo place: SlotPlace, _ effects: inout HomeEffects) {
        mover.range = nil
        mover.copyAttempts = 0
        log(.give(place), &effects)
    }

    // MARK: Requests for keys that move

    /// Whether a node may be given a line of a key that has no holder.
    func grantsLine(of key: CacheKey) -> Bool {
        directory.count / weight < configuration.maxLines && slots?.isLeaving(key.hash) != true
    }

    /// Whether anything may be done with the key now.
    func serves(_ key: CacheKey) -> Bool {
        guard let slots else { return true }
        if PlantedSlotBug.closedRangeServed.isPlanted { return slots.has(key.hash) }
        return slots.serves(key.hash) && !(mover.isClosing && isDraining(key))
    }

    private func isDraining(_ key: CacheKey) -> Bool {
        mover.draining.map { slots?.isLeaving(key.hash, before: $0.end) == true } ?? false
    }

    /// Turns the work away if its key has moved. Returns false if it has to wait for the key's range instead.
    mutating func divert(_ work: HomeWork, _ key: CacheKey, _ effects: inout HomeEffects) -> Bool {
        guard let place = slots?.detour(for: key) else {
            if mover.parked.last != key { mover.parked.append(key) }
            return false
        }
        refuse(work, key, .moved(place), &effects)
        if work.isPut { effects.send.append((work.from, .refused(key, number: 0, isWrite: false, .moved(place)))) }
        return true
    }

    /// Returns whether a transaction's request has to wait for a range. One that has keys here may go on while the
    /// range is drained, since that waits for its end.
    mutating func parkIfInRange(_ group: HomeGroup) -> Bool {
        let id = group.call.request.id
        let isUnderWay = transactions.holds[id] != nil || transactions.prepared[id] != nil
        guard group.keys.contains(where: { !serves($0.key) || !isUnderWay && isDraining($0.key) }) else { return false }
        if !group.call.request.isLogged { mover.parkedHolds[group.call.id] = id }
        return true
    }

    /// A hold that began after its release would keep its keys for nobody.
    mutating func dropParkedHolds(of id: TransactionID, _ effects: inout HomeEffects) {
        for (request, owner) in mover.parkedHolds where owner == id {
            mover.parkedHolds[request] = nil
            effects.answers.append((request, .answer(.crowded)))
        }
    }
}
