// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// One of the numbered key spaces.
package struct CacheDatabase: Hashable, Sendable {
    package static let count = 16
    package static var zero: CacheDatabase { CacheDatabase(bits: 0) }
    package static let all = (0..<UInt8(count)).map(CacheDatabase.init(bits:))

    fileprivate let bits: UInt8

    fileprivate init(bits: UInt8) { self.bits = bits }

    package init?(_ number: some BinaryInteger) {
        guard number >= 0, number < Self.count else { return nil }
        bits = UInt8(number)
    }

    package var number: Int { Int(bits) }

    // MARK: Marks

    /// The length of the mark before the name of a key outside database 0. Every string was a key of database 0 first,
    /// so the mark is one that no text begins with, and a random key once in 2^60 times. Such a name gets a mark too.
    package static var markBytes: Int { 8 }
    private static var stem: UInt64 { 0xff8e_53c1_d7a4_f960 }

    /// Returns nil for bytes without a mark, which are a name in database 0.
    package init?(markOf stored: UnsafeRawBufferPointer) {
        guard stored.count >= Self.markBytes else { return nil }
        let rest = UInt64(bigEndian: stored.loadUnaligned(as: UInt64.self)) ^ Self.stem
        guard rest < Self.count else { return nil }
        bits = UInt8(truncatingIfNeeded: rest)
    }

    package func needsMark(_ name: UnsafeRawBufferPointer) -> Bool { bits != 0 || Self(markOf: name) != nil }

    /// Lends the name with this database's mark before it. A generic result would not be specialised for a hit.
    package func withMark(_ name: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Bool) -> Bool {
        withUnsafeTemporaryAllocation(byteCount: Self.markBytes + name.count, alignment: 8) { stored in
            stored.storeBytes(of: (Self.stem | UInt64(bits)).bigEndian, as: UInt64.self)
            UnsafeMutableRawBufferPointer(rebasing: stored[Self.markBytes...]).copyMemory(from: name)
            return body(UnsafeRawBufferPointer(rebasing: stored[..<(Self.markBytes + name.count)]))
        }
    }
}

extension CacheDatabase: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.u8(bits) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        bits = try reader.u8()
        try reader.require(bits < Self.count, "database")
    }
}

package struct DatabaseSet: OptionSet, Hashable, Sendable {
    package static let all = DatabaseSet(rawValue: .max)
    package static let zero = DatabaseSet(only: .zero)

    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }
    package init(only database: CacheDatabase) { rawValue = 1 << database.bits }

    package init(where isMember: (CacheDatabase) -> Bool) {
        self.init(CacheDatabase.all.filter(isMember).map(DatabaseSet.init(only:)))
    }

    package var members: [CacheDatabase] { CacheDatabase.all.filter(has) }

    package func has(_ database: CacheDatabase) -> Bool { contains(DatabaseSet(only: database)) }
}

extension DatabaseSet: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.u16(rawValue) }
    package init(decoding reader: inout ByteReader) throws(DecodingError) { rawValue = try reader.u16() }
}
