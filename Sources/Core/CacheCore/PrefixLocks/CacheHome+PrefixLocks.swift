// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Does to the lines and the transactions what follows from `PrefixLocks`.
extension CacheHome {
    mutating func lock(
        _ prefix: KeyPrefix,
        closes: Bool,
        for call: TransactionCall,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard
            prefixLocks.locks.count < configuration.maxGroups
                || prefixLocks.locks.contains(where: { $0.id == call.request.id })
        else {
            let reason = "too many transactions are waiting to list the shard's keys"
            return effects.answers.append((call.id, .failed(.busy(reason: reason))))
        }
        prefixLocks.request(call, prefix, closes: closes, until: context.now + configuration.holdTime)
    }

    @inline(never) mutating func advancePrefixLocks(_ context: HomeContext, _ effects: inout HomeEffects) {
        for place in prefixLocks.activePlaces {
            guard let (request, closes) = prefixLocks[place].request else { continue }
            if prefixLocks[place].stage == .queued, prefixLocks.hasTurn(place) { prefixLocks[place].stage = .open }
            // What this turn has gathered is about to take the next index.
            let through = proposals.lastPlaced + (hasGathered ? 1 : 0)
            if prefixLocks[place].stage == .open, closes,
                prefixLocks.close(place, drainingThrough: through, now: context.now)
            {
                dismissGroups(writing: prefixLocks[place].prefix, &effects)
            }
            if isDrained(place, context) {
                prefixLocks[place].stage = .granted(HoldStamp(epoch: epoch, number: takeGid()))
            }
            switch prefixLocks[place].stage {
            case .granted(let stamp): effects.answers.append((request, .answer(.shared(stamp, []))))
            case .open where !closes: effects.answers.append((request, .answer(.held([]))))
            case .queued, .open, .draining: continue
            }
            prefixLocks[place].request = nil
        }
    }

    /// They would break the lock later, or keep keys that its transaction needs. Their requests are admitted anew.
    private mutating func dismissGroups(writing prefix: KeyPrefix, _ effects: inout HomeEffects) {
        for (id, group) in transactions.groups where group.isHeld || group.isQueued {
            guard group.writtenKey(where: prefix.contains) != nil else { continue }
            setStage(id, .failed(nil))
            effects.wantsCallsAgain = true
        }
    }

    /// Whether the earlier writes under a draining lock's prefix are applied, and known to every node with a copy.
    private mutating func isDrained(_ place: Int, _ context: HomeContext) -> Bool {
        guard case .draining(let index) = prefixLocks[place].stage else { return false }
        guard !PlantedPrefixBug.prefixUndrained.isPlanted else { return true }
        guard proposals.lastApplied >= index, prefixLocks[place].awaited.map(context.transactions.isPrepared) != true
        else {
            return false
        }
        let prefix = prefixLocks[place].prefix
        prefixLocks[place].awaited =
            context.transactions.tables.prepared.first { _, prepared in
                prepared.pieces.contains { $0.changes.contains { $0.changes(prefix) } }
            }?.key
        return prefixLocks[place].awaited == nil && !uncommitted.loggedWrites.contains { $0.change.changes(prefix) }
            && !open.contains { prefix.contains($0.value) && isApplied(directory[$0.value]?.lineOperation) }
    }

    @inline(never) mutating func unlockPrefixes(
        _ context: HomeContext,
        _ effects: inout HomeEffects,
        where hasEnded: (PrefixLocks.Lock) -> Bool
    ) {
        for lock in prefixLocks.remove(now: context.now, where: hasEnded) {
            if let request = lock.request { effects.answers.append((request.id, .answer(.crowded))) }
            if lock.hasBlocked { reopenIfFree(context, &effects) }
        }
    }
}

extension HomeGroup {
    /// Pieces pass a prefix lock, since its own transaction commits by them.
    func writtenKey(where isLocked: (CacheKey) -> Bool) -> CacheKey? {
        if case .piece = call.request { nil } else { keys.first { $0.isWritten && isLocked($0.key) }?.key }
    }

    fileprivate var isQueued: Bool { if case .queued = stage { true } else { false } }
}
