// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

/// What becomes of a key that has a collection afterwards. Snapshots hold these, so it keeps edits and not a result.
package struct CollectionChange: Sendable, Equatable {
    /// What the edits begin with, or nil for the key's own collection.
    var base: CollectionValue?
    var edits: [CollectionEdit] = []
    var expiresAt: UInt64
    /// What the edits have come to, which spares a second pass. A snapshot leaves it out.
    var result: CacheCollection?
    /// The inverse of each edit, if there is a result.
    var inverses: [CollectionEdit] = []

    /// A comparison with nil would copy the base twice.
    var isRelative: Bool { if case .none = base { true } else { false } }

    var bytes: Int { edits.reduce(base?.bytes ?? 0) { $0 + $1.bytes + 64 } }

    /// Returns nil if the key has no collection to begin with.
    func outcome(on stored: @autoclosure () -> CacheCollection?) -> CacheCollection? {
        if let result { return result }
        var changed = base.map(CacheCollection.init) ?? stored()
        for edit in edits { _ = changed?.apply(edit) }
        return changed
    }

    /// Makes it the sum of itself and a later change.
    mutating func append(_ later: CollectionChange) {
        guard later.isRelative else { return self = later }
        edits += later.edits
        inverses += later.inverses
        expiresAt = later.expiresAt
    }
}

extension CollectionChange: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(base, edits, expiresAt) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(base: reader.read(), edits: reader.elements(), expiresAt: reader.read())
    }
}

extension CacheCurrent {
    /// Changes the tree in place, and returns the inverse of each edit. A collection without members is gone.
    @discardableResult
    mutating func apply(_ change: CollectionChange) -> [CollectionEdit] {
        if let base = change.base { collection = CacheCollection(base) }
        let inverses = change.edits.compactMap { collection?.apply($0) }
        if collection?.isStub == false, collection?.exists == false { collection = nil }
        value = collection == nil ? nil : []
        expiresAt = collection == nil ? 0 : change.expiresAt
        return inverses
    }

    /// Returns the effect that brings this back after the other one.
    func undoing(_ effect: CacheEffect) -> CacheEffect {
        guard var collection else { return value.map { .store($0, expiresAt: expiresAt) } ?? .remove }
        guard let change = effect.relativeChange else {
            return .edit(CollectionChange(base: collection.value, expiresAt: expiresAt))
        }
        let inverses = change.result == nil ? change.edits.map { collection.apply($0) } : change.inverses
        return .edit(CollectionChange(edits: inverses.reversed(), expiresAt: expiresAt))
    }
}

extension CacheEffect {
    /// The change, if it has a meaning only for the collection that it was made for.
    var relativeChange: CollectionChange? {
        if case .edit(let change) = self, change.isRelative { change } else { nil }
    }

    var expiresAt: UInt64 {
        switch self {
        case .none, .remove: 0
        case .store(_, let end): end
        case .edit(let change): change.expiresAt
        }
    }

    var bytes: Int {
        switch self {
        case .none, .remove: 0
        case .store(let value, _): value.count
        case .edit(let change): change.bytes
        }
    }
}
