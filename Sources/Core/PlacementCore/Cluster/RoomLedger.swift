// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A shard for which a node has no room.
package struct Misfit: Sendable, Equatable {
    enum Lack: String, Sendable, CaseIterable {
        case store, memory, disk
    }

    let node: NodeID
    let shard: ShardID
    let lack: Lack
}

/// Says whether a replica or a slot fits at a node, beside all that the map gives that node already.
struct RoomLedger {
    private struct Account {
        var room: NodeRoom?
        /// The sum of its shards, and that of those which have yet to arrive.
        var held = ShardSize.vacant
        var arriving = ShardSize.vacant
        /// The largest state among the shards that have arrived, and among all. Its next snapshot needs room too.
        var largestFilled = 0
        var largest = 0
    }

    private let map: ClusterMap
    private let sizes: [ShardSize]
    private var accounts = OrderedMap<NodeID, Account>()
    private var whole = ShardSize.vacant
    /// The most keys that any node has, and the most that cannot be evicted.
    private var fullest = (keyBytes: 0, keptKeyBytes: 0)

    /// - Parameter room: It is nil for a node that has not told its room, which is then trusted with anything.
    init(_ map: ClusterMap, sizes known: OrderedMap<ShardID, ShardSize>, room: (NodeID) -> NodeRoom?) {
        self.map = map
        sizes = map.shardIDs.map { known[$0] ?? ShardSize(shard: $0) }
        for node in map.nodes { accounts[node.id] = Account(room: room(node.id)) }
        for shard in map.shardIDs {
            whole.add(size(of: shard))
            for node in map[shard].holders { give(shard, to: node) }
        }
        for (_, account) in accounts {
            fullest.keyBytes = max(fullest.keyBytes, account.held.keyBytes)
            fullest.keptKeyBytes = max(fullest.keptKeyBytes, account.held.keptKeyBytes)
        }
    }

    private func size(of shard: ShardID) -> ShardSize { sizes[Int(shard.rawValue)] }

    mutating func give(_ shard: ShardID, to node: NodeID) {
        let size = size(of: shard)
        accounts.modify(node) { account in
            account.held.add(size)
            account.largest = max(account.largest, size.stateBytes)
            if account.room?.filled.contains(shard) == true {
                account.largestFilled = max(account.largestFilled, size.stateBytes)
            } else {
                account.arriving.add(size)
            }
        }
    }

    /// All pairs of an active node and a shard that it could not take.
    var misfits: [Misfit] {
        map.nodes.filter { $0.state == .active }.flatMap { node -> [Misfit] in
            let mayLack = [false, true].contains { lack(of: node.id, for: whole, isUrgent: $0) != nil }
            guard mayLack else { return [] }
            return map.shardIDs.filter { !map[$0].lists(node.id) }.compactMap { misfit($0, at: node.id) }
        }
    }

    func misfit(_ shard: ShardID, at node: NodeID) -> Misfit? {
        lack(of: node, for: size(of: shard), isUrgent: map.missingCopies(of: shard) > 0).map {
            Misfit(node: node, shard: shard, lack: $0)
        }
    }

    private func lack(of node: NodeID, for size: ShardSize, isUrgent: Bool) -> Misfit.Lack? {
        guard let account = accounts[node], let room = account.room else { return nil }
        guard fitsStore(size, of: account, mayEvict: isUrgent) else { return .store }
        guard account.arriving.memoryBytes + size.memoryBytes <= room.memoryBytes else { return .memory }
        let stored = account.arriving.stateBytes + account.arriving.bodyBytes + size.stateBytes + size.bodyBytes
        let reserved = max(account.largest, size.stateBytes) - account.largestFilled
        return stored + reserved <= room.diskBytes ? nil : .disk
    }

    /// A move leaves a tenth of the store for the application. But a node may become as full as another is, or the keys
    /// of a full cache could not even go to an empty node.
    private func fitsStore(_ size: ShardSize, of account: Account, mayEvict: Bool) -> Bool {
        guard let limit = account.room?.storeLimit else { return true }
        guard !mayEvict else {
            return size.keptKeyBytes == 0
                || account.held.keptKeyBytes + size.keptKeyBytes <= max(limit, fullest.keptKeyBytes)
        }
        return size.keyBytes == 0 || account.held.keyBytes + size.keyBytes <= max(limit / 10 * 9, fullest.keyBytes)
    }

    /// Returns a node of the target that could not take the slot. Slots are taken to be equally large, and the source
    /// asks again for each range.
    ///
    /// - Parameter isStale: Whether other slots may have moved since the nodes reported.
    func misfit(_ move: SlotPlace, isStale: Bool) -> Misfit? {
        let (source, target) = (size(of: move.source), size(of: move.target))
        let slots = max(1, map.layout.places.count { $0.target == move.source })
        var slot = ShardSize(shard: move.target)
        slot.keyBytes = source.keyBytes / slots
        slot.keptKeyBytes = source.keptKeyBytes / slots
        let bytes = isStale ? whole.keyBytes - target.keyBytes : slot.keyBytes
        for node in map[move.target].holders where bytes > 0 {
            guard let account = accounts[node], let room = account.room else { continue }
            func lacking(_ lack: Misfit.Lack) -> Misfit { Misfit(node: node, shard: move.target, lack: lack) }
            if !map[move.source].holders.contains(node) {
                // A cache that is always full could not spread without evicting.
                let mayEvict = target.keyBytes < source.keyBytes
                guard fitsStore(slot, of: account, mayEvict: mayEvict) else { return lacking(.store) }
                guard account.arriving.memoryBytes + bytes <= room.memoryBytes else { return lacking(.memory) }
            }
            // The source's last snapshot keeps the keys for a while, and the largest shard decides the reserve.
            let largest = map.shardIDs.filter { map[$0].holders.contains(node) }.map { shard in
                size(of: shard).stateBytes + (shard == move.target ? bytes : shard == move.source ? -bytes : 0)
            }
            guard bytes + (largest.max() ?? 0) - account.largest <= room.diskBytes else { return lacking(.disk) }
        }
        return nil
    }
}
