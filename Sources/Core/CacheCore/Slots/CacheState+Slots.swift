// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

/// Applies the entries by which slots move (docs/COHERENCE.md). The home lets nothing change a closed range.
extension CacheState {
    /// Returns the version that the entry with this index gives, if no keys arrive before it.
    package func version(at index: LogIndex) -> CacheVersion {
        CacheVersion(index: index.rawValue &+ (slots?.versionOffset ?? 0))
    }

    /// Whether the state can be asked what stands under the key.
    package func serves(_ key: CacheKey) -> Bool { slots?.serves(key.hash) ?? true }

    /// Returns nil if the shard has never taken part in a move.
    package func tally(of database: CacheDatabase) -> ShardTally? {
        guard let slots else { return nil }
        var tally = ShardTally(keys: UInt64(store.figures(of: database).count))
        tally.balance = slots.keyBalance[database.number]
        tally.coverage = slots.coverage
        return tally
    }

    /// Returns the highest fencing token that the key is known to have been written with.
    package func fence(of key: CacheKey) -> UInt64? { fences[key] }

    mutating func apply(_ command: SlotCommand, _ index: LogIndex, _ stamp: UInt64, _ effects: inout CacheEffects)
        -> CacheResponse
    {
        guard !store.isWrittenBack else { return .slot(.later) }
        effects.hasMovedSlot = true
        switch command {
        case .begin(let place, let count):
            var begun = slots ?? ShardSlots(own: place.source, layout: KeyLayout(slots: count))
            if begun.mayBegin(place), begun.layout.learn(place) { slots = begun }
        case .close(let place, let end):
            guard slots?.leaving == place, slots?.closedEnd == nil, end > place.boundary else { break }
            slots?.closedEnd = min(end, SlotPlace.end)
            weighClosedRange()
        case .take(let piece): return .slot(take(piece, index, stamp, &effects))
        case .give(let place): give(upTo: place, &effects)
        case .claim(let place, let count):
            var claimed = slots ?? ShardSlots(own: place.target, layout: KeyLayout(slots: count))
            guard claimed.leaving?.slot != place.slot, claimed.layout.learn(place) else { break }
            slots = claimed
            arriving[place.slot] = nil
        case .adopt(let layout, let own):
            let adopted = ShardSlots(own: own, layout: layout)
            slots = adopted
            arriving = OrderedMap()
            store.forEach { if !adopted.has($0.hash) { store.drop($0.key) } }
            weighClosedRange()
        }
        return .done
    }

    // MARK: The target

    private mutating func take(_ piece: SlotPiece, _ index: LogIndex, _ stamp: UInt64, _ effects: inout CacheEffects)
        -> SlotAnswer
    {
        var taker = slots ?? ShardSlots(own: piece.place.target, layout: KeyLayout(slots: piece.slots))
        guard taker.layout.admits(piece.place), piece.place.target == taker.own else { return .later }
        let after = piece.place.reaching(piece.end)
        guard after.isAhead(of: taker.layout.places[after.slot]) else { return .taken }
        guard !taker.hasKeys(fromBefore: after) else { return .later }
        if piece.number == 0 { arriving[after.slot] = ArrivingRange(place: piece.place, copy: piece.copy) }
        guard arriving[after.slot]?.place == piece.place, arriving[after.slot]?.copy == piece.copy,
            let expected = arriving[after.slot]?.pieces, piece.number <= expected
        else { return .later }
        guard piece.number == expected, var range = arriving[after.slot].take() else { return .ready }
        slots = taker
        range.pieces += 1
        for moved in piece.keys {
            _ = raiseFence(moved.key, moved.token)
            guard range.keys.add(moved, at: stamp) else { return .later }
        }
        guard piece.isLast else {
            arriving[after.slot] = range
            return .ready
        }
        range.keys.forEach { entry in
            guard store.put(entry) else { return }
            taker.keyBalance[entry.key.database.number] &-= 1
            if entry.expiresAt != 0 { effects.expiries.append((entry.key, entry.expiresAt)) }
        }
        // The source may have forgotten fences of these keys.
        fenceLosses? += 1
        store.floors.begin(at: store.floor)
        store.raiseFloor(to: piece.floor)
        if !PlantedSlotBug.versionsNotRaised.isPlanted {
            taker.versionOffset = max(taker.versionOffset, piece.newest - min(piece.newest, index.rawValue))
        }
        taker.layout.learn(after)
        slots = taker
        return .taken
    }

