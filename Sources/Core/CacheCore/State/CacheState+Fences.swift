// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a node knew of a shard before it checked a write's lock.
///
/// The lock may pass on while the write is on its way. The key's fence then refuses it, unless the shard has forgotten
/// that. So a key without a fence takes the write only if the shard has forgotten nothing since before the check.
package struct FenceWitness: Sendable, Equatable, ByteCodable {
    let shard: ShardID
    /// How often the shard had forgotten fences.
    let losses: UInt64

    package init(shard: ShardID, losses: UInt64) {
        self.shard = shard
        self.losses = losses
    }

    package func encode(into writer: inout ByteWriter) { writer.put(shard, losses) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(shard: reader.read(), losses: reader.read())
    }
}

extension CacheState {
    /// The keys whose fences are remembered, for each slot.
    package static let maxFences = 65_536
    /// Each loss costs every node one repeated write, so many fences go at once.
    private static let forgottenFences: Int = 4_096

    /// Returns the answer to a guarded write that must not be carried out.
    mutating func refusal(ofGuarded payload: WritePayload, _ key: CacheKey) -> CacheAnswer? {
        if let witness = payload.witness, let losses = fenceLosses, fences[key] == nil {
            // The write has followed its key to another shard.
            guard slots?.own ?? witness.shard == witness.shard else { return .fenceUnknown(losses: nil) }
            guard witness.losses == losses else { return .fenceUnknown(losses: losses) }
        }
        return raiseFence(key, payload.token) ? nil : .refused(.fenced)
    }

    mutating func raiseFence(_ key: CacheKey, _ token: UInt64) -> Bool {
        guard token != 0 else { return true }
        if let highest = fences[key], token < highest { return false }
        fences[key] = token
        let count = slots?.weight ?? 1
        guard fences.count > Self.maxFences * count else { return true }
        let batch =
            fenceLosses == nil ? lowestFences(min(count * count, 256)) : fences.prefix(Self.forgottenFences).map(\.key)
        for forgotten in batch { fences[forgotten] = nil }
        fenceLosses? += 1
        return true
    }

    /// Before rule set 11, nothing protects a forgotten key, so those go that are least likely to be in use.
    private func lowestFences(_ batch: Int) -> [CacheKey] {
        var lowest: [(key: CacheKey, value: UInt64)] = []
        for fence in fences where lowest.count < batch || fence.value < lowest[batch - 1].value {
            lowest.insert(fence, at: partitionPoint(to: lowest.count) { lowest[$0].value <= fence.value })
            if lowest.count > batch { lowest.removeLast() }
        }
        return lowest.map(\.key)
    }
}
