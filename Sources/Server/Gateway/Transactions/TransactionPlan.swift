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
            if case .script(let call) = request {
                consulted += call.declaredKeys.filter(mayUse)
            } else {
                consulted += request.consultedKeys
                written += request.writtenKeys
            }
        }
        named = (consulted + written).distinct
        guard !written.isEmpty, Self.homesCanAnswer(transaction, Set(written), sealed) else {
            (read, forwarded) = (written.isEmpty ? named : consulted.distinct, [])
            return
        }
        let isForwarded = Set(written)
        forwarded = written.distinct
        read = (transaction.checks.map(\.key) + consulted.filter { !isForwarded.contains($0) }).distinct
    }

    private static func homesCanAnswer(
        _ transaction: CacheTransaction,
        _ written: Set<CacheKey>,
        _ sealed: SealedCachePort?
    ) -> Bool {
        var values = 0
        func accepts(_ key: CacheKey, _ operation: CacheOperation) -> Bool {
            if operation.returnsValue { values += 1 }
            if case .informed = SealedChange(operation) { return sealed?.covers(key) != true }
            return true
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
