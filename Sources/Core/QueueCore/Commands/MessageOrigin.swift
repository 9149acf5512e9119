// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A message's identity in the whole cluster, which it keeps when it moves: the place of its first publish.
package struct MessageUUID: FieldList, Hashable, Sendable, CustomStringConvertible {
    package static let vacant = Self(shard: ShardID(0), lane: 0, id: .zero)

    package var shard: ShardID
    package var lane: UInt16
    package var id: MessageID

    package init(shard: ShardID, lane: UInt16, id: MessageID) { (self.shard, self.lane, self.id) = (shard, lane, id) }

    /// Reads `description` in any letter case, and returns nil for anything else.
    package init?(_ text: String) {
        guard text.utf8.count == 36 else { return nil }
        let groups = text.split(separator: "-").compactMap { UInt64($0, radix: 16) }
        guard groups.count == 5 else { return nil }
        shard = ShardID(UInt16(truncatingIfNeeded: groups[0] >> 16))
        lane = UInt16(truncatingIfNeeded: groups[0])
        id = MessageID(rawValue: groups[1] << 48 | groups[4])
        guard description == text.lowercased() else { return nil }
    }

    /// A UUID of version 8, whose layout RFC 9562 leaves to its maker.
    package var description: String {
        String(unsafeUninitializedCapacity: 36) { text in
            text.initialize(repeating: UInt8(ascii: "-"))
            text.putHexadecimal(UInt64(shard.rawValue) << 16 | UInt64(lane), at: 0..<8)
            text.putHexadecimal(id.rawValue >> 48, at: 9..<13)
            text.putHexadecimal(0x8000, at: 14..<18)
            text.putHexadecimal(0x8000, at: 19..<23)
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
