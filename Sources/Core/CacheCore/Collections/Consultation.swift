// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore
package import SynclinePrimitives

/// A question about the members of a collection of which the asker has only the stub. It changes no key.
package struct Consultation: Sendable, Equatable {
    package let key: CacheKey
    package let version: CacheVersion
    /// The operation, or nil if the collection itself is wanted.
    package let operation: CollectionOperation?
    /// The home's copy that has the asker's earlier changes.
    package var copy: DraftTicket?
    /// The number of members of the answer that the asker has already.
    package var skipped = 0

    package init(_ key: CacheKey, at version: CacheVersion, operation: CollectionOperation?, copy: DraftTicket? = nil) {
        self.key = key
        self.version = version
        self.operation = operation
        self.copy = copy
    }
}

/// The name of a copy at a home. A term has one home, so no other copy ever has it.
package struct DraftTicket: Sendable, Equatable {
    let term: UInt64
    let number: UInt64
}

/// What a home says to a consultation.
package struct HomeFinding: Sendable, Equatable {
    package var answer: CollectionAnswer
    /// The collection afterwards, or nil if it has lost its last member.
    var collection: CacheCollection?
    package var copy: DraftTicket?
    var isChange = false
    /// Whether further members of the answer have to be asked for.
    package var hasMore = false

    /// The number of members that the asker has, which are those of the answer or else of the collection itself.
    package var memberCount: Int {
        if case .members(let members) = answer { members.count } else { collection?.itemCount ?? 0 }
    }

    /// Adds the next page.
    package mutating func append(_ page: HomeFinding) {
        copy = page.copy
        hasMore = page.hasMore
        if case .members(var members) = answer, case .members(let more) = page.answer {
            members.append(more)
            answer = .members(members)
        } else if let slice = page.collection, !slice.isStub, collection?.isStub == false {
            let extended = CollectionOperation(slice.type, .extend(slice.value)).evaluate(on: collection?.value)
            for edit in extended.edits { _ = collection?.apply(edit) }
        }
    }
}

package enum Finding: Sendable {
    /// The collection of that version, from the node's own replica.
    case whole(CacheCollection)
    case fromHome(HomeFinding)
}

extension Consultation: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(key, version, operation, copy, UInt64(skipped)) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read(), at: reader.read(), operation: reader.read(), copy: reader.read())
        skipped = try reader.count(limit: .max, "members")
    }
}

extension DraftTicket: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(term, number) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(term: reader.read(), number: reader.read())
    }
}

extension HomeFinding: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(answer, collection, copy, isChange, hasMore) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        answer = try reader.read()
        collection = try reader.read()
        copy = try reader.read()
        isChange = try reader.read()
        hasMore = try reader.read()
    }
}
