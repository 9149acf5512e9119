// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A SET without a condition, in the short form in which several share a message or a log entry. Each stays a request
/// of its own.
package struct PlainSet: Sendable, Equatable {
    package let id: RequestID
    /// The sender's lowest number without an answer.
    package let floor: UInt64
    let key: CacheKey
    let value: [UInt8]
    /// The milliseconds for which the value lives, or zero for ever.
    let lifetime: Int64

    static let maxValueBytes = 16 << 10

    /// The same write in the long form, from a node that holds nothing of the key.
    package var request: HomeRequest {
        .write(key, CacheWrite(id: id, floor: floor, WritePayload(operation), .replicated, held: .nothing))
    }

    var operation: CacheOperation {
        .set(value: value, expiry: lifetime == 0 ? .never : .after(lifetime), condition: .always, wantsOld: false)
    }

    var bytes: Int { key.bytes.count + value.count }
}

extension PlainSet {
    /// Returns nil for any other write.
    init?(_ key: CacheKey, _ write: CacheWrite) {
        let payload = write.payload
        guard case .set(let value, let expiry, .always, wantsOld: false) = payload.operation, payload.earlier.isEmpty,
            payload.data == nil, payload.token == 0, payload.events.isEmpty, value.count <= Self.maxValueBytes,
            !key.isTooLong
        else { return nil }
        let lifetime: Int64
        switch expiry {
        case .never: lifetime = 0
        case .after(let milliseconds) where milliseconds > 0: lifetime = milliseconds
        case .after, .at, .keep: return nil
        }
        self.init(id: write.id, floor: write.floor, key: key, value: value, lifetime: lifetime)
    }
}

extension PlainSet: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(Fixed(id.origin), id.number, floor)
        writer.put(key, Blob(value), lifetime)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let found = try SetList.Item(decoding: &reader)
        var key = ByteReader(reader.bytes, from: found.key.lowerBound, to: found.key.upperBound)
        var value = ByteReader(reader.bytes, from: found.value.lowerBound, to: found.value.upperBound)
        try self.init(
            id: found.id,
            floor: found.floor,
            key: CacheKey(key.raw(key.remaining)),
            value: value.raw(value.remaining),
            lifetime: found.lifetime
        )
    }
}
