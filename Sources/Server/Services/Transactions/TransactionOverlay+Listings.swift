// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// KEYS, SCAN, DBSIZE and RANDOMKEY, which show what the transaction itself has done so far.
extension TransactionOverlay {
    /// Returns the keys that must be learned first, because the answer depends on whether they existed.
    func replacedKeys(for request: CacheRequest) -> [CacheKey] {
        guard case .count(let database) = request else { return [] }
        return lines.filter { $0.draft.isChanged && $0.base == nil && $0.key.database == database }.map(\.key)
    }

    /// Returns what the leader has, without the transaction's own changes, or nil if it cannot tell.
    mutating func list(_ request: CacheRequest, showing isShown: (CacheKey) -> Bool) -> CacheResult? {
        guard let leader else { return nil }
        switch request {
        case .count(let database):
            guard let figures = leader.count(in: database) else { return nil }
            for key in replacedKeys(for: request) {
                guard let read = leader.value(of: key) else { return nil }
                learn(key, read)
            }
            return .figures(figures)
        case .keys(let pattern, let database):
            return leader.keys(in: database).flatMap { filter($0, pattern, isShown) }.map(CacheResult.keys)
        case .scan(let scan):
            guard let page = leader.page(from: scan.cursor, count: scan.count, in: scan.database, only: scan.type),
                let keys = filter(scan.isNothing ? [] : page.keys, scan.pattern, isShown)
            else { return nil }
            return .page(CachePage(keys: keys, next: page.next))
        default: return nil
        }
    }

    /// Returns nil if the pattern could take too long for a leader.
    private mutating func filter(_ keys: [CacheKey], _ pattern: KeyPattern?, _ isShown: (CacheKey) -> Bool)
        -> [CacheKey]?
    {
        let searched = 1 + (pattern?.searchedBytes ?? 0)
        let comparisons = keys.reduce(0) { $0 + $1.bytes.count * searched }
        guard comparisons <= BatchLimits.comparisons else { return nil }
        count(bytes: comparisons)
        return keys.filter { pattern?.matches($0.name) != false && isShown($0) }
    }

    /// Puts the transaction's changes into the result of a listing, and notes its keys for the sweep.
    mutating func amend(_ result: CacheResult, to request: CacheRequest, showing isShown: (CacheKey) -> Bool)
        -> CacheResult
    {
        switch (request, result) {
        case (.keys(let pattern, let database), .keys(let keys)):
            return .keys(amend(keys, adding: writtenKeys(in: database, pattern, isShown), only: nil))
        case (.scan(let scan), .page(let page)) where !scan.isNothing:
            // A pass has to name only the keys that exist when it begins.
            let written = scan.cursor == 0 ? writtenKeys(in: scan.database, scan.pattern, isShown) : []
            return .page(CachePage(keys: amend(page.keys, adding: written, only: scan.type), next: page.next))
        case (.randomKey(let database), .keys(let keys)) where keys.isEmpty:
            return .keys(Array(writtenKeys(in: database, nil, isShown).prefix(1)))
        case (.count(let database), .figures(var figures)):
            count(bytes: lineBytes)
            var count = Int(clamping: figures.count) - (sweep?.removed.count { $0.database == database } ?? 0)
            for line in lines where line.draft.isChanged && line.key.database == database {
                let existed = line.base?.value != nil && sweep?.isRemoved(line.key) != true
                count += (line.draft.current.value == nil ? 0 : 1) - (existed ? 1 : 0)
            }
            figures.count = UInt64(max(0, count))
            return .figures(figures)
        default: return result
        }
    }

    private mutating func amend(_ listed: [CacheKey], adding written: [CacheKey], only type: KeyType?) -> [CacheKey] {
        sweep?.note(listed)
        return (written.isEmpty ? listed : (listed + written).distinct).filter { key in
            guard let draft = line(of: key)?.draft, draft.isChanged else { return true }
            return draft.current.value != nil && (type == nil || type == KeyType(draft.current.collection?.type))
        }
    }

    private mutating func writtenKeys(in database: CacheDatabase, _ pattern: KeyPattern?, _ isShown: (CacheKey) -> Bool)
        -> [CacheKey]
    {
        count(bytes: lineBytes)
        return lines.filter { $0.draft.isChanged && $0.draft.current.value != nil }.map(\.key)
            .filter { $0.database == database && pattern?.matches($0.name) != false && isShown($0) }
    }
}
