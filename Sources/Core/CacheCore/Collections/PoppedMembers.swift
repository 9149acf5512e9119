// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore

/// What a pop has taken. The node hands it to the client or puts it back.
package struct PoppedMembers: Sendable, Equatable {
    package let key: CacheKey
    private let pop: CollectionOperation
    private let members: Members

    /// Returns nil unless the operation is a pop that has taken something.
    package init?(from key: CacheKey, by pop: CollectionOperation, answer: CollectionAnswer) {
        guard pop.isPop, case .members(let members) = answer, members.count > 0 else { return nil }
        self.key = key
        self.pop = pop
        self.members = members
    }

    package init?(from key: CacheKey, by operation: CacheOperation, answer: CacheAnswer) {
        guard case .collection(let pop) = operation, case .collection(let found, isChange: true) = answer else {
            return nil
        }
        self.init(from: key, by: pop, answer: found)
    }

    /// The writes that put the members back, in this order. A pop may take more than one write may store.
    package var restorations: [CacheOperation] {
        var rest = members
        var writes: [CacheOperation] = []
        while rest.count > 0 {
            let part = rest.takeFirst(CollectionLimits.handledMembers, maxBytes: CollectionLimits().writeBytes / 2)
            writes.append(.collection(pop.restoring(part)))
        }
        return writes.reversed()
    }
}

extension CacheOperation {
    var isPop: Bool { if case .collection(let operation) = self { operation.isPop } else { false } }

    var isMove: Bool { if case .collection(let operation) = self { operation.isMove } else { false } }
}

extension WritePayload {
    var operations: [CacheOperation] { earlier + [operation] }

    /// What is sent under the id of a write whose outcome is wanted, but which must not begin any more. If the write
    /// was carried out, the home answers as it did then. Otherwise this takes its place and changes nothing.
    var inquiry: WritePayload {
        let look = CacheOperation.collection(CollectionOperation(.list, .count))
        return WritePayload(earlier: earlier.map { _ in look }, look)
    }
}
