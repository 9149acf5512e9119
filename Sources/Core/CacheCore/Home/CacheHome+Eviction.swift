// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Keeps the store within its limit. An eviction is a logged removal with a line operation, as an expiry is. No write
/// waits for one: a write is taken as long as the keys that must stay leave room for it.
extension CacheHome {
    /// A node whose policies or limit differ from this one's.
    package var dissenter: NodeID? { agreement.dissenter }
    /// The shard's limit, or nil if all nodes have this one's.
    package var agreedLimit: Int? { agreement.limit }

    /// A collection cannot be spread over shards, so its shard may use the room that the node's others leave.
    func limit(_ context: HomeContext) -> Int {
        let share = agreement.limit ?? context.maxBytes
        return context.store.hasCollections ? share + min(spareBytes, .max - share) : share
    }

    /// Returns the bytes that eviction will make room for.
    func evictableBytes(_ context: HomeContext, limit: Int) -> Int {
        guard mayEvict(context) else { return 0 }
        // Nobody counts the keys that all policies give up, so they are trusted for as long as eviction keeps up.
        let isSure = agreement.otherPolicies.isEmpty && !isUnheard(context)
        return isSure || context.store.bytes - evictor.pendingBytes - limit <= limit / 4
            ? context.store.evictableBytes : 0
    }

    private func mayEvict(_ context: HomeContext) -> Bool {
        context.evicts && (agreement.otherPolicies.allSatisfy(\.evicts) || leavesOut(.evictDespiteDissent))
    }

    /// The first node that gets a lease may be the one with the wrong settings.
    private func isUnheard(_ context: HomeContext) -> Bool { context.hasPeers && agreement.count < 2 }

    mutating func noteUse(_ tag: KeyTag, _ context: HomeContext) {
        if context.evicts { evictor.uses.note(tag, at: context.index, keys: context.store.count) }
    }

    /// Due after each entry and on each tick.
    mutating func evictIfDue(_ context: HomeContext, _ effects: inout HomeEffects) {
        let limit = limit(context)
        guard mayEvict(context), phase == .active, !isUnheard(context), context.now >= evictor.restsUntil, let own,
            case let need = evictor.need(context.store, limit: limit), need > 0
        else { return }
        let takesBusy = leavesOut(.evictBusyLines)
        let others = leavesOut(.evictDespiteDissent) ? [] : agreement.otherPolicies
        let victims = evictor.choose(from: context.store, need: need, limit: limit, at: context.index, sparing: others)
        {
            [directory] key in takesBusy || directory.find(key).map { directory[$0].isAtRest } ?? true
        }
        // The policies may have no key in common, and the search must not follow each entry then.
        if victims.isEmpty, !others.isEmpty { evictor.restsUntil = context.now + .milliseconds(50) }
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
