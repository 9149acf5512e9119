// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore
package import SynclinePrimitives

/// What a key holds.
package enum KeyType: UInt8, ByteCodable, Sendable, CaseIterable {
    case string, hash, set, zset, list, stream

    package init(_ type: CollectionType?) { self = Self(rawValue: type?.rawValue ?? 0) ?? .string }

    /// Redis' name for it.
    package var name: StaticString { ["string", "hash", "set", "zset", "list", "stream"][Int(rawValue)] }
    package var word: String { name.description }
}

/// A key's collection, or only its stub: the type and the size. It stands beside an empty value, so that what knows
/// only strings sees a key that exists.
package struct CacheCollection: Sendable, Equatable {
    private struct Content: Equatable {
        var value: CollectionValue
        /// A stub's figures. Its value is empty.
        var stub: Size?
    }

    private struct Size: Equatable {
        let count: Int
        let bytes: Int
    }

    /// One element, so that it adds one word to the lines and answers of strings.
    private var content: [Content]

    package init(_ value: CollectionValue) { content = [Content(value: value)] }

    private init(_ type: CollectionType, count: Int, bytes: Int) {
        content = [Content(value: CollectionValue(type), stub: Size(count: count, bytes: bytes))]
    }

    package var type: CollectionType { content[0].value.type }
    package var count: Int { content[0].stub?.count ?? content[0].value.count }
    package var bytes: Int { content[0].stub?.bytes ?? content[0].value.bytes }
    var itemCount: Int { content[0].stub?.count ?? content[0].value.itemCount }
    package var isStub: Bool { content[0].stub != nil }
    package var stub: CacheCollection { CacheCollection(type, count: count, bytes: bytes) }
    /// The form in which it travels to a node's line.
    package var line: CacheCollection { content[0].value.isSmall ? self : stub }
    /// The bytes that a message with it has.
    package var carriedBytes: Int { isStub ? 0 : bytes }
    /// The bytes that it counts for in the store.
    package var cost: Int { Self.cost(ofBytes: bytes) }
    var savedBytes: Int { content[0].value.savedBytes }
    var digest: UInt64 { content[0].value.digest }
    var exists: Bool { content[0].value.exists }

    /// The members, which a stub must not be asked for.
    package var value: CollectionValue {
        invariant(!isStub, "a stub was taken for its collection")
        return content[0].value
    }

    /// Adds the spare room of leaves, the inner nodes and the root.
    static func cost(ofBytes bytes: Int) -> Int { bytes + bytes / 5 + 256 }

    /// Returns the edit that undoes this one.
    mutating func apply(_ edit: CollectionEdit) -> CollectionEdit { content[0].value.apply(edit) }

    /// Returns what a read answers, or nil if that takes the members of a stub.
    package func answer(_ operation: CollectionOperation) -> CollectionAnswer? {
        guard isStub else { return operation.evaluate(on: value).answer }
        guard operation.type == type else { return .refused(.wrongType) }
        return operation.action == .count ? .count(count) : nil
    }
}

extension CacheCollection: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        if isStub { writer.put(true, type, UInt64(count), UInt64(bytes)) } else { writer.put(false, value) }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        if try reader.bool() {
            try self.init(
                reader.read(),
                count: reader.count(limit: 1 << 40, "members"),
                bytes: reader.count(limit: 1 << 40, "collection")
            )
        } else {
            self.init(try CollectionValue(decoding: &reader))
        }
    }

    /// The value of its line.
    var lineBytes: [UInt8] {
        var writer = ByteWriter(capacity: carriedBytes + 40)
        writer.put(self)
        return writer.bytes
    }

    package init(line: Bytes) {
        var reader = ByteReader(Array(line), from: line[0] == 0 ? 1 : 0, to: line.count)
        do {
            self = line[0] == 0 ? Self(try CollectionValue(trusting: &reader)) : try reader.read()
        } catch {
            invariantFailure("a line's collection cannot be read")
        }
    }

    /// Does what HGET does, in place. Returns false unless the line has a small hash.
    package static func withField(_ name: Bytes, inLine line: Bytes, _ body: (Bytes?) -> Void) -> Bool {
        line[0] == 0 && CollectionValue.withField(name, in: Bytes(rebasing: line[1...]), body)
    }
}
