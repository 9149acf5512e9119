// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

/// The cache's part of a shard's state machine: the backing store, or with Redis as backing store what Redis may lack,
/// and in the system shard who may hold lines.
package struct CacheState: Sendable {
    package internal(set) var store: CacheStore
    package private(set) var view = CacheView()
    package var naming = Naming.vacant
    package var leaseChoices = LeaseChoices.vacant
    /// The highest fencing token that each guarded key has been written with.
    var fences = OrderedMap<CacheKey, UInt64>()
    /// How often it may have forgotten some of those, from rule set 11 on.
    package var fenceLosses: UInt64?
    /// What is larger is freed by another thread.
    static let discardedBytes = 1 << 20

    /// The backing store as it was last met.
    package private(set) var backingStore = BackingStoreMark()
    /// How often it was found changed.
    package private(set) var backingStoreChanges: UInt64 = 0
    package private(set) var clearings = Clearings()
    /// An index before which no key was left to the backing store alone. Only scans read it, so replicas may differ.
    private var firstRelease = UInt64.max
    package internal(set) var transactions = TransactionLedger()
    package internal(set) var slots: ShardSlots?
    /// The ranges of which only some pieces have come, by their slots.
    var arriving = OrderedMap<Int, ArrivingRange>()
    /// The history, from rule set 4 on.
    var history: TransactionHistory?
    /// Whether an operation beyond a limit fails its transaction, whose others may remove what it was to read.
    private(set) var abortsAtLimits = false
    /// The date at which cluster time stood at zero. Its owner takes it from the shard's calendar.
    package var dateOrigin: UInt64 = 0
    #if PLANTED_BUGS
        package var plantedTransactionBug: PlantedTransactionBug?
    #endif

    package init(isWrittenBack: Bool, policies: StorePolicies = .none) {
        store = CacheStore(isWrittenBack: isWrittenBack, policies: policies)
    }

    package var isBackingStoreToClear: Bool { !clearings.pending.isEmpty }

    package var digest: UInt64 {
        var hash = StableHash.combine(store.digest, view.version)
        for member in view.members {
            hash = StableHash.combine(StableHash.combine(hash, member.node.rawValue), member.incarnation)
        }
        if store.isWrittenBack {
            hash = StableHash.combine(hash, clearings.digest)
            hash = StableHash.combine(hash, StableHash.combine(backingStoreChanges, backingStore.hash))
        }
        if store.floor.minor > 0 { hash = StableHash.combine(hash, UInt64(store.floor.minor)) }
        if !transactions.isUnused { hash = StableHash.combine(hash, transactions.digest) }
        if let slots { hash = StableHash.combine(StableHash.combine(hash, slots.digest), store.floors.digest) }
        for range in arriving.values { hash = StableHash.combine(hash, range.keys.digest) }
        return StableHash.combine(hash, UInt64(fences.count))
    }

    package mutating func follow(_ rules: RuleSet) {
        store.hasExactFloor = rules.hasExactVersionFloor
        abortsAtLimits = rules.abortsAtLimits
        if rules.countsForgottenFences, fenceLosses == nil { fenceLosses = 1 }
    }

    // MARK: Reading

    /// What stands under the key; nil when only the backing store (Redis) knows.
    package func current(_ key: CacheKey) -> CacheCurrent? { store.current(key) }

    /// Whether a copy of the state would show a key outside database 0.
    package var hasDatabases: Bool {
        guard store.usedDatabases.isSubset(of: .zero) else { return true }
        let prepared = transactions.tables.prepared.flatMap { $0.value.keys }
        return (prepared + fences.keys + (history?.keys ?? [])).contains { $0.database != .zero }
    }

    /// Whether the state itself has an entry of the key.
    package func holds(_ key: CacheKey) -> Bool { store.holds(key) }

    /// What the backing store has under a key that the state does not hold.
    /// - Parameter found: nil: nothing.
    package func current(_ key: CacheKey, found: LineData?, stamp: UInt64) -> CacheCurrent {
        guard let found, let value = found.value, found.remaining != 0,
            !clearings.covers(found.version, of: key)
        else { return store.absent }
        return CacheCurrent(
            value: value,
            version: found.version,
            expiresAt: found.remaining.map { stamp &+ $0 } ?? 0
        )
    }

    // MARK: Changing

    package mutating func apply(
        _ command: CacheCommand,
        index: LogIndex,
        stamp: UInt64,
        into effects: inout CacheEffects
    ) -> CacheResponse {
        let version = version(at: index)
        switch command {
        case .write(let key, let payload): return write(key, payload, version, stamp, &effects)
        case .sets(let sets): return apply(sets, index: index, stamp: stamp, into: &effects) { _ in true }
        case .persist(let entries):
            for entry in entries { persist(entry.data, entry.key, stamp, &effects) }
        case .expire(let entries):
            for entry in entries {
                let hash = entry.key.hash
                guard let current = store.get(entry.key, hash: hash), current.version == entry.version else { continue }
                if current.isExpired(stamp) {
                    change(.remove, entry.key, version, &effects, causes: [ChangeCauses(.expired)])
                }
            }
        case .undo(let undo): change(undo.effect, undo.key, version, &effects)
        case .evict(let entries):
            for entry in entries {
                if store.hasCollections, current(entry.key)?.version == entry.version {
                    leaveCollection(entry.key, for: .remove, &effects)
                }
                let expiring = store.expiringCount
                guard store.evict(entry, at: version) else { continue }
                if store.expiringCount < expiring { effects.expiries.append((entry.key, 0)) }
                if effects.wantsChanges {
                    effects.changed.append(ChangedKey(entry.key, causes: ChangeCauses(.evicted)))
                }
            }
        case .removeAll(let databases):
            effects.discarded.append(store)
            if let history { effects.discarded.append(history) }
            store.removeAll(in: databases, at: version)
            history?.forget(databases)
            if store.isWrittenBack { clearings.begin(databases, at: index.rawValue) }
            if let tally = tally(of: .zero) { return .cleared(tally) }
        case .flushed(let entries):
            for entry in entries { store.markFlushed(entry.key, hash: entry.key.hash, version: entry.version) }
        case .released(let entries):
            firstRelease = min(firstRelease, index.rawValue)
            for entry in entries {
                let expiring = store.expiringCount
                store.release(entry.key, hash: entry.key.hash, version: entry.version)
                if store.expiringCount < expiring { effects.expiries.append((entry.key, 0)) }
            }
        case .backingStoreChanged(let mark):
            backingStore = mark
            backingStoreChanges += 1
            store.markAllDirty()
        case .backingStoreFenced(let mark): backingStore = mark
        case .backingStoreCleared(let cleared): clearings.end(cleared.index)
        case .join(let member):
            if !leaseChoices.hasEnded(member, in: view), view.join(member) { announceView(&effects) }
        case .remove(let member):
            if view.remove(member) { announceView(&effects) }
        case .stand(let member, let isCandidate):
            guard naming.note(member, isCandidate: isCandidate, in: view) else { break }
            view.renew()
            announceView(&effects)
        case .choose(let member, let choice): leaseChoices.note(choice, of: member, in: view)
        case .commit(let command): return apply(command, version, stamp, &effects)
        case .slot(let command): return apply(command, index, stamp, &effects)
        case .effects(let sets): for set in sets { apply(set, &effects) }
        }
        return .done
    }

    private mutating func announceView(_ effects: inout CacheEffects) {
        naming.follow(view)
        effects.view = view
    }

    /// - Parameter admits: is asked for each in turn whether its request is new, and remembers its answer if so.
    package mutating func apply(
        _ sets: SetList,
        index: LogIndex,
        stamp: UInt64,
        into effects: inout CacheEffects,
        admits: (SetList.Item) -> Bool
    ) -> CacheResponse {
        var skipped: [Int] = []
        var position = 0
        let version = version(at: index)
        sets.visit { set, key, value in
            defer { position += 1 }
            guard admits(set) else { return skipped.append(position) }
            let entry = BorrowedEntry(
                key: key,
                hash: CacheKey.hash(of: key),
                value: value,
                version: version,
                expiresAt: set.lifetime == 0 ? 0 : stamp &+ UInt64(set.lifetime),
                isDirty: store.isWrittenBack
            )
            let old = effects.wantsChanges ? current(CacheKey([UInt8](key))) : nil
            var found = store.locate(entry)
            if store.hasCollection(at: found) {
                leaveCollection(CacheKey([UInt8](key)), for: .remove, &effects)
                found = store.locate(entry)
            }
            let expiring = store.expiringCount
            guard store.put(entry, at: found) else { return }
            report(
                CacheKey([UInt8](key)),
                [ChangeCauses.ofSet(expires: entry.expiresAt != 0).meeting(old, at: stamp)],
                expiresAt: entry.expiresAt,
                expiringBefore: expiring,
                &effects
            )
        }
        return .setsDone(skipped: skipped)
    }

    /// Forgets the nodes of a backup's cluster. Redis may have later versions of the keys that are held here, and
    /// those would come back when the keys are released, so the keys are written back with a version above them.
    package mutating func restore(at index: LogIndex) {
        view = CacheView()
        naming = .vacant
        leaseChoices = .vacant
        slots?.versionOffset = 0
        restoreTransactions(at: index)
        beginHistory(after: index, hasGap: false)
        guard store.isWrittenBack else { return }
        let held = store
        held.forEach { entry in
            let effect = entry.value.map { CacheEffect.store($0, expiresAt: entry.expiresAt) } ?? .remove
            store.apply(effect, to: entry.key, hash: entry.hash, at: CacheVersion(index: index.rawValue))
        }
    }

    private mutating func persist(
        _ data: LineData,
        _ key: CacheKey,
        _ stamp: UInt64,
        _ effects: inout CacheEffects
    ) {
        let held = current(key)
        if let current = held, data.version <= current.version { return }
        if held == nil, clearings.covers(data.version, of: key) { return }
        store(data, key, stamp, &effects)
    }

    private mutating func write(
        _ key: CacheKey,
        _ payload: WritePayload,
        _ version: CacheVersion,
        _ stamp: UInt64,
        _ effects: inout CacheEffects
    ) -> CacheResponse {
        let (data, token) = (payload.data, payload.token)
        if data == nil, token == 0, payload.earlier.isEmpty, !payload.operation.needsCurrent {
            // What a plain SET takes the place of need not be looked for.
            let outcome = payload.operation.evaluate(store.absent, now: stamp, origin: dateOrigin)
            let causes = effects.wantsChanges ? events(of: payload, outcome.effect, key, stamp) : nil
            change(outcome.effect, key, version, &effects, causes: causes)
            return .written(outcome.answer, version)
        }
        // The history may need the collection as it was.
        var lent =
            store.hasCollections && payload.suitsChangeInPlace && history?.hasEdits(of: key) != true
            ? store.lendCollection(of: key, now: stamp) : nil
        let held = current(key)
        var current = held ?? store.absent
        // Of a key that is not held, the home's word is what the backing store has: the version of an absent key says
        // nothing about this one.
        var newer = data.flatMap { held == nil || $0.version > current.version ? $0 : nil }
        if held == nil, let data, clearings.covers(data.version, of: key) { newer = nil }
        if let data = newer {
            current = CacheCurrent(
                value: data.value,
                version: data.version,
                expiresAt: data.remaining.map { stamp &+ $0 } ?? 0
            )
        }
        if token != 0, let refusal = refusal(ofGuarded: payload, key) {
            // The owner's data reaches the log all the same, as below: its line may be about to be somebody else's.
            if let data = newer { store(data, key, stamp, &effects) }
            return .written(refusal, current.version)
        }
        var run = OperationRun(current, version, stamp, origin: dateOrigin, wantsCauses: effects.wantsChanges)
        if lent != nil { run.swapCollection(with: &lent) }
        let (outcomes, last) = run.carryOut(payload)
        if lent != nil, let collection = run.current.collection { store.takeBack(collection, of: key) }
        let effect = run.effect
        if case .none = effect {
            if let data = newer { store(data, key, stamp, &effects) }
            if !run.causes.isEmpty { effects.changed.append(key, causes: run.causes) }
        } else {
            self.change(effect, key, last.version, &effects, causes: run.causes)
        }
        return .written(last.answer, last.version, earlier: outcomes)
    }

    private func events(of payload: WritePayload, _ effect: CacheEffect, _ key: CacheKey, _ stamp: UInt64)
        -> [ChangeCauses]
    {
        (payload.events.isEmpty ? [ChangeCauses(of: effect)] : payload.events).meeting(current(key), at: stamp)
    }

    /// What an owner wrote without the log, if it is newer.
    private mutating func store(_ data: LineData, _ key: CacheKey, _ stamp: UInt64, _ effects: inout CacheEffects) {
        let end = data.remaining.map { stamp &+ max(1, $0) } ?? 0
        change(data.value.map { .store($0, expiresAt: end) } ?? .remove, key, data.version, &effects)
    }

    mutating func change(
        _ effect: CacheEffect,
        _ key: CacheKey,
        _ version: CacheVersion,
        _ effects: inout CacheEffects,
        causes: [ChangeCauses]? = nil,
        isRemembered: Bool = false
    ) {
        if store.hasCollections {
            leaveCollection(key, for: effect, isRemembered: isRemembered, &effects)
            if key == effects.copiedKey { noteCopied(effect, key, version, &effects) }
        }
        let expiring = store.expiringCount
        guard store.apply(effect, to: key, hash: key.hash, at: version) else { return }
        report(
            key,
            causes ?? [ChangeCauses(of: effect)],
            expiresAt: effect.expiresAt,
            expiringBefore: expiring,
            &effects
        )
    }

    /// Tells the effects of a change. The key is made only if they need it.
    @inline(__always)
    private mutating func report(
        _ changed: @autoclosure () -> CacheKey,
        _ causes: @autoclosure () -> [ChangeCauses],
        expiresAt: UInt64,
        expiringBefore: Int,
        _ effects: inout CacheEffects
    ) {
        let changesExpiry = expiresAt != 0 || store.expiringCount < expiringBefore
        guard changesExpiry || effects.wantsChanges || store.isWrittenBack else { return }
        let key = changed()
        if changesExpiry { effects.expiries.append((key, expiresAt)) }
        if effects.wantsChanges { effects.changed.append(key, causes: causes()) }
        if store.isWrittenBack { effects.dirty.append(key) }
    }
}

