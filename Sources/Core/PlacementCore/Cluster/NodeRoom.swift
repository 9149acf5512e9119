// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a replica of a shard takes of its node.
package struct ShardSize: FieldList, Sendable, Equatable {
    package static let vacant = ShardSize(shard: .system)

    package var shard: ShardID
    /// The bytes that count against the store's limit, and the part of them that cannot be evicted.
    package var keyBytes = 0
    package var keptKeyBytes = 0
    package var memoryBytes = 0
    /// The bytes of its next snapshot on the disk, and those of its messages' bodies beside that.
    package var stateBytes = 0
    package var bodyBytes = 0

    package init(shard: ShardID) { self.shard = shard }

    mutating func add(_ other: ShardSize) {
        keyBytes += other.keyBytes
        keptKeyBytes += other.keptKeyBytes
        memoryBytes += other.memoryBytes
        stateBytes += other.stateBytes
        bodyBytes += other.bodyBytes
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&shard)
        try coder.number(&keyBytes, limit: NodeRoom.maxBytes)
        try coder.number(&keptKeyBytes, limit: NodeRoom.maxBytes)
        try coder.number(&memoryBytes, limit: NodeRoom.maxBytes)
        try coder.number(&stateBytes, limit: NodeRoom.maxBytes)
        try coder.number(&bodyBytes, limit: NodeRoom.maxBytes)
    }
}

/// What a node tells the placement driver of its room.
package struct NodeRoom: FieldList, Sendable, Equatable {
    package static let vacant = NodeRoom(storeLimit: 0, memoryBytes: 0, diskBytes: 0)
    /// The size above any real one, at which sums are still numbers.
    static let maxBytes = 1 << 48

    var storeLimit: Int
    /// The bytes that further data could take before the node would refuse work.
    var memoryBytes: Int
    var diskBytes: Int
    /// The shards whose replicas have taken their part of those two already.
    package var filled: [ShardID] = []
    /// The sizes of the shards that the node leads.
    package var led: [ShardSize] = []

    package init(storeLimit: Int, memoryBytes: Int, diskBytes: Int) {
        self.storeLimit = min(storeLimit, Self.maxBytes)
        self.memoryBytes = min(max(0, memoryBytes), Self.maxBytes)
        self.diskBytes = min(max(0, diskBytes), Self.maxBytes)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.number(&storeLimit, limit: Self.maxBytes)
        try coder.number(&memoryBytes, limit: Self.maxBytes)
        try coder.number(&diskBytes, limit: Self.maxBytes)
        try coder.field(&filled)
        try coder.field(&led)
    }
}
