// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The latest FLUSHALL or FLUSHDB of each database, with Redis as the backing store. What Redis has of before counts as
/// absent.
package struct Clearings: Sendable {
    /// The log indexes by database, or zero for never.
    private var indexes = [UInt64](repeating: 0, count: CacheDatabase.count)
    /// The databases of which Redis may still have older values.
    package private(set) var pending: DatabaseSet = []

    package subscript(database: CacheDatabase) -> UInt64 { indexes[database.number] }

    package var latest: UInt64 { indexes.max() ?? 0 }

    /// Whether the form of before feature level 5 says it all.
    private var isOfFirstOnly: Bool { indexes.dropFirst().allSatisfy { $0 == 0 } }

    var digest: UInt64 {
        let first = StableHash.combine(indexes[0], UInt64(pending.rawValue))
        return isOfFirstOnly ? first : indexes.reduce(first, StableHash.combine)
    }

    package func covers(_ version: CacheVersion, of key: CacheKey) -> Bool {
        self[key.database] > 0 && version.index <= self[key.database]
    }

    mutating func begin(_ databases: DatabaseSet, at index: UInt64) {
        for database in databases.members { indexes[database.number] = index }
        pending.formUnion(databases)
    }

    /// The pending clearing that came first.
    package var oldest: (index: UInt64, databases: DatabaseSet)? {
        pending.members.map { self[$0] }.min().map { index in (index, DatabaseSet { self[$0] == index }) }
    }

    /// Redis has been swept for the clearings up to this index.
    mutating func end(_ index: UInt64) { pending = DatabaseSet { pending.has($0) && self[$0] > index } }
}

extension Clearings: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        guard !isOfFirstOnly else { return writer.put(indexes[0], !pending.isEmpty) }
        writer.put(indexes[0], Byte(2), pending)
        for index in indexes.dropFirst() { writer.varint(index) }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        indexes[0] = try reader.varint()
        switch try reader.u8() {
        case 0: break
        case 1: pending = .zero
        case 2:
            pending = try reader.read()
            for number in 1..<CacheDatabase.count { indexes[number] = try reader.varint() }
        case let tag: throw .unknownTag(what: "clearings", value: UInt64(tag))
        }
    }
}