/// What applying one command brought about.
package struct CacheEffects: Sendable {
    /// Answers to commands, with the log index that carried them.
    package var responses: [(index: UInt64, CacheResponse)] = []
    /// Keys that got an expiry, in cluster milliseconds. Zero says that a key has lost it or is gone.
    package var expiries: [(key: CacheKey, expiresAt: UInt64)] = []
    /// Keys that the backing store has to be told of.
    package var dirty: [CacheKey] = []
    /// The keys that were written or removed, if the caller wants them.
    package var changed: [ChangedKey] = []
    package var wantsChanges = false
    /// The changes of the key that the caller names.
    package var copiedChanges: [CopiedChange] = []
    package var copiedKey: CacheKey?
    /// The membership changed.
    package var view: CacheView?
    /// The transaction that was prepared, decided or finished. The entry has a response too.
    package var commit: TransactionID?
    /// The entry was one of a slot's move. It has a response too.
    package var hasMovedSlot = false
    /// The store that FLUSHALL has replaced. To free it takes long, so it leaves for another thread.
    package var discarded: [any Sendable] = []

    package init() {}

    package var isEmpty: Bool { responses.isEmpty && expiries.isEmpty && dirty.isEmpty && view == nil }

    package mutating func removeAll() {
        responses.clear()
        expiries.clear()
        dirty.clear()
        changed.clear()
        copiedChanges.clear()
        discarded.clear()
        view = nil
        commit = nil
        hasMovedSlot = false
    }
}

