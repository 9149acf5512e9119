// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A message's identity in the whole cluster, which it keeps when it moves: the place of its first publish.
package struct MessageUUID: FieldList, Hashable, Sendable {
    package static let vacant = Self(shard: ShardID(0), lane: 0, id: .zero)

    package var shard: ShardID
    package var lane: UInt16
    package var id: MessageID

    package init(shard: ShardID, lane: UInt16, id: MessageID) { (self.shard, self.lane, self.id) = (shard, lane, id) }

    /// Reads `text(mark:)` with any mark and in any letter case, and returns nil for anything else.
    package init?(_ text: String) {
        guard text.utf8.count == 36 else { return nil }
        let groups = text.split(separator: "-").compactMap { UInt64($0, radix: 16) }
        guard groups.count == 5 else { return nil }
        shard = ShardID(UInt16(truncatingIfNeeded: groups[0] >> 16))
        lane = UInt16(truncatingIfNeeded: groups[0])
        id = MessageID(rawValue: groups[1] << 48 | groups[4])
        let mark = UInt32((groups[2] & 0xfff) << 12 | groups[3] & 0xfff)
        guard self.text(mark: mark) == text.lowercased() else { return nil }
    }

    /// A UUID of version 8, whose layout RFC 9562 leaves to its maker. It has 24 bits of the cluster's `mark`, so that
    /// a consumer which remembers ids does not take the messages of a new cluster for those of its predecessor.
    package func text(mark: UInt32) -> String {
        String(unsafeUninitializedCapacity: 36) { text in
            text.initialize(repeating: UInt8(ascii: "-"))
            text.putHexadecimal(UInt64(shard.rawValue) << 16 | UInt64(lane), at: 0..<8)
            text.putHexadecimal(id.rawValue >> 48, at: 9..<13)
            text.putHexadecimal(0x8000 | UInt64(mark >> 12 & 0xfff), at: 14..<18)
            text.putHexadecimal(0x8000 | UInt64(mark & 0xfff), at: 19..<23)
            text.putHexadecimal(id.rawValue, at: 24..<36)
            return 36
        }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&shard)
        try coder.number(&lane)
        try coder.field(&id)
    }
}

/// The past of a transferred message. Its times are milliseconds since 1970, because each shard has its own stamps.
package struct MessageOrigin: FieldList, Sendable, Equatable {
    package static let vacant = Self(uuid: .vacant)

    package var uuid: MessageUUID
    package var published: UInt64?
    package var firstDelivered: UInt64?

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&uuid)
        try coder.field(&published)
        try coder.field(&firstDelivered)
    }
}
