// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

/// What a shard's replicas hold of the cache. With the cluster as backing store, that is the backing store: every key
/// that is there. With Redis as backing store (`isWrittenBack`), it is what Redis may not have yet, or may lose again:
/// an entry stays until it is marked as flushed and then released, and a removed key leaves a tombstone that does the
/// same.
///
/// Part of a replicated state machine: what it holds, and in which order it is walked, depends on the changes alone.
///
/// Every function that takes a key takes its `CacheKey.hash` too: the caller has computed it to find the shard.
package struct CacheStore: Sendable {
    package let isWrittenBack: Bool
    /// This node's setting, on which only `evictableBytes` depends.
    let policies: StorePolicies
    /// The databases by number, as far as the last that has had a key.
    private(set) var tables: [StoreTable] = []
    private var total = StoreFigures()
    private var collectionCount = 0
    /// Not below the version of any removed key, so the version of every absent one.
    package internal(set) var floor = CacheVersion.zero
    var floors = KeyFloors.vacant
    /// The size of the range that is on its way to another shard.
    var closed = (bytes: 0, evictableBytes: 0)
    /// Whether the floor can lie between two log indexes, as it can from rule set 10 on. Rounded up, it is the version
    /// that the next entry gives to its value.
    var hasExactFloor = false

    package init(isWrittenBack: Bool = false, policies: StorePolicies = .none) {
        (self.isWrittenBack, self.policies) = (isWrittenBack, isWrittenBack ? .none : policies)
    }

    package var count: Int { total.count }
    package var tombstoneCount: Int { total.tombstoneCount }
    package var entryCount: Int { count + tombstoneCount }
    package var expiringCount: Int { total.expiringCount }
    /// Of keys, values and what each entry costs beside them, tombstones included.
    package var bytes: Int { total.bytes }
    /// The part of `bytes` that takes memory on this replica.
    package var memoryBytes: Int { tables.reduce(bytes) { $0 - $1.savedBytes } }
    package var evictableBytes: Int { total.evictableBytes }
    /// The bytes that count against the limit, and the part of them that cannot be evicted.
    package var countedBytes: Int { max(0, bytes - closed.bytes) }
    var keptBytes: Int { max(0, countedBytes - (evictableBytes - closed.evictableBytes)) }
    /// What waits to be written back, tombstones included.
    package var dirtyCount: Int { total.dirtyCount }
    package var dirtyBytes: Int { total.dirtyBytes }
    /// The same for equal contents and indexes of the floor, in whatever order they came about.
    package var digest: UInt64 { total.digest &+ StableHash.mix(floor.index) }

    package func figures(of database: CacheDatabase) -> StoreFigures {
        database.number < tables.count ? tables[database.number].figures : StoreFigures()
    }

    package var usedDatabases: DatabaseSet { DatabaseSet { figures(of: $0).bytes > 0 } }
    package var hasCollections: Bool { collectionCount > 0 }

    package var figuresByType: TypeFigures {
        var sum = tables.reduce(into: TypeFigures()) { $0.add($1.collections) }
        sum.add(
            keys: count - collectionCount,
            bytes: KeyType.allCases.reduce(bytes) { $0 - sum[$1].bytes },
            of: .string
        )
        return sum
    }

    // MARK: Looking

    typealias Found = (table: Int, place: StoreTable.Place)

    private func find(_ key: CacheKey, _ hash: UInt64) -> Found? {
        let table = key.database.number
        guard table < tables.count else { return nil }
        let place = key.bytes.withUnsafeBytes { tables[table].find($0, hash) }
        return place.isFound ? (table, place) : nil
    }

    @inline(__always) private func look<Result>(at found: Found, _ body: (StoreRecord) -> Result) -> Result {
        tables[found.table].bytes(around: found.place).withUnsafeBytes {
            body(StoreRecord(start: $0.baseAddress.unsafelyUnwrapped + found.place.offset))
        }
    }

    /// Returns what the key's value counts for, without the key and the entry.
    func valueCost(of key: CacheKey) -> Int? {
        find(key, key.hash).map { look(at: $0) { $0.cost } - key.bytes.count - CacheEntry.overhead }
    }

    /// Nil when nothing is held of the key: it is absent, or Redis has it.
    package func entry(_ key: CacheKey, hash: UInt64) -> CacheEntry? {
        find(key, hash).map { tables[$0][$1].entry(at: $1.offset, key: key) }
    }

    /// What `CacheOperation.evaluate` needs; nil when nothing is held of the key.
    package func get(_ key: CacheKey, hash: UInt64) -> CacheCurrent? {
        guard let found = find(key, hash) else { return nil }
        return look(at: found) { record in
            var current = CacheCurrent(value: nil, version: record.version, expiresAt: record.expiresAt)
            if record.isOutside || record.isCollection {
                current.value = tables[found.table][found.place].value(at: found.place.offset)
                current.collection = tables[found.table][found.place].collection(at: found.place.offset)
            } else if record.exists {
                current.value = [UInt8](record.tail)
            }
            return current
        }
    }

    @inline(__always) func hasCollection(at found: Found) -> Bool {
        found.place.isFound && look(at: found) { $0.isCollection }
    }

    func versionOfString(_ key: CacheKey, fromBytes least: Int) -> CacheVersion? {
        find(key, key.hash).flatMap { look(at: $0) { $0.cost >= least && !$0.isCollection ? $0.version : nil } }
    }

    /// What stands under the key; nil when only Redis knows.
    package func current(_ key: CacheKey) -> CacheCurrent? {
        get(key, hash: key.hash)
            ?? (isWrittenBack ? nil : CacheCurrent(value: nil, version: floors.version(of: key.hash) ?? floor))
    }

    package func holds(_ key: CacheKey) -> Bool { find(key, key.hash) != nil }

    /// What stands under a key of which nothing is held here or in Redis.
    package var absent: CacheCurrent { CacheCurrent(value: nil, version: floor) }

    // MARK: Changes

    /// Carries out what an operation came to, unless what is held of the key is as new. False: nothing was done.
    /// - Parameter version: of the key after the change.
    @discardableResult
    package mutating func apply(
        _ effect: CacheEffect,
        to key: CacheKey,
        hash: UInt64,
        at version: CacheVersion
    ) -> Bool {
        switch effect {
        case .none: return false
        case .store(let value, let expiresAt):
            return put(CacheEntry(key, value: value, version: version, expiresAt: expiresAt, isDirty: isWrittenBack))
        case .edit(let change):
            var entry = CacheEntry(key, value: [], version: version, expiresAt: change.expiresAt, isDirty: false)
            entry.collection = change.outcome(on: get(key, hash: hash)?.collection)
            return entry.collection != nil && put(entry)
        case .remove:
            if isWrittenBack {
                // Also of a key that is not held: Redis may have it.
                guard put(CacheEntry(key, value: nil, version: version, expiresAt: 0, isDirty: true)) else {
                    return false
                }
            } else if let found = find(key, hash) {
                guard look(at: found, { $0.version < version }) else { return false }
                drop(found)
            }
            raiseFloor(to: version, of: hash)
            return true
        }
    }

    /// Returns false, and does nothing, if what is held of the key is as new.
    mutating func put(_ entry: CacheEntry) -> Bool {
        entry.key.bytes.withUnsafeBytes { key in
            (entry.collection?.recordValue ?? entry.value ?? []).withUnsafeBytes { value in
                let borrowed = BorrowedEntry(
                    key: key,
                    hash: entry.hash,
                    value: entry.value == nil ? nil : value,
                    version: entry.version,
                    expiresAt: entry.expiresAt,
                    isDirty: entry.isDirty,
                    type: KeyType(entry.collection?.type)
                )
                return put(borrowed, at: locate(borrowed), sharing: entry.value, collection: entry.collection)
            }
        }
    }

    /// Returns where the entry stands or would stand, until the store's next change.
    @inline(__always) mutating func locate(_ entry: BorrowedEntry) -> Found {
        let table = CacheDatabase(markOf: entry.key)?.number ?? 0
        while tables.count <= table { tables.append(.empty) }
        return (table, tables[table].find(entry.key, entry.hash))
    }

    /// - Parameter array: The value's own array, if it has one, which spares a long value its copy.
    mutating func put(
        _ entry: BorrowedEntry,
        at found: Found,
        sharing array: [UInt8]? = nil,
        collection: CacheCollection? = nil
    ) -> Bool {
        let (table, place) = found
        if place.isFound {
            guard look(at: (table, place), { $0.version < entry.version }) else { return false }
            account((table, place), -1)
        }
        tables[table].put(entry, sharing: array, at: place)
        if let collection { tables[table][place].attach(collection, at: place.offset) }
        account((table, place), 1)
        tables[table].balance(place)
        return true
    }

    /// Takes the key's collection out and leaves its stub, so that a change need not copy any path of the tree. The
    /// caller must call `takeBack` or remove the key before anybody else looks.
    @inline(never) mutating func lendCollection(of key: CacheKey, now: UInt64) -> CacheCollection? {
        // One that has expired is about to be freed, which another thread should do.
        guard current(key)?.isExpired(now) == false else { return nil }
        var lent: CacheCollection?
        changeCollection(of: key) { lent = exchange(&$0, with: $0.stub) }
        return lent
    }

    @inline(never) mutating func takeBack(_ collection: CacheCollection, of key: CacheKey) {
        changeCollection(of: key) { $0 = collection }
    }

    private mutating func changeCollection(of key: CacheKey, _ body: (inout CacheCollection) -> Void) {
        guard let found = find(key, key.hash) else { return }
        var saved = 0
        tables[found.table][found.place].changeCollection(at: found.place.offset) { collection in
            saved -= collection.savedBytes
            body(&collection)
            saved += collection.savedBytes
        }
        tables[found.table].savedBytes += saved
    }

    /// Removes the key if it still has that version, and returns whether it did.
    mutating func evict(_ entry: CacheKeyVersion, at version: CacheVersion) -> Bool {
        guard let found = find(entry.key, entry.key.hash), look(at: found, { $0.version == entry.version }) else {
            return false
        }
        drop(found)
        raiseFloor(to: version, of: entry.key.hash)
        return true
    }

    /// Forgets a key that is another shard's now.
    mutating func drop(_ key: CacheKey) { if let found = find(key, key.hash) { drop(found) } }

    /// Empties the databases, also of what was not written back yet.
    package mutating func removeAll(in databases: DatabaseSet = .all, at version: CacheVersion) {
        for table in databases.members.map(\.number) where table < tables.count {
            total.add(tables[table].figures, times: -1)
            for type in KeyType.allCases { collectionCount -= tables[table].collections[type].keys }
            tables[table] = .empty
        }
        raiseFloor(to: version)
    }

    /// - Parameter hash: That of the key that is gone, or nil for any key.
    mutating func raiseFloor(to version: CacheVersion, of hash: UInt64? = nil) {
        floor = max(floor, hasExactFloor ? version : version.roundedUp)
        floors.raise(to: version, of: hash)
    }

    // MARK: Writing back

    /// Redis has this version of the key. False, and nothing done, when it has been changed since.
    @discardableResult
    package mutating func markFlushed(_ key: CacheKey, hash: UInt64, version: CacheVersion) -> Bool {
        guard let found = find(key, hash), look(at: found, { $0.version == version }) else { return false }
        setDirty(false, found)
        return true
    }

    /// Releases what Redis has and will not lose. False, and nothing done, when the key has been changed since or is
    /// not marked as flushed.
    @discardableResult
    package mutating func release(_ key: CacheKey, hash: UInt64, version: CacheVersion) -> Bool {
        guard isWrittenBack, let found = find(key, hash), look(at: found, { $0.version == version && !$0.isDirty })
        else { return false }
        // The backing store expires it by itself, and then the key is absent with a version that must not be an older
        // one.
        if look(at: found, { $0.expiresAt != 0 }) { raiseFloor(to: version.roundedUp) }
        drop(found)
        return true
    }

    /// Redis lost its data: everything that is still held has to be written again.
    package mutating func markAllDirty() {
        guard isWrittenBack else { return }
        for table in tables {
            _ = table.walk(from: 0) { record in
                if !record.isDirty, let found = find(record.key, record.hash) { setDirty(true, found) }
                return true
            }
        }
    }

    // MARK: Accounts

    private mutating func setDirty(_ isDirty: Bool, _ found: Found) {
        guard look(at: found, { $0.isDirty != isDirty }) else { return }
        account(found, -1)
        tables[found.table][found.place].toggleDirty(at: found.place.offset)
        account(found, 1)
    }

    private mutating func drop(_ found: Found) {
        account(found, -1)
        tables[found.table][found.place].remove(at: found.place.offset)
        tables[found.table].balance(found.place)
    }

    @inline(__always) private mutating func account(_ found: Found, _ sign: Int) {
        let (figures, type) = look(at: found) { (StoreFigures($0, policies), $0.type) }
        total.add(figures, times: sign)
        tables[found.table].figures.add(figures, times: sign)
        guard type != .string else { return }
        collectionCount += sign
        tables[found.table].collections.add(keys: sign, bytes: sign * figures.bytes, of: type)
        if type == .stream { tables[found.table].savedBytes += sign * savedBytes(at: found) }
    }

    @inline(never) private func savedBytes(at found: Found) -> Int {
        tables[found.table][found.place].collection(at: found.place.offset)?.savedBytes ?? 0
    }
}

extension CacheVersion {
    /// The first version of a log entry that is not below this one.
    fileprivate var roundedUp: CacheVersion { CacheVersion(index: minor > 0 && index < .max ? index + 1 : index) }
}

extension CacheCollection {
    fileprivate var recordValue: [UInt8] {
        invariant(!isStub, "a stub was stored in place of its collection")
        return withUnsafeBytes(of: (digest, UInt32(bytes))) { Array($0) }
    }
}
