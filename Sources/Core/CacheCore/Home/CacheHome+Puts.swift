// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What owners save, and lines that nodes have released.
extension CacheHome {
    mutating func put(
        _ gid: UInt64,
        _ reason: PutReason,
        _ data: LineData,
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        // An owner's versions share the index of the logged one that they follow. So nobody has written since if the
        // log still has that one, or an earlier write of the same owner.
        // The backing store (Redis) may have dropped it meanwhile, and then only the word of the line's present owner
        // counts: without one, others may have been told that the key is absent.
        let isForgotten = context.store.isWrittenBack && !context.store.holds(key) && current.value == nil
        let isOwners = isForgotten && line.isSilent && line.gid(of: work.from) == gid
        let isDescendant = isForgotten ? isOwners : data.version.index == current.version.index
        guard isDescendant, data.version > current.version || isOwners else {
            if !isDescendant { statistics.staleMessages += 1 }
            if reason == .evict, line.gid(of: work.from) == gid { line.drop(work.from) }
            effects.send.append((work.from, .putDone(key, gid: gid, data.version, isStored: isDescendant)))
            return conclude(work)
        }
        statistics.writeBacks += 1
        // Its version keeps the index of the last logged write.
        room.noteUse(KeyTag(key.hash), context)
        change(.persist([CacheKeyData(key, data)]), work, key, &line, current, context, &effects)
    }

    /// A line that a member released. Only the number of its latest grant will do: an older hint may have been
    /// overtaken by a newer grant.
    mutating func hint(_ key: CacheKey, _ gid: UInt64, _ from: CacheMember) {
        guard let place = directory.find(key) else { return }
        guard directory[place].lineOperation == nil, let granted = directory[place].gid(of: from),
            granted == gid || leavesOut(.hintsWithoutNumber)
        else {
            statistics.staleMessages += 1
            return
        }
        withLine(place) { _, _, line in line.drop(from) }
    }
}
