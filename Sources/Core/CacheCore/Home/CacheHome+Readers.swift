// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Shared holds (docs/COHERENCE.md). The groups that read a line have one line operation together, which keeps writes
/// in the queue. Readers and writers take turns, so neither starve.
extension CacheHome {
    /// Ends a shared hold or a prefix lock, and returns whether it has stood since it was answered with that stamp.
    /// A deposed home does not know what its successor has written, so the caller has to confirm the leadership
    /// afterwards.
    package mutating func endShare(
        _ id: TransactionID,
        stamp: HoldStamp,
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) -> Bool {
        guard takesTransactions else { return false }
        let hasStood =
            transactions.holds[id]?.first.flatMap { transactions.groups[$0]?.stamp } == stamp
            || prefixLocks.hasStood(stamp, for: id)
        endHold(id, context, &effects)
        if !prefixLocks.isEmpty { unlockPrefixes(context, &effects) { $0.stage == .granted(stamp) } }
        advanceGroups(context, &effects)
        return hasStood
    }

    /// Returns false if the reader has to queue, because somebody waits for the line or its value has lapsed.
    mutating func joinReaders(_ id: RequestID, at place: Slot, _ context: HomeContext) -> Bool {
        guard directory[place].queue.isEmpty, !current(directory.key(place), context).isExpired(context.stamp) else {
            return false
        }
        directory[place].lineOperation?.readers += 1
        share(with: id)
        return true
    }

    /// Lets all readers of a line's queue in with the first, and returns their number.
    mutating func admitReaders(from queue: inout [HomeWork], of key: CacheKey) -> Int32 {
        let count = queue.count
        queue = queue.filter { work in
            guard case .group(let id) = work.kind, let group = transactions.groups[id], group.isReader,
                group.awaits(key) != nil
            else { return true }
            share(with: id)
            return false
        }
        return Int32(count - queue.count)
    }

    mutating func leaveReaders(of key: CacheKey, _ context: HomeContext, _ effects: inout HomeEffects) {
        guard let place = directory.find(key) else { return }
        directory[place].lineOperation?.readers -= 1
        if directory[place].lineOperation?.readers == 0 { free(key, context, &effects) }
    }

    private mutating func share(with id: RequestID) {
        transactions.groups.modify(id) { $0.taken += 1 }
        setStage(id, .gathering)
    }
}
