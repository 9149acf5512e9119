// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The SETs of one log entry. They stay encoded, so that a replica copies them into its store and allocates nothing.
package struct SetList: Sendable, Equatable {
    /// A `PlainSet`, with the positions of its key and its value.
    package struct Item {
        package let id: RequestID
        package let floor: UInt64
        let key: Range<Int>
        let value: Range<Int>
        let lifetime: Int64
    }

    package let count: Int
    private let bytes: [UInt8]

    init(_ sets: [PlainSet]) {
        var writer = ByteWriter(capacity: sets.reduce(0) { $0 + $1.bytes + 24 })
        for set in sets { set.encode(into: &writer) }
        count = sets.count
        bytes = writer.bytes
    }

    /// Lends each SET's key and value.
    @inline(__always)
    func visit(_ body: (Item, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Void) {
        var reader = ByteReader(bytes)
        bytes.withUnsafeBytes { all in
            for _ in 0..<count {
                guard let item = try? Item(decoding: &reader) else { invariantFailure("a checked SET cannot be read") }
                body(item, .init(rebasing: all[item.key]), .init(rebasing: all[item.value]))
            }
        }
    }
}

extension SetList: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.varint(UInt64(count))
        writer.raw(bytes, from: 0, to: bytes.count)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        count = try reader.count(limit: CacheCommand.maxBatch, "sets")
        var start = reader
        for _ in 0..<count { _ = try Item(decoding: &reader) }
        bytes = try start.raw(reader.offset - start.offset)
    }
}

extension SetList.Item {
    init(decoding reader: inout ByteReader) throws(DecodingError) {
        id = try RequestID(origin: reader.u64(), number: reader.varint())
        floor = try reader.varint()
        key = try reader.skipBlob(limit: CacheLimits.storedKeyBytes, "key")
        if key.count > CacheLimits.keyBytes, CacheKey(Array(reader.bytes[key])).isTooLong {
            throw .limitExceeded(what: "key")
        }
        value = try reader.skipBlob(limit: PlainSet.maxValueBytes, "value")
        lifetime = try reader.read()
        guard lifetime >= 0 else { throw .invalidValue(what: "lifetime") }
    }
}

extension ByteReader {
    fileprivate mutating func skipBlob(limit: Int, _ what: String) throws(DecodingError) -> Range<Int> {
        let length = try count(limit: limit, what)
        try skip(length)
        return offset - length..<offset
    }
}
