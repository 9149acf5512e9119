// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a source asks of its target.
package enum SlotRequest: Sendable, Equatable {
    /// The question whether the slot's next range may be closed, with the size of a large collection in it.
    case ask(slot: Int, bytes: Int)
    case take(SlotPiece)
}

/// Knows which keys a shard serves, and hands a slot to another shard, range by range (docs/COHERENCE.md). A range is
/// prepared with the target, drained of transactions, closed, sent and given up.
///
/// 1. It takes no step while an entry of its own is unapplied or a request to the target is unanswered.
/// 2. Only a range that is being drained is closed, and only in an epoch that has begun after the move.
/// 3. All that must survive the leader is in the log, so a successor needs only the shard's slots and the map.
package struct SlotMover: Sendable {
    /// What a leader keeps while a slot leaves its shard. A successor needs none of it.
    private struct Move: Sendable {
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

    private let configuration: HomeConfiguration
    /// The state's own, as of the last entry that was applied.
    private(set) var slots: ShardSlots?
    package private(set) var weight = 1
    /// The table of the cluster map, and the entry that it calls for in this shard.
    private var mapped: ShardSlots?
    private var wanted: SlotCommand?
    private var move = Move()
    /// The number of requests that have gone to targets, in whichever term.
    private var requestCount: UInt64 = 0

    init(configuration: HomeConfiguration) { self.configuration = configuration }

    package var isMoving: Bool { wanted != nil || slots?.leaving != nil }
    var hasOpenRange: Bool { slots?.leaving != nil && slots?.closedEnd == nil }
    var isDraining: Bool { move.draining != nil }

    /// Whether a range may still be served by this shard although the target has it, or is about to be closed.
    var isRangeInTransit: Bool { slots?.closedEnd != nil || move.isClosing }

    /// Whether the epoch has begun after the move, so that nobody has a line of the slot.
    var isCleared: Bool {
        move.clearedFor?.reaching(0) == slots?.leaving?.reaching(0) || PlantedSlotBug.linesOutliveMove.isPlanted
    }

    mutating func beginEpoch() { move.clearedFor = slots?.leaving }

    mutating func endEpoch() { move.parked = [] }

    mutating func stopLeading() { move = Move() }

    // MARK: The slots and the map

    /// Returns whether the requests that wait for a range may go on.
    mutating func follow(_ newer: ShardSlots?) -> Bool {
        slots = newer
        weight = newer?.weight ?? 1
        wanted = mapped.flatMap(entry(towards:))
        guard newer?.closedEnd != nil else { return !isDraining }
        endDrain()
        return false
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

    // MARK: Closing a range

    /// Keeps the next range open for a while. The entries of a flush should all come between the same two ranges.
    mutating func pause(now: Instant) { move.pausesUntil = now + configuration.movePause }

    func isPaused(now: Instant) -> Bool { now < move.pausesUntil }

    func isDue(now: Instant, lastApplied: UInt64) -> Bool {
        lastApplied >= move.awaited && move.asked == nil && now >= move.restsUntil
    }

    /// Asks the target and copies a large collection to it. When nothing of that is left, the drain begins.
    mutating func prepareRange(term: UInt64, _ context: HomeContext, _ effects: inout HomeEffects) {
        guard let slots, let place = slots.leaving else { invariantFailure("a range is prepared without a move") }
        if isOver(place) { return move.draining = (SlotPlace.end, context.now) }
        if move.copies.first?.first.place != place { move.copies = [] }
        if move.copies.first?.isWorthGoingOn(with: configuration.range) == true,
            let piece = move.copies[0].nextPiece(of: configuration.range)
        {
            return ask(.take(piece), of: place.target, &effects)
        }
        let (end, large) =
            move.copies.first.map { ($0.first.end, nil) }
            ?? context.store.nextRange(from: place, size: configuration.range, in: slots.layout)
        guard exchange(&move.isTargetReady, with: false) else {
            return ask(.ask(slot: place.slot, bytes: large?.collection?.cost ?? 0), of: place.target, &effects)
        }
        if let large, move.copyAttempts < Self.maxCopyAttempts {
            var first = SlotPiece(place: place, end: end, slots: slots.layout.places.count)
            first.copy = StableHash.combine(term, requestCount) | 1
            move.copies = [EarlyCopy(of: large, first: first, size: configuration.range)]
            move.copyAttempts += 1
            return prepareRange(term: term, context, &effects)
        }
        move.draining = (end, context.now)
    }

    /// A collection that keeps being replaced is sent with its range closed.
    private static var maxCopyAttempts: Int { 3 }

    /// The key whose changes the home wants to know. It is mutating only so that the mover is not copied.
    package mutating func copiedKey() -> CacheKey? { move.copies.first?.key }

    package mutating func note(_ changes: [CopiedChange]) {
        for change in changes where !move.copies.isEmpty {
            if !move.copies[0].note(change) { move.copies = [] }
        }
    }

    /// Opens the range again if the drain has to be given up, and returns whether it has.
    mutating func abandonDrain(isActive: Bool, now: Instant) -> Bool {
        guard let since = move.draining?.since,
            !isActive || isPaused(now: now) || now.since(since) >= configuration.drainTime
        else { return false }
        move.restsUntil = now + configuration.drainTime
        endDrain()
        return true
    }

    private mutating func endDrain() {
        move.draining = nil
        move.isClosing = false
    }

    mutating func closeRange(_ effects: inout HomeEffects) {
        guard let place = slots?.leaving, let end = move.draining?.end else {
            invariantFailure("a range is closed that was not drained")
        }
        move.isClosing = true
        log(.close(place, end: end), &effects)
    }

    private mutating func log(_ command: SlotCommand, _ effects: inout HomeEffects) {
        move.awaited = .max
        effects.proposals.append(HomeProposal(id: nil, floor: 0, command: .slot(command)))
    }

    /// The entry has its place in the log, or none. Returns whether that has opened a range again.
    mutating func placed(at index: UInt64?, now: Instant) -> Bool {
        move.awaited = index ?? 0
        guard index == nil else { return false }
        move.restsUntil = now + configuration.resendInterval
        guard move.isClosing else { return false }
        endDrain()
        return true
    }

    // MARK: Sending it

    /// Takes the next step for a closed range, or logs what the map calls for if no slot is leaving.
    mutating func handOver(from state: CacheState, _ context: HomeContext, _ effects: inout HomeEffects) {
        guard let place = slots?.leaving else { return wanted.map { log($0, &effects) } ?? () }
        if let end = slots?.closedEnd, isOver(place) { return give(upTo: place.reaching(end), &effects) }
        sendPiece(of: state, to: place.target, context, &effects)
    }

    private mutating func sendPiece(
        of state: CacheState,
        to target: ShardID,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard var range = move.range ?? state.closedRange() else { return }
        move.unanswered = range
        if move.copies.first?.leads(to: range) == true {
            let piece =
                move.copies[0].nextPiece(of: configuration.range)
                ?? move.copies[0].lastPiece(of: range, newest: context.index, stamp: context.stamp)
            return ask(.take(piece), of: target, &effects)
        }
        move.copies = []
        let piece = range.nextPiece(of: configuration.range, newest: context.index, stamp: context.stamp)
        move.range = range
        ask(.take(piece), of: target, &effects)
    }

    private mutating func ask(_ request: SlotRequest, of target: ShardID, _ effects: inout HomeEffects) {
        invariant(move.asked == nil, "a target is asked twice at once")
        requestCount += 1
        move.asked = requestCount
        move.hasSentPiece = if case .take = request { true } else { false }
        effects.slotRequests.append((target, requestCount, request))
    }

    /// - Parameter answer: It is nil if none has come in time.
    package mutating func answered(
        slotRequest number: UInt64,
        with answer: SlotAnswer?,
        now: Instant,
        into effects: inout HomeEffects
    ) {
        guard move.asked == number else { return }
        move.asked = nil
        let sent = move.unanswered.take()
        switch answer {
        case .ready:
            move.isTargetReady = !move.hasSentPiece
            if move.hasSentPiece, !move.copies.isEmpty { move.copies[0].advance() }
        case .taken:
            move.range = nil
            move.copies = []
            if let first = sent?.first { give(upTo: first.place.reaching(first.end), &effects) }
        case .later, nil:
            move.range = answer == nil ? sent : nil
            if answer != nil, move.hasSentPiece { move.copies = [] }
            move.restsUntil = now + configuration.resendInterval
        }
    }

    private mutating func give(upTo place: SlotPlace, _ effects: inout HomeEffects) {
        move.range = nil
        move.copyAttempts = 0
        log(.give(place), &effects)
    }

    // MARK: Requests for keys that move

    /// Whether anything may be done with the key now. It is mutating only so that the mover is not copied.
    mutating func serves(_ key: CacheKey) -> Bool {
        guard let slots else { return true }
        if PlantedSlotBug.closedRangeServed.isPlanted { return slots.has(key.hash) }
        return slots.serves(key.hash) && !(move.isClosing && drains(key))
    }

    func drains(_ key: CacheKey) -> Bool {
        move.draining.map { slots?.isLeaving(key.hash, before: $0.end) == true } ?? false
    }

    /// Whether the key's range is closed or being drained.
    func isInNextRange(_ key: CacheKey) -> Bool {
        slots?.isLeaving(key.hash, before: slots?.closedEnd ?? move.draining?.end ?? 0) == true
    }

    mutating func park(_ key: CacheKey) { if move.parked.last != key { move.parked.append(key) } }

    /// Returns the keys whose requests have waited. The holds are forgotten, since their calls come again.
    mutating func takeParked() -> [CacheKey] {
        move.parkedHolds = OrderedMap()
        return exchange(&move.parked, with: [])
    }

    /// Returns whether a transaction's request has to wait for a range. One that has keys here may go on while the
    /// range is drained, since that waits for its end.
    mutating func parkIfInRange(_ group: HomeGroup, isUnderWay: Bool) -> Bool {
        guard group.keys.contains(where: { !serves($0.key) || !isUnderWay && drains($0.key) }) else { return false }
        if !group.call.request.isLogged { move.parkedHolds[group.call.id] = group.call.request.id }
        return true
    }

    /// A hold that began after its release would keep its keys for nobody.
    mutating func dropParkedHolds(of id: TransactionID, _ effects: inout HomeEffects) {
        for (request, owner) in move.parkedHolds where owner == id {
            move.parkedHolds[request] = nil
            effects.answers.append((request, .answer(.crowded)))
        }
    }
}
