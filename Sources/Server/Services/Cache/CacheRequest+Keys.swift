// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore

/// The first different keys of a request, which may have very many.
package struct FirstKeys {
    package private(set) var first: [CacheKey] = []
    /// The number of further keys, counting repetitions.
    private(set) var more = 0
    fileprivate let limit: Int

    fileprivate init(limit: Int) { self.limit = limit }

    fileprivate mutating func add(_ request: CacheRequest) {
        switch request {
        case .read(let key), .write(let key, _, _), .inspect(let key), .evict(let key): add(CollectionOfOne(key))
        case .readMany(let keys), .watch(let keys): add(keys)
        case .writeMany(let writes), .setAll(let writes, _): add(writes.lazy.map(\.key))
        case .move(let move): add([move.source, move.target])
        case .merge(let merge): add([merge.target] + merge.sources)
        case .script(let call):
            add(call.keys.lazy.map { CacheKey(Array($0.prefix(CacheLimits.keyBytes)), in: call.database) })
        case .collections(let asked): add(asked.keys)
        case .transaction(let transaction): for part in transaction.requests { add(part) }
        case .scan, .publish, .subscriptions, .keys, .randomKey, .count, .removeAll, .clear, .replicate, .statistics,
            .flush, .reseal:
            break
        }
    }

    private mutating func add(_ keys: some RandomAccessCollection<CacheKey>) {
        var rest = keys[...]
        while first.count < limit, let key = rest.popFirst() {
            if !first.contains(key) { first.append(key) }
        }
        more += rest.count
    }
}

extension CacheRequest {
    package func firstKeys(_ limit: Int) -> FirstKeys {
        var keys = FirstKeys(limit: limit)
        keys.add(self)
        return keys
    }
}

/// The keys that reading commands have found and not found, which Redis calls hits and misses.
@usableFromInline
package struct KeyLookups: Sendable, Equatable {
    @usableFromInline package var found = 0
    @usableFromInline package var absent = 0

    package init() {}

    @inlinable package mutating func count(isFound: Bool) { if isFound { found &+= 1 } else { absent &+= 1 } }

    @inlinable package mutating func add(_ other: KeyLookups) {
        found &+= other.found
        absent &+= other.absent
    }
}