extension CacheState {
    package func encode(into writer: inout ByteWriter) {
        store.encode(into: &writer)
        view.encode(into: &writer)
        writer.varint(UInt64(fences.count))
        for (key, token) in fences {
            writer.blob(key.bytes)
            writer.varint(token)
        }
        guard store.isWrittenBack else { return }
        backingStore.encode(into: &writer)
        writer.varint(backingStoreChanges)
        writer.put(clearings)
    }

    package init(decoding reader: inout ByteReader, policies: StorePolicies = .none) throws(DecodingError) {
        store = try CacheStore(decoding: &reader, policies: policies)
        view = try CacheView(decoding: &reader)
        for _ in 0..<(try reader.count(limit: reader.remaining, "fences")) {
            let key = try CacheKey(decoding: &reader)
            if let last = fences.last, last.key >= key { throw .invalidValue(what: "order of fences") }
            fences[key] = try reader.varint()
        }
        guard store.isWrittenBack else { return }
        backingStore = try BackingStoreMark(decoding: &reader)
        backingStoreChanges = try reader.varint()
        clearings = try reader.read()
        firstRelease = 0
    }

    /// The whole floor follows the rule set in a snapshot, so an older program stops at that and reports no damage.
    package mutating func decodeFloor(_ reader: inout ByteReader) throws(DecodingError) {
        let floor = try CacheVersion(decoding: &reader)
        guard floor.index == store.floor.index else { throw .invalidValue(what: "version of absent keys") }
        store.floor = floor
    }
}

extension CacheState {
    /// Returns those keys of a page from the backing store that a scan may not have met among the held ones. A key that
    /// had left the state may have been written again behind the scan, so it is better named twice than not at all.
    package func keysToName(among page: [CacheKey]) -> [CacheKey] {
        page.filter { key in
            store.entry(key, hash: key.hash).map { $0.value != nil && $0.version.index > firstRelease } ?? true
        }
    }
}