    // MARK: The source

    /// Returns the keys and the fences of the closed range, or nil if there is none.
    package func closedRange() -> LeavingRange? {
        guard let slots, let place = slots.leaving, let end = slots.closedEnd else { return nil }
        return LeavingRange(
            first: SlotPiece(place: place, end: end, slots: slots.layout.places.count, floor: store.floor),
            entries: store.entries(of: place, before: end, in: slots.layout),
            fences: fences.filter { slots.isLeaving($0.key.hash, before: end) }.map {
                MovedKey(key: $0.key, token: $0.value)
            }
        )
    }

    private mutating func give(upTo place: SlotPlace, _ effects: inout CacheEffects) {
        guard let range = closedRange(), range.first.place.reaching(range.first.end) == place else { return }
        for entry in range.entries {
            store.drop(entry.key)
            slots?.keyBalance[entry.key.database.number] &+= 1
        }
        for fence in range.fences { fences[fence.key] = nil }
        effects.discarded.append(range)
        // Nothing may bring these keys back into this shard.
        if !range.entries.isEmpty { forgetHistory() }
        slots?.closedEnd = nil
        slots?.layout.learn(place)
        weighClosedRange()
    }

    /// The target is about to count these keys. A node that holds both shards would evict others to keep them twice.
    private mutating func weighClosedRange() {
        var range = CacheStore(policies: store.policies)
        for entry in closedRange()?.entries ?? [] { _ = range.put(entry) }
        store.closed = (range.bytes, range.evictableBytes)
    }

    /// Tells the leader of a change of the collection that it is copying. It must be called before the change is made.
    func noteCopied(_ effect: CacheEffect, _ key: CacheKey, _ version: CacheVersion, _ effects: inout CacheEffects) {
        guard effect != .none, let before = store.current(key)?.version, before < version else { return }
        effects.copiedChanges.append(CopiedChange(before: before, after: version, change: effect.relativeChange))
    }

    // MARK: Snapshots

    /// Only a shard that has taken part in a move writes these, after everything else.
    package func encodeSlots(into writer: inout ByteWriter) {
        if let slots { writer.put(slots, store.floors, Array(arriving.values)) }
    }

    package mutating func decodeSlots(_ reader: inout ByteReader) throws(DecodingError) {
        guard reader.remaining > 0 else { return }
        slots = try ShardSlots(decoding: &reader)
        store.floors = try reader.read()
        let ranges: [ArrivingRange] = try reader.list(limit: reader.remaining, "ranges")
        for range in ranges { arriving[range.place.slot] = range }
        weighClosedRange()
    }
}

extension ShardSlots {
    /// Whether the shard has yet to give up what an earlier move of the slot has left there.
    fileprivate func hasKeys(fromBefore place: SlotPlace) -> Bool {
        let present = layout.places[place.slot]
        return leaving?.slot == place.slot || present.target == own && present.move < place.move
    }

    func mayBegin(_ place: SlotPlace) -> Bool {
        guard layout.admits(place), leaving == nil, case let present = layout.places[place.slot] else { return false }
        return !present.isMoving && present.target == own && place.target != own
            && place == present.moving(to: place.target)
    }
}

extension CacheStore {
    /// Returns false if the members do not follow those that the key has.
    fileprivate mutating func add(_ moved: MovedKey, at stamp: UInt64) -> Bool {
        guard let value = moved.data.value else { return true }
        let end = moved.data.remaining.map { max(1, stamp &+ $0) } ?? 0
        var added = CacheEntry(moved.key, value: value, version: moved.data.version, expiresAt: end, isDirty: false)
        added.collection = moved.data.collection
        guard let earlier = entry(moved.key, hash: moved.key.hash) else { return moved.change == nil && put(added) }
        drop(earlier.key)
        if let change = moved.change {
            added.collection = change.outcome(on: earlier.collection)
        } else {
            guard var whole = earlier.collection?.value, let slice = added.collection?.value, whole.append(slice) else {
                return false
            }
            added.collection = CacheCollection(whole)
        }
        return added.collection != nil && put(added)
    }
}
