// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension CacheOperation {
    package var isOfCollection: Bool {
        switch self {
        case .collection, .setCollection: true
        default: false
        }
    }

    package var addsMembers: Bool {
        if case .collection(let operation) = self { operation.addsContent } else { isOfCollection }
    }

    /// The members that it handles one by one, beyond the first.
    var furtherMembers: Int {
        if case .collection(let operation) = self { max(0, operation.memberCount - 1) } else { 0 }
    }

    var searchedMembers: Int { if case .collection(let operation) = self { operation.searchedMembers } else { 0 } }

    /// Evaluates only as much as shows that there is a change, which must therefore not be applied.
    @inline(__always) func probe(_ current: CacheCurrent, now: UInt64) -> CacheChange {
        guard case .collection(let inner) = self, let value = current.collection?.value else {
            return evaluate(current, now: now)
        }
        return Self.collection(inner.probe(on: value)).evaluate(current, now: now)
    }

    /// Returns the refusal of an operation that needs a string, or nil if it works on a key of any type.
    func mismatch(with collection: CacheCollection) -> CacheAnswer? {
        guard readsString else { return nil }
        return if case .expire(.keep, _, _) = self { .stub(collection.stub) } else { .refused(.wrongType) }
    }
}

extension WritePayload {
    var hasCollections: Bool { operation.isOfCollection || earlier.contains { $0.isOfCollection } }

    /// Whether it only adds members or removes a few. A long range is better freed by another thread.
    var suitsChangeInPlace: Bool {
        func suits(_ operation: CacheOperation) -> Bool {
            guard case .collection(let inner) = operation else { return false }
            return inner.addsContent || (1..<CollectionLimits.handledMembers).contains(inner.searchedMembers)
        }
        return suits(operation) && data == nil && token == 0 && earlier.allSatisfy(suits)
    }
}

extension CollectionOperation {
    /// - Parameter collection: The key's collection, or nil if the key is absent.
    func change(of collection: CacheCollection?, expiresAt: UInt64) -> CacheChange {
        let (answer, edits) = evaluate(on: collection?.value, limits: .logged)
        // The answer has to fit into a message.
        guard answer.bytes <= CollectionLimits().writeBytes else { return CacheChange(.refused(.answerTooLong)) }
        guard !edits.isEmpty else { return CacheChange(.collection(answer, isChange: false)) }
        let change = CollectionChange(
            base: collection == nil ? CollectionValue(type) : nil,
            edits: edits,
            expiresAt: expiresAt
        )
        return CacheChange(.collection(answer, isChange: true), .edit(change))
    }
}
