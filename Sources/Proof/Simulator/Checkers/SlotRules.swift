// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// A closed range does not change, arrives as it was, and gets only higher versions afterwards.
struct SlotRules {
    /// What has to arrive of a key.
    private struct Luggage: Equatable {
        let key: CacheKey
        let value: [UInt8]?
        let collection: CacheCollection?
        let version: CacheVersion
        let expires: Bool
        let fence: UInt64?
    }

    private struct Transit {
        let place: SlotPlace
        let end: UInt64
        let keys: [Luggage]
        let newest: CacheVersion
        var hasArrived = false
    }

    /// Where the keys are by the committed logs. A range counts as its target's once that has taken it.
    private(set) var layout: KeyLayout
    /// The closed range of each shard.
    private var transits = OrderedMap<Int, Transit>()

    init(shards: Int) { layout = KeyLayout(slots: shards) }

    func shard(of key: CacheKey) -> Int { Int(layout.shard(of: key.hash).rawValue) }

    /// Must be called after each entry of the cache.
    mutating func observe(_ witness: Witness, probes: inout Tally, _ violations: inout ViolationLog) {
        let cache = witness.state.cache
        guard let slots = cache.slots else { return }
        for place in slots.layout.places where layout.learn(place) && !place.isMoving { probes.hit(.slotMoved) }
        for (source, transit) in transits where !transit.hasArrived && transit.place.target == slots.own {
            guard slots.layout.places[transit.place.slot].isAhead(of: transit.place) else { continue }
            transits[source]?.hasArrived = true
            let found = luggage(of: transit.place, before: transit.end, in: cache)
            violations.expect(found == transit.keys, .slots, "\(transit.keys) has arrived as \(found)")
            let next = cache.version(at: witness.state.applied.next)
            violations.expect(next > transit.newest, .slots, "version \(next) follows \(transit.newest) after a move")
        }
        guard let place = slots.leaving, let end = slots.closedEnd else { return transits[witness.shard] = nil }
        let keys = luggage(of: place, before: end, in: cache)
        let newest = cache.version(at: witness.state.applied)
        let transit = transits[witness.shard] ?? Transit(place: place, end: end, keys: keys, newest: newest)
        transits[witness.shard] = transit
        violations.expect(keys == transit.keys, .slots, "the closed range \(transit.keys) has become \(keys)")
    }

    private func luggage(of place: SlotPlace, before end: UInt64, in cache: CacheState) -> [Luggage] {
        var found: [Luggage] = []
        cache.store.forEach { entry in
            guard layout.slot(of: entry.hash) == place.slot,
                (place.boundary..<end).contains(SlotPlace.position(of: entry.hash))
            else { return }
            found.append(
                Luggage(
                    key: entry.key,
                    value: entry.value,
                    collection: entry.collection,
                    version: entry.version,
                    expires: entry.expiresAt != 0,
                    fence: cache.fence(of: entry.key)
                )
            )
        }
        return found
    }
}
