// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// Where the keys of one slot are, as `GET /v1/cluster` tells it.
struct SlotView: Codable, Sendable {
    var slot, shard, wanted: Int
    var movingTo: Int?

    enum CodingKeys: String, CodingKey {
        case slot, shard, wanted
        case movingTo = "moving_to"
    }
}

extension [SlotView] {
    /// The shards that have keys.
    var shards: [Int] { Set(map(\.shard) + compactMap(\.movingTo)).sorted() }

    var countToMove: Int { count { $0.movingTo != nil || $0.shard != $0.wanted } }

    /// The end of a sentence that begins with "the keys are".
    var whereabouts: String {
        let place = shards.count == 1 ? "in shard \(shards[0])" : "in \(shards.count) shards"
        guard countToMove > 0 else { return place }
        let left = "\(place), with \(countToMove) of \(counted(count, "slot")) still to move"
        guard let moving = first(where: { $0.movingTo != nil }), let target = moving.movingTo else { return left }
        return "\(left); slot \(moving.slot) is on its way from shard \(moving.shard) to shard \(target)"
    }
}
