// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Every node sends this to the system shard's leader each second, and at once when a move has ended. It is not logged.
package struct MemberReport: FieldList, Sendable, Equatable {
    package static let vacant = MemberReport()
    package static let interval: Interval = .milliseconds(1_000)

    package var mapVersion: UInt64 = 0
    package var registration: Registration = Registration()
    /// Only a node that knows feature level 4 may be sent a zone.
    package var zone: Zone?
    /// The node's disk and memory can take another replica.
    package var hasRoom: Bool = true
    /// The node has left: it holds nothing, its journal is written back, and it takes no more requests.
    package var isDone: Bool = false
    /// The shards that the node leads and that its map does not show as settled.
    package var moves: [MoveReport] = []
    /// The writes of its cache's clients since its last report. Only a node that knows feature level 7 may be sent any.
    package var cacheWrites: UInt32 = 0
    /// The moves of slots that the node knows to have begun or ended, and its map does not.
    package var slots: [SlotPlace] = []
    /// Whether a node's store is more than half full. Only a node that knows feature level 7 may be told so.
    package var needsRoom = false
    /// Only a node of peer version 19 may be sent it.
    package var room: NodeRoom?

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&mapVersion)
        try coder.field(&registration)
        // The byte of the flag also says what follows, so that a report without writes and slots has its older bytes.
        var bits: UInt8 = (hasRoom ? 1 : 0) | (cacheWrites > 0 ? 2 : 0) | (slots.isEmpty ? 0 : 4) | (needsRoom ? 8 : 0)
        if room != nil { bits |= 16 }
        try coder.byte(&bits)
        try coder.require(bits <= 31, "flag")
        hasRoom = bits & 1 == 1
        needsRoom = bits & 8 != 0
        if bits & 2 != 0 { try coder.number(&cacheWrites) }
        if bits & 4 != 0 { try coder.field(&slots) }
        if bits & 16 != 0 { try coder.field(&room) }
        try coder.flag(&isDone, andZone: &zone)
        try coder.field(&moves)
    }
}

/// A shard's leader says here how far its Raft group has come towards the holders.
package struct MoveReport: FieldList, Sendable, Equatable {
    package static let vacant = MoveReport(shard: .system, version: 0)

    package var shard: ShardID
    /// The `ShardPlacement.version` that the leader works towards.
    package var version: UInt64
    /// A final membership of exactly those holders is committed.
    package var isComplete: Bool = false
    package var isJoint: Bool = false
    package var learner: NodeID?
    /// The learner has this share of the shard.
    package var percent: Int = 0
    /// The learner that was dropped because it made no progress.
    package var stalled: NodeID?

    package init(shard: ShardID, version: UInt64) { (self.shard, self.version) = (shard, version) }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&shard)
        try coder.field(&version)
        try coder.field(&isComplete)
        try coder.field(&isJoint)
        try coder.field(&learner)
        try coder.number(&percent, limit: 100)
        try coder.field(&stalled)
    }
}
