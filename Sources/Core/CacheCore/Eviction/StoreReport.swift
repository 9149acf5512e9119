// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The keys that a home would evict next.
package struct EvictionOffer: Sendable, Equatable {
    /// The milliseconds for which they have been idle, or nil if they go by their expiry.
    var age: UInt64?
    /// The size of one of them.
    var bytes: Int
}

/// What a replica knows of its shard's part of the store. Leaders tell the other nodes.
package struct StoreReport: Sendable, Equatable {
    package let shard: ShardID
    /// The last entry that was applied.
    let index: UInt64
    /// All bytes, and the part of them that cannot be evicted.
    package let bytes: Int
    package let keptBytes: Int
    /// The bytes that prepared transactions will add. They take room, but nothing is evicted for what may yet fail.
    var preparedBytes = 0
    /// The bytes whose eviction is on its way through the log. Only a leader knows them and the offer.
    var leavingBytes = 0
    var offer: EvictionOffer?

    /// Whether it differs from the other only in its index.
    package func hasFigures(of other: StoreReport) -> Bool {
        isClose(to: other, within: 0) && leavingBytes == other.leavingBytes && offer == other.offer
    }

    /// Whether a node that has heard the earlier report would judge its room much as it does by this one.
    package func isClose(to earlier: StoreReport, within tolerance: Int) -> Bool {
        abs(bytes - earlier.bytes) <= tolerance && abs(keptBytes - earlier.keptBytes) <= tolerance
            && abs(preparedBytes - earlier.preparedBytes) <= tolerance
    }
}

extension CacheHome {
    /// It is mutating only so that the home is not copied.
    package mutating func report(of state: borrowing CacheState, in shard: ShardID, at index: UInt64) -> StoreReport {
        StoreReport(
            shard: shard,
            index: index,
            bytes: state.store.countedBytes,
            keptBytes: state.store.keptBytes,
            preparedBytes: max(0, state.transactions.growth),
            leavingBytes: room.evictor.pendingBytes,
            offer: phase == .active ? room.evictor.offer : nil
        )
    }
}

extension StoreReport: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(shard, index, UInt64(bytes), UInt64(keptBytes), UInt64(preparedBytes))
        writer.put(UInt64(leavingBytes), offer)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            shard: reader.read(),
            index: reader.read(),
            bytes: reader.storeBytes(),
            keptBytes: reader.storeBytes(),
            preparedBytes: reader.storeBytes(),
            leavingBytes: reader.storeBytes(),
            offer: reader.read()
        )
    }
}

extension EvictionOffer: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(age, UInt64(bytes)) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(age: reader.read(), bytes: reader.storeBytes())
    }
}

extension ByteReader {
    fileprivate mutating func storeBytes() throws(DecodingError) -> Int {
        try count(limit: StoreRoom.maxBytes, "store")
    }
}
