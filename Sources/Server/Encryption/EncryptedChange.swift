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
        let isInformed =
            switch operation {
            case .set(_, _, let condition, let wantsOld), .remove(let condition, let wantsOld):
                wantsOld || condition.compared != nil
            case .expire(_, _, let wantsValue): wantsValue
            case .add, .addDecimal, .append, .setRange, .bitField: true
            case .collection, .setCollection: false
            }
        self = isInformed ? .informed(operation) : .blind(operation)
    }

    /// The change keeps this many bytes in memory while it waits.
    var weight: Int {
        switch self {
        case .reseal: 0
        case .blind(let operation), .informed(let operation):
            switch operation {
            case .set(_, _, let condition, _), .remove(let condition, _):
                operation.storedBytes + (condition.compared?.count ?? 0)
            case .addDecimal(let bytes), .append(let bytes), .setRange(_, let bytes): bytes.count
            case .add, .expire: 0
            case .bitField, .collection, .setCollection: operation.argumentBytes
            }
        }
    }
}
