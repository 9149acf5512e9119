// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives
import SynclineServices

/// A dictionary on which requests run one at a time. It shares only the meaning of an operation with the nodes, which
/// other tests compare with Redis, and nothing of their overlays, lines or stores.
struct KeyModel {
    private var entries = OrderedMap<CacheKey, CacheCurrent>()
    /// The keys of the running program.
    private var places: [CacheKey] = []
    var now: UInt64 = 0

    func type(of key: CacheKey) -> KeyType? { entries[key].map { KeyType($0.collection?.type) } }
    func keys(in database: CacheDatabase) -> [CacheKey] { entries.keys.filter { $0.database == database } }

    /// Returns nil if the keys do not determine the result.
    mutating func perform(_ request: CacheRequest) -> CacheResult? {
        switch request {
        case .read(let key): return .read(read(key))
        case .readMany(let keys): return .reads(keys.map(read))
        case .write(let key, let operation, _): return CacheResult(.answered(write(key, operation), version: .zero))
        case .writeMany(let writes): return .writes(writes.map { CacheWritten(write($0.key, $0.operation), .zero) })
        case .setAll(let writes, let onlyIfNew):
            if onlyIfNew, writes.contains(where: { entries[$0.key] != nil }) {
                return .written(.notDone, version: .zero)
            }
            for one in writes { _ = write(one.key, one.operation) }
            return .written(.done, version: .zero)
        case .move(let move): return perform(move)
        case .merge(let merge):
            do throws(CacheRefusal) {
                guard merge.sources.allSatisfy({ entries[$0]?.collection == nil }) else { throw .wrongType }
                let outcome = try merge.outcome(of: merge.sources.map { entries[$0]?.value })
                _ = write(merge.target, outcome.write)
                return .written(outcome.answer, version: .zero)
            } catch { return .failed(Problem(error)) }
        case .collections(let asked):
            places = asked.keys
            do { return .collected(try asked.program.run(on: &self), keys: asked.keys) } catch {
                return .collected([.refused(error)], keys: [])
            }
        case .removeAll: return perform(.clear(.all))
        case .clear(let databases):
            for key in entries.keys where databases.has(key.database) { entries[key] = nil }
            return .removedAll
        default: return nil
        }
    }

    private func read(_ key: CacheKey) -> CacheRead {
        let entry = entries[key]
        let remaining = entry.flatMap { $0.expiresAt == 0 ? nil : $0.expiresAt - now }
        let data = LineData(value: entry?.value, version: .zero, remaining: remaining, collection: entry?.collection)
        return CacheRead(data, .invalid)
    }

    private mutating func write(_ key: CacheKey, _ operation: CacheOperation) -> CacheAnswer {
        if case .collection(let inner) = operation { return .collection(edit(key, by: inner), isChange: true) }
        // A collection expires as a string does.
        var current = entries[key] ?? CacheCurrent(value: nil, version: .zero)
        let kept =
            if case .expire(_, _, wantsValue: false) = operation { current.collection.take() } else {
                CacheCollection?.none
            }
        let change = operation.evaluate(current, now: now)
        switch change.effect {
        case .none: break
        case .remove: entries[key] = nil
        case .store(let value, let end):
            entries[key] = CacheCurrent(value: value, version: .zero, expiresAt: end, collection: kept)
        case .edit: invariantFailure("the model does not know how \(operation) changes a collection")
        }
        return change.answer
    }

    private mutating func edit(_ key: CacheKey, by operation: CollectionOperation) -> CollectionAnswer {
        guard type(of: key) != .string else { return .refused(.wrongType) }
        let old = entries[key]?.collection?.value
        let (answer, edits) = operation.evaluate(on: old)
        var value = old ?? CollectionValue(operation.type)
        for edit in edits { value.apply(edit) }
        keep(value, as: key, until: entries[key]?.expiresAt ?? 0)
        return answer
    }

    private mutating func keep(_ value: CollectionValue, as key: CacheKey, until end: UInt64) {
        entries[key] =
            value.exists
            ? CacheCurrent(value: [], version: .zero, expiresAt: end, collection: CacheCollection(value)) : nil
    }

    private mutating func perform(_ move: CacheMove) -> CacheResult {
        let isRename = !move.keepsSource && move.source.database == move.target.database
        if isRename, entries[move.source] == nil { return .failed(Problem(.invalid, "no such key")) }
        guard let moved = entries[move.source], move.replacesTarget || entries[move.target] == nil else {
            return .written(.notDone, version: .zero)
        }
        if !move.keepsSource { entries[move.source] = nil }
        entries[move.target] = moved
        return .written(.done, version: .zero)
    }
}

extension KeyModel: CollectionKeys {
    var count: Int { places.count }
    var isTrial: Bool { false }

    mutating func perform(_ operation: CollectionOperation, at place: Int) -> CollectionAnswer {
        edit(places[place], by: operation)
    }

    mutating func store(_ value: CollectionValue, at place: Int) { keep(value, as: places[place], until: 0) }
}
