// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What the other shards take of the store at the fullest node that holds a shard.
package struct StoreRoom: Sendable, Equatable {
    /// The size above any limit, at which sums are still numbers.
    package static var maxBytes: Int { 1 << 46 }

    var bytes = 0
    var keptBytes = 0
    var preparedBytes = 0
    /// The bytes that this node's other homes have admitted, and that are not applied yet.
    var admittedBytes = 0
    /// Whether keys are on their way to nodes with more room, so that nothing is to be evicted or refused.
    var isSpreading = false
    /// The shard's part in making room, while one of its nodes is full.
    package var order: StoreOrder?

    package init() {}
}

/// How far a shard evicts for a full node.
package struct StoreOrder: Sendable, Equatable {
    /// The size to which it goes down.
    var floor = Int.max
    /// The age below which its keys stay, because other shards have far older ones.
    var minimumAge: UInt64 = 0
}

/// A node's account of the whole store: the size of each shard, and their sum at each node. A shard has the same size
/// at all its replicas, so the newest figure counts, be it from the node's own replica or from the leader.
package struct StoreCensus: Sendable {
    private struct Load: Sendable {
        var bytes = 0
        var keptBytes = 0
        var preparedBytes = 0
    }

    private struct Shard: Sendable {
        /// The places of its holders in `nodes`.
        var holders: [Int] = []
        var index: UInt64 = 0
        var stored = Load()
        var leavingBytes = 0
        var admittedBytes = 0
        var offer: EvictionOffer?
        /// The time from which its leader's word no longer counts.
        var lapsesAt = Instant.zero

        var load: Load {
            var load = stored
            load.bytes = max(stored.keptBytes, stored.bytes - leavingBytes)
            return load
        }
    }

    /// The longest time between two reports of a leader.
    package static var reportInterval: Interval { .milliseconds(1_000) }

    private var shards: [Shard]
    private var nodes: [Load] = []
    private var admittedBytes = 0
    private var spread = SpreadWatch()

    /// - Parameter holders: The nodes of each shard.
    package init(holders: [[NodeID]]) {
        shards = holders.map { _ in Shard() }
        place(holders)
    }

    package mutating func place(_ holders: [[NodeID]]) {
        var places = OrderedMap<NodeID, Int>()
        for node in holders.joined() where places[node] == nil { places[node] = places.count }
        nodes = Array(repeating: Load(), count: places.count)
        for (shard, names) in zip(shards.indices, holders) {
            shards[shard].holders = names.compactMap { places[$0] }
            count(shard, times: 1)
        }
    }

    private mutating func count(_ shard: Int, times: Int) {
        let load = shards[shard].load
        for node in shards[shard].holders {
            nodes[node].bytes += times * load.bytes
            nodes[node].keptBytes += times * load.keptBytes
            nodes[node].preparedBytes += times * load.preparedBytes
        }
    }

    package mutating func note(_ report: StoreReport, isOfLeader: Bool, now: Instant) {
        let shard = Int(report.shard.rawValue)
        guard shard < shards.count else { return }
        count(shard, times: -1)
        if report.index >= shards[shard].index {
            shards[shard].index = report.index
            shards[shard].stored = Load(
                bytes: report.bytes,
                keptBytes: report.keptBytes,
                preparedBytes: report.preparedBytes
            )
        }
        if isOfLeader {
            shards[shard].leavingBytes = report.leavingBytes
            shards[shard].offer = report.offer
            shards[shard].lapsesAt = now + Self.reportInterval * 3
        }
        count(shard, times: 1)
    }

    package mutating func note(admittedBytes bytes: Int, by shard: ShardID) {
        admittedBytes += bytes - exchange(&shards[Int(shard.rawValue)].admittedBytes, with: bytes)
    }

    /// Drops what leaders have said that have since been silent.
    package mutating func expire(now: Instant) {
        for shard in shards.indices where shards[shard].lapsesAt <= now {
            shards[shard].offer = nil
            guard shards[shard].leavingBytes > 0 else { continue }
            count(shard, times: -1)
            shards[shard].leavingBytes = 0
            count(shard, times: 1)
        }
    }

    /// The most that any node holds.
    package var mostBytes: Int { nodes.reduce(0) { max($0, $1.bytes) } }

    /// The most that any node holds of keys that cannot be evicted.
    package var mostKeptBytes: Int { nodes.reduce(0) { max($0, $1.keptBytes) } }

    /// Returns a node that would get more keys by a move between the two shards and has no room for them, as its place
    /// among the target's holders.
    ///
    /// A move into the larger shard leaves a tenth free. One into the smaller shard may evict, since a cache that is
    /// always full could otherwise never spread.
    package func fullHolder(forMoveOf bytes: Int, from source: ShardID, to target: ShardID, limit: Int) -> Int? {
        let giver = shards[Int(source.rawValue)]
        let taker = shards[Int(target.rawValue)]
        let keptBytes = min(bytes, giver.stored.keptBytes)
        return taker.holders.firstIndex { node in
            !giver.holders.contains(node) && nodes[node].bytes + bytes >= limit / 10 * 9
                && (taker.stored.bytes >= giver.stored.bytes || nodes[node].keptBytes + keptBytes >= limit)
        }
    }

    /// Due on each tick. Returns whether clients should wait, because they write faster than the keys spread.
    ///
    /// - Parameter slotsLeft: The number of slots that have yet to move, or nil unless the keys are spreading.
    package mutating func watchSpread(slotsLeft: Int?, limit: Int, now: Instant) -> Bool {
        let hasRoom = nodes.reduce(0) { $0 + $1.bytes } / max(1, nodes.count) < limit / 20 * 19
        let isNeeded = mostBytes >= limit / 10 * 9
        spread.note(slotsLeft: hasRoom ? slotsLeft : nil, isNeeded: isNeeded, slotBytes: limit / shards.count, now: now)
        return spread.isWorthWaitingFor && mostBytes > limit + limit / 8
    }

    /// Brings the room up to date, and leaves its order as it is.
    package func update(_ room: inout StoreRoom, of shard: ShardID) {
        let place = Int(shard.rawValue)
        let own = shards[place].load
        room.isSpreading = spread.isWorthWaitingFor
        room.bytes = 0
        room.keptBytes = 0
        room.preparedBytes = 0
        room.admittedBytes = admittedBytes - shards[place].admittedBytes
        for node in shards[place].holders {
            room.bytes = max(room.bytes, nodes[node].bytes - own.bytes)
            room.keptBytes = max(room.keptBytes, nodes[node].keptBytes - own.keptBytes)
            room.preparedBytes = max(room.preparedBytes, nodes[node].preparedBytes - own.preparedBytes)
        }
    }

    /// Divides the excess of each full node among those of its shards whose next victims are about the oldest.
    package func orders(limit: Int) -> OrderedMap<ShardID, StoreOrder> {
        var orders = OrderedMap<ShardID, StoreOrder>()
        for (node, load) in nodes.enumerated() {
            let excess = StoreEvictor.excess(evictable: load.bytes - load.keptBytes, kept: load.keptBytes, limit: limit)
            guard excess > 0 else { continue }
            let held = shards.indices.filter { shards[$0].holders.contains(node) }
            for shard in held.map({ ShardID(UInt16($0)) }) where orders[shard] == nil { orders[shard] = StoreOrder() }
            divide(excess, among: held, into: &orders)
        }
        return orders
    }

    private func divide(_ excess: Int, among held: [Int], into orders: inout OrderedMap<ShardID, StoreOrder>) {
        let offers = held.compactMap { shard in shards[shard].offer.map { (shard: shard, offer: $0) } }
        let ages = offers.compactMap(\.offer.age).sorted(by: >)
        let oldest = ages.first ?? 0
        // Among equals the fuller shard goes first, so that none is emptied.
        func rank(_ shard: Int, _ offer: EvictionOffer) -> (UInt64, Int, Int) {
            (offer.age ?? oldest, shards[shard].load.bytes - shards[shard].load.keptBytes, shard)
        }
        let chosen = offers.filter { $0.offer.age ?? oldest >= oldest / 4 * 3 }
            .sorted { rank($0.shard, $0.offer) > rank($1.shard, $1.offer) }
        var left = excess
        for (shard, offer) in chosen where left > 0 {
            // A shard frees whole keys, so a few large ones leave nothing for the others to do.
            let bytes = min(left, max(offer.bytes, excess / chosen.count + 1))
            left -= bytes
            let rival = offer.age == oldest ? ages.dropFirst().first ?? 0 : oldest
            let order = StoreOrder(floor: shards[shard].load.bytes - bytes, minimumAge: rival / 2)
            orders.modify(ShardID(UInt16(shard))) { if order.floor < $0.floor { $0 = order } }
        }
    }
}
