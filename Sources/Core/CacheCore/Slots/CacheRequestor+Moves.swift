// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a node wanted of a key that its shard no longer has. It goes on at the shard that the place names.
package struct Detour: Sendable {
    package let key: CacheKey
    package let place: SlotPlace
    /// The calls, in their order. None of them has had an effect.
    package var calls: [CacheCall]
    /// An owner's data that no log has yet.
    package var data: LineData?

    package var shard: ShardID { place.shard(at: SlotPlace.position(of: key.hash)) }
}

extension CacheRequestor {
    /// Ends the line operation that the home has answered with `moved`, together with all calls behind it.
    mutating func divert(_ slot: Slot, to place: SlotPlace, _ effects: inout RequestorEffects) {
        let key = lineOperations.key(slot)
        let lineOperation = lineOperations.remove(slot)
        let calls = lineOperation.readers + lineOperation.writers.compactMap(\.self) + lineOperation.queue
        var detour = Detour(key: key, place: place, calls: calls)
        switch lineOperation.kind {
        case .reading: break
        case .writing(let write):
            writesOpen[write.id.number] = nil
            detour.data = write.data
        case .putting(_, _, let data): detour.data = data
        }
        for call in calls { release(call) }
        effects.detours.append(detour)
    }

    /// Offers the home the data of a detour. Returns false, and does nothing, while the node is busy with the key.
    package mutating func offer(_ data: LineData, of key: CacheKey, now: Instant, into effects: inout RequestorEffects)
        -> Bool
    {
        guard lineOperations.find(key) == nil else { return false }
        if let slot = lines.find(key), isUnlogged(slot) { return false }
        // A home does not take the line from the sender of data.
        discard(key, into: &effects)
        send(begin(.putting(gid: 0, .restore, data), key), now, &effects)
        return true
    }
}
