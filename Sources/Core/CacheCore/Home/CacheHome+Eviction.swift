// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Does the shard's part in keeping the store within its limit. An eviction is a logged removal with a line operation,
/// as an expiry is.
extension CacheHome {
    /// A node whose policies or limit differ from this one's.
    package var dissenter: NodeID? { room.agreement.dissenter }
    /// The limit of a node's store, or nil if all nodes have this one's.
    package var agreedLimit: Int? { room.agreedLimit }

    /// Due on each tick, and as long as `context.room` has an order or writes wait for room.
    package mutating func watchRoom(_ context: HomeContext, into effects: inout HomeEffects) {
        guard phase != .idle else { return }
        resumeWaiters(context, &effects)
        advanceGroups(context, &effects)
        guard context.evicts else { return }
        evictIfDue(context, &effects)
        if phase == .active, room.isOfferDue(context) { room.renewOffer(context, isFree: freeKeys) }
    }

    private var freeKeys: (CacheKey) -> Bool {
        { [directory, uncommitted, mover, takesBusy = leavesOut(.evictBusyLines)] key in
            guard !mover.isInNextRange(key), !uncommitted.contains(key) else { return false }
            return takesBusy || directory.find(key).map { directory[$0].isAtRest } ?? true
        }
    }

    /// Due after each entry.
    mutating func evictIfDue(_ context: HomeContext, _ effects: inout HomeEffects) {
        room.noteTime(context)
        guard phase == .active, let own = members.own, let need = room.dueEviction(context) else { return }
        let takesBusy = leavesOut(.evictBusyLines)
        for (key, version, bytes) in room.chooseVictims(for: need, context, isFree: freeKeys) {
            room.beginEviction(of: key, bytes: bytes)
            let work = HomeWork(from: own, kind: .evict(version))
            // Most victims have no holder, and their line only keeps others waiting until the entry is applied.
            if let place = directory.insertVacant(key) {
                var lineOperation = newLineOperation(work, context.now)
                lineOperation.log = .proposed
                directory[place].lineOperation = lineOperation
                proposals.gather(eviction: CacheKeyVersion(key, version))
            } else if takesBusy, directory[key]?.isAtRest == false {
                proposals.gather(eviction: CacheKeyVersion(key, version))
            } else {
                accept(work, key, context, &effects)
            }
        }
    }

    /// Ends an applied eviction that nobody was told of and nobody waits for, or returns false.
    mutating func endLoneEviction(_ key: CacheKey) -> Bool {
        guard let place = directory.find(key), directory[place].queue.isEmpty, directory[place].holders.isEmpty,
            directory[place].lineOperation?.notice == nil, case .evict? = directory[place].lineOperation?.work.kind
        else { return false }
        directory[place].lineOperation = nil
        directory.removeVacant(place)
        return true
    }

    mutating func evict(
        _ version: CacheVersion,
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard current.value != nil, current.version == version else { return room.endEviction(of: key) }
        guard line.isSilent, !leavesOut(.evictUnlogged) else {
            if leavesOut(.evictUnannounced) { line.holders = [] }
            return change(.evict([CacheKeyVersion(key, version)]), work, key, &line, current, context, &effects)
        }
        // The owner may have written since, and even have made it a key that must stay.
        var lineOperation = newLineOperation(work, context.now)
        lineOperation.targets = line.holders.map(\.member)
        lineOperation.notice = dismissal(line, key, lineOperation.gid, version, count: 1)
        lineOperation.isPreparation = true
        ask(lineOperation, key, &line, &effects)
    }
}
