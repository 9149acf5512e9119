// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What a move means for the lines: a range is closed only when nothing is under way in it, and its requests wait.
extension CacheHome {
    /// Must be called when the home begins to lead, and whenever an entry has changed the shard's slots.
    package mutating func follow(_ newer: ShardSlots?, _ context: HomeContext, into effects: inout HomeEffects) {
        if mover.follow(newer) { resumeRange(context, &effects) }
    }

    /// Whether a transaction in pieces is under way, which would begin anew if its keys moved.
    package func hasLargeTransaction(_ context: HomeContext) -> Bool {
        context.transactions.tables.prepared.contains { $0.value.progress != nil }
    }

    /// Due on each tick and at the end of each turn while `mover.isMoving`.
    package mutating func moveSlot(of state: CacheState, _ context: HomeContext, into effects: inout HomeEffects) {
        guard isLeading, mover.isDue(now: context.now, lastApplied: proposals.lastApplied), !barrier.isClosed else {
            return
        }
        guard mover.hasOpenRange else { return mover.handOver(from: state, context, &effects) }
        if !mover.isDraining {
            guard phase == .active, !mover.isPaused(now: context.now), !hasLargeTransaction(context) else { return }
            guard mover.isCleared else {
                if members.hasLease(context.now) { rest() }
                return
            }
            mover.prepareRange(term: epoch.term, context, &effects)
        }
        if mover.abandonDrain(isActive: phase == .active, now: context.now) { return resumeRange(context, &effects) }
        if mover.isDraining, isDrained { mover.closeRange(&effects) }
    }

    private var isDrained: Bool {
        let hasTransaction =
            transactions.groups.contains { $0.value.keys.contains { mover.drains($0.key) } }
            || transactions.prepared.contains { $0.value.keys.contains { mover.drains($0) } }
        guard !hasTransaction || PlantedSlotBug.closedWhilePrepared.isPlanted, !hasGathered else { return false }
        return !open.contains { mover.drains($0.value) }
    }

    /// The entry has its place in the log, or none.
    mutating func placedMove(at index: UInt64?, _ context: HomeContext, _ effects: inout HomeEffects) {
        if mover.placed(at: index, now: context.now) { resumeRange(context, &effects) }
    }

    private mutating func resumeRange(_ context: HomeContext, _ effects: inout HomeEffects) {
        for key in mover.takeParked() {
            if let place = directory.find(key) { withLine(place) { $0.goOn($1, &$2, context, &effects) } }
        }
        effects.wantsCallsAgain = true
    }

    /// Whether a node may be given a line of a key that has no holder.
    func grantsLine(of key: CacheKey) -> Bool {
        directory.count / mover.weight < configuration.maxLines && mover.slots?.isLeaving(key.hash) != true
    }

    /// Turns the work away if its key has moved. Returns false if it has to wait for the key's range instead.
    mutating func divert(_ work: HomeWork, _ key: CacheKey, _ effects: inout HomeEffects) -> Bool {
        guard let place = mover.slots?.detour(for: key) else {
            mover.park(key)
            return false
        }
        refuse(work, key, .moved(place), &effects)
        if work.isPut { effects.send.append((work.from, .refused(key, number: 0, isWrite: false, .moved(place)))) }
        return true
    }
}
