// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts

/// A change of an encrypted value, classed by who can carry it out.
enum EncryptedChange: Sendable {
    /// The key's home can, because the content of the old value plays no part.
    case blind(CacheOperation)
    /// Only a node that has opened the old value can. That includes returning it: a GETDEL must not remove a value and
    /// only then find that it does not open.
    case informed(CacheOperation)
    case reseal

    init(_ operation: CacheOperation) {
        self = operation.readsString ? .informed(operation) : .blind(operation)
    }

    /// The change keeps this many bytes in memory while it waits.
    var weight: Int {
        switch self {
        case .reseal: 0
        case .blind(let operation), .informed(let operation): operation.arguments.value + operation.arguments.compared
        }
    }
}
