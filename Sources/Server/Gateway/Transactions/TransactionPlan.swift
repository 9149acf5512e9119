// SPDX-License-Identifier: Apache-2.0
import CacheCore

/// The plan says which keys of a transaction the node reads, and whose operations it forwards to their homes.
struct TransactionPlan {
    /// A home returns no more values than this for one transaction, because each may have the largest size.
    static let forwardedValues = CacheService.readBytes / CacheLimits.valueBytes

    let read: [CacheKey]
    let forwarded: [CacheKey]
    /// These are all the keys that the transaction names.
    let named: [CacheKey]

    /// - Parameter mayUse: A script's key is read ahead, and may be held, only if its caller may use it.
    init(_ transaction: CacheTransaction, sealed: SealedCachePort?, mayUse: (CacheKey) -> Bool) {
        var consulted = transaction.checks.map(\.key)
        var written: [CacheKey] = []
        for request in transaction.requests {
            switch request {
            case .script(let call): consulted += call.declaredKeys.filter(mayUse)
            // This is the usual request, and it is spared two arrays.
            case .write(let key, let operation, _):
                if operation.needsCurrent { consulted.append(key) }
                written.append(key)
            default:
                consulted += request.consultedKeys
                written += request.writtenKeys
            }
        }
        guard !written.isEmpty else {
            named = consulted.distinct
            (read, forwarded) = (named, [])
            return
        }
        let changed = KeyIndex(written)
        named = consulted.isEmpty ? changed.keys : (consulted + written).distinct
        guard Self.homesCanAnswer(transaction, changed, sealed) else {
            (read, forwarded) = (consulted.distinct, [])
            return
        }
        forwarded = changed.keys
        read = (transaction.checks.map(\.key) + consulted.filter { !changed.contains($0) }).distinct
    }

    private static func homesCanAnswer(
        _ transaction: CacheTransaction,
        _ written: KeyIndex,
        _ sealed: SealedCachePort?
    ) -> Bool {
        var values = 0
        func accepts(_ key: CacheKey, _ operation: CacheOperation) -> Bool {
            if operation.returnsValue { values += 1 }
            guard let sealed, case .informed = SealedChange(operation) else { return true }
            return !sealed.covers(key)
        }
        func accepts(reads keys: [CacheKey]) -> Bool {
            keys.filter(written.contains).allSatisfy {
                transaction.readsOnlyValues && accepts($0, .get)
            }
        }
        let isPossible = transaction.requests.allSatisfy { request in
            switch request {
            case .read, .readMany: accepts(reads: request.readKeys)
            case .write(let key, let operation, _): accepts(key, operation)
            case .writeMany(let writes), .setAll(let writes, onlyIfNew: false):
                writes.allSatisfy { accepts($0.key, $0.operation) }
            default: false
            }
        }
        return isPossible && values <= forwardedValues
    }
}

extension CacheRequest {
    /// The answer or the effect depends on what stands under these keys.
    var consultedKeys: [CacheKey] {
        switch self {
        case .write(let key, let operation, _): operation.needsCurrent ? [key] : []
        case .writeMany(let writes): writes.filter(\.operation.needsCurrent).map(\.key)
        case .setAll(let writes, let onlyIfNew): onlyIfNew ? writes.map(\.key) : []
        case .move(let move): move.replacesTarget ? [move.source] : [move.source, move.target]
        default: readKeys
        }
    }
}

extension CacheOperation {
    fileprivate var returnsValue: Bool {
        switch self {
        case .set(_, _, _, let wants), .remove(_, let wants), .expire(_, _, let wants): wants
        case .add, .addDecimal, .append, .setRange: false
        }
    }
}
