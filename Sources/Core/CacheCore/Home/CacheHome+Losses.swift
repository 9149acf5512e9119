// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Keys that Redis has evicted, expired or lost. No log entry tells of that, so a home learns of it only from a fetch
/// that finds nothing, while nodes and their clients may still have the value.
extension CacheHome {
    /// Goes on with work for which Redis was asked. Nobody may learn that a key is gone while a node can still read it.
    mutating func performFetched(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ fetched: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        let work = work.withoutOutdatedData(line: line, fetched: fetched)
        #if PLANTED_BUGS
            if configuration.hidesLostKeys { return perform(work, key, &line, fetched, context, &effects) }
        #endif
        if fetched.value == nil, work.onlyReveals(fetched, stamp: context.stamp) {
            if line.holders.isEmpty {
                // A client that follows a prefix keeps its copy after its node has dropped the line.
                feeds.tell([ChangedKey(key)], into: &effects)
            } else if !line.isAbsent {
                // The work begins again afterwards, because an owner may answer with a value that it has not logged.
                var release = newLineOperation(work, context.now)
                release.targets = line.holders.map(\.member)
                release.notice = dismissal(line, key, release.gid, fetched.version, count: line.holders.count)
                release.isPreparation = true
                return ask(release, key, &line, &effects)
            }
        }
        perform(work, key, &line, fetched, context, &effects)
    }
}

extension HomeWork {
    /// Returns whether the work may tell of the key without changing it. A change reaches all copies by itself.
    fileprivate func onlyReveals(_ current: CacheCurrent, stamp: UInt64) -> Bool {
        switch kind {
        case .read, .group: true
        case .write(let write): write.answersWithoutChange(current, stamp) != nil
        case .put, .expire, .evict, .prepared, .batch, .recall: false
        }
    }

    /// The log believes a write's unlogged data if the store lacks the key. A former owner's data would thus bring back
    /// a value that others have seen gone or replaced.
    fileprivate func withoutOutdatedData(line: DirectoryLine, fetched: CacheCurrent) -> HomeWork {
        let isOwner = line.isSilent && line.gid(of: from) != nil
        guard !isOwner, case .write(var write) = kind, let data = write.data,
            fetched.value == nil || fetched.version > data.version
        else { return self }
        write.data = nil
        return HomeWork(from: from, kind: .write(write))
    }
}
