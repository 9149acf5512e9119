// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Keeps the store within its limit. An eviction is a logged removal with a line operation, as an expiry is. No write
/// waits for one: a write is taken as long as the keys that must stay leave room for it.
extension CacheHome {
    /// A node whose policies differ from this one's. Nothing is evicted while there is one, since it is not known which
    /// keys the operator means to keep.
    package var dissenter: NodeID? { dissenters.first?.node }

    func mayEvict(_ context: HomeContext) -> Bool {
        context.evicts && (dissenters.isEmpty || leavesOut(.evictDespiteDissent))
    }

    mutating func noteUse(_ tag: KeyTag, _ context: HomeContext) {
        if context.evicts { evictor.uses.note(tag, at: context.index, keys: context.store.count) }
    }

    /// Due after each entry and on each tick.
    mutating func evictIfDue(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard mayEvict(context), phase == .active, let own,
            case let need = evictor.need(context.store, limit: context.maxBytes), need > 0
        else { return }
        let takesBusy = leavesOut(.evictBusyLines)
        let victims = evictor.choose(from: context.store, need: need, limit: context.maxBytes, at: context.index) {
            [directory] key in takesBusy || directory.find(key).map { directory[$0].isAtRest } ?? true
        }
        for (key, version, bytes) in victims {
            evictor.begin(key, bytes: bytes)
            let work = HomeWork(from: own, kind: .evict(version))
            // Most victims have no holder, and their line only keeps others waiting until the entry is applied.
            if let place = directory.insertVacant(key) {
                var lineOperation = newLineOperation(work, context.now)
                lineOperation.log = .proposed
                directory[place].lineOperation = lineOperation
                gatheredEvictions.append(CacheKeyVersion(key, version))
            } else if takesBusy, directory[key]?.isAtRest == false {
                gatheredEvictions.append(CacheKeyVersion(key, version))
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
        guard current.value != nil, current.version == version else { return evictor.end(key) }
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
