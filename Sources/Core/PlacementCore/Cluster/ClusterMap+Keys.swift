// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Says in which shards the keys of the cache are to be.
extension ClusterMap {
    /// The shard that has all keys of the cache, or nil if they are spread.
    package var keyShard: ShardID? { layout.onlyShard }

    /// Returns the shard in which the goal wants the slot. Leases depend on the system shard, so it comes last.
    package func wantedShard(of slot: Int) -> ShardID {
        guard keyGoal > 0 else { return layout.places[slot].target }
        return ShardID(UInt16(keyGoal >= shards.count ? slot : 1 + (slot + keyGoal - 1) % keyGoal))
    }

    /// The number of slots that have yet to arrive where they are wanted.
    package var slotsToMove: Int { layout.places.count { $0.isMoving || $0.target != wantedShard(of: $0.slot) } }

    /// The beginnings of the moves that the goal still asks for.
    var movesToBegin: [SlotPlace] {
        layout.places.compactMap { place in
            let wanted = wantedShard(of: place.slot)
            return place.isMoving || place.target == wanted ? nil : place.moving(to: wanted)
        }
    }

    /// Whether `key-shards` is `auto`, and the nodes would have more room if the keys were in all shards.
    var gainsBySpreading: Bool {
        self[.keyShards] == 0 && activeCount > replicas
            && layout.places.contains { wantedShard(of: $0.slot).rawValue != $0.slot }
    }

    /// Whether the keys are moving to more shards, or will once a store is half full, and nodes gain room by that.
    package var isSpreadingKeys: Bool {
        guard level >= Self.pieceLevel, self[.moves] > 0, activeCount > replicas else { return false }
        let used = shardIDs.count { shard in layout.places.contains { $0.target == shard } }
        return gainsBySpreading || slotsToMove > 0 && keyGoal > 1 && keyGoal >= used
    }

    /// Returns what gives a new cluster its layout. Its slots have next to no keys, so they all move at once.
    ///
    /// - Parameter keyShards: The first value of the option, in which 0 stands for `auto`.
    package func firstLayout(keyShards: Int) -> [ClusterCommand] {
        guard level >= Self.pieceLevel, keyGoal == 0, shards.count > 1, keyShards > 0 || nodes.count <= replicas
        else { return [] }
        var aimed = self
        aimed.aimKeys(at: min(max(1, keyShards), shards.count))
        let count = UInt64(aimed.keyGoal)
        let goal: ClusterCommand = keyShards > 0 ? .configure([.init(.keyShards, count)]) : .chooseKeyShards(count)
        return [goal, .placeSlots(aimed.movesToBegin)]
    }
}
