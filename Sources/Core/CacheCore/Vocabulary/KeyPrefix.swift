// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The keys that a listing depends on, whether they exist or not: those of some databases that begin alike.
package struct KeyPrefix: Sendable, Equatable {
    private static let maxBytes: Int = 64

    private var databases: DatabaseSet
    private var bytes: [UInt8]

    /// - Parameter pattern: Without one, all keys match.
    /// - Parameter shown: What all names begin with that the listing may show.
    package init(_ pattern: KeyPattern?, in database: CacheDatabase, shown: [UInt8] = []) {
        let literal = Array((pattern?.bytes ?? []).prefix { !#"*?[\"#.utf8.contains($0) })
        databases = DatabaseSet(only: database)
        bytes = Array((literal.starts(with: shown) ? literal : shown).prefix(Self.maxBytes))
    }

    package func contains(_ key: CacheKey) -> Bool {
        databases.has(key.database) && key.bytes.withUnsafeBytes { CacheKey.name(of: $0).starts(with: bytes) }
    }

    func overlaps(_ other: KeyPrefix) -> Bool {
        !databases.isDisjoint(with: other.databases)
            && (bytes.starts(with: other.bytes) || other.bytes.starts(with: bytes))
    }

    /// Returns the longest prefix that has the keys of both.
    package func union(_ other: KeyPrefix) -> KeyPrefix {
        var both = self
        both.databases.formUnion(other.databases)
        both.bytes = zip(bytes, other.bytes).prefix { $0.0 == $0.1 }.map(\.0)
        return both
    }
}

extension KeyPrefix: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(databases)
        writer.blob(bytes)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        databases = try reader.read()
        bytes = try reader.blob(limit: Self.maxBytes, "prefix")
    }
}
