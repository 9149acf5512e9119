// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Does the shard's part in keeping the store within its limit. An eviction is a logged removal with a line operation,
/// as an expiry is.
extension CacheHome {
    /// A node whose policies or limit differ from this one's.
    package var dissenter: NodeID? { agreement.dissenter }
    /// The limit of a node's store, or nil if all nodes have this one's.
    package var agreedLimit: Int? {
        agreement.limit.map { min($0, StoreRoom.maxBytes) * configuration.shardCount }
    }

    func limit(_ context: HomeContext) -> Int {
        let limit = min(agreedLimit ?? context.maxBytes, StoreRoom.maxBytes)
        return leavesOut(.shareForEachShard) ? limit / configuration.shardCount : limit
    }

    /// Returns what the shard's fullest node holds, and the part of it that eviction will not make room for.
    mutating func load(_ context: HomeContext, limit: Int) -> (bytes: Int, keptBytes: Int) {
        let bytes = context.store.countedBytes - evictor.pendingBytes + context.room.bytes
        // Nobody counts the keys that all policies give up, so they are trusted for as long as eviction keeps up.
        guard mayEvict(context), agreement.otherPolicies.isEmpty && !isUnheard(context) || bytes - limit <= limit / 4
        else { return (bytes, bytes) }
        return (bytes, context.store.keptBytes + context.room.keptBytes)
    }

    private func mayEvict(_ context: HomeContext) -> Bool {
        context.evicts && (agreement.otherPolicies.allSatisfy(\.evicts) || leavesOut(.evictDespiteDissent))
    }

    /// The first node that gets a lease may be the one with the wrong settings.
    private func isUnheard(_ context: HomeContext) -> Bool { context.hasPeers && agreement.count < 2 }

    mutating func noteUse(_ tag: KeyTag, _ context: HomeContext) {
        if context.evicts { evictor.uses.note(tag, at: context.stamp, keys: context.store.count) }
    }

    /// Due on each tick, and as long as `context.room` has an order or writes wait for room.
    package mutating func watchRoom(_ context: HomeContext, into effects: inout HomeEffects) {
        guard phase != .idle else { return }
        resumeWaiters(context, &effects)
        advanceGroups(context, &effects)
        guard context.evicts else { return }
        evictIfDue(context, &effects)
        let isStale = context.room.order != nil || evictor.offer == nil
        let lifetime = isStale ? Self.searchPause : StoreCensus.reportInterval
        guard isEvicting(context), context.now >= evictor.offeredAt + lifetime else { return }
        evictor.offeredAt = context.now
        evictor.renewOffer(from: context.store, at: context.index, sparing: sparedPolicies, isFree: freeKeys)
    }

    private static var searchPause: Interval { .milliseconds(50) }

    private func isEvicting(_ context: HomeContext) -> Bool {
        mayEvict(context) && phase == .active && !isUnheard(context) && !context.room.isSpreading
    }

    private var sparedPolicies: [StorePolicies] { leavesOut(.evictDespiteDissent) ? [] : agreement.otherPolicies }

    private var freeKeys: (CacheKey) -> Bool {
        {
            [
                directory, uncommitted, slots, end = slots?.closedEnd ?? mover.draining?.end,
                takesBusy = leavesOut(.evictBusyLines)
            ]
            key in
            guard slots?.isLeaving(key.hash, before: end ?? 0) != true, !uncommitted.contains(key) else { return false }
            return takesBusy || directory.find(key).map { directory[$0].isAtRest } ?? true
        }
    }

    /// A shard that has all the keys that its fullest node may evict needs no order.
    private func need(_ context: HomeContext, limit: Int) -> (bytes: Int, minimumAge: UInt64) {
        let own = context.store.countedBytes - evictor.pendingBytes
        let evictable = own - context.store.keptBytes
        guard context.room.bytes > context.room.keptBytes else {
            return (
                StoreEvictor.excess(evictable: evictable, kept: own - evictable + context.room.bytes, limit: limit), 0
            )
        }
        return context.room.order.map { (min(evictable, own - min(own, $0.floor)), $0.minimumAge) } ?? (0, 0)
    }

    /// Due after each entry.
    mutating func evictIfDue(_ context: HomeContext, _ effects: inout HomeEffects) {
        evictor.timeline.note(index: context.index, stamp: context.stamp)
        let limit = limit(context)
        guard isEvicting(context), context.now >= evictor.restsUntil, !evictor.isSaturated, let own,
            case let need = need(context, limit: limit), need.bytes > 0
        else { return }
        let takesBusy = leavesOut(.evictBusyLines)
        let victims = evictor.choose(
            from: context.store,
            need: need.bytes,
            // A value that nearly fills the store stays while it fits.
            largest: load(context, limit: limit).bytes > limit ? .max : limit / 2,
            minimumAge: need.minimumAge,
            at: context.index,
            sparing: sparedPolicies,
            isFree: freeKeys
        )
        // The policies may have no key in common, and the search must not follow each entry then.
        if victims.isEmpty, !sparedPolicies.isEmpty { evictor.restsUntil = context.now + Self.searchPause }
        if !victims.isEmpty { evictor.offeredAt = .zero }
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
