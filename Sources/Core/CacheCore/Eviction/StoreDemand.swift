// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

/// What a write asks of the store.
struct StoreDemand: Sendable, Equatable {
    /// The bytes that it stores, and those that the store releases for them.
    var bytes = 0
    var replaced = 0
    /// The bytes by which the store may exceed its limit for it.
    var overdraft = 0

    var growth: Int { max(0, bytes - replaced) }

    /// Adds the operations of one key.
    /// - Parameter held: The size of the key's value, if it has one.
    mutating func add(
        _ operations: some Sequence<CacheOperation>,
        on key: CacheKey,
        holding held: @autoclosure () -> Int?,
        countsMoves: Bool = false
    ) {
        var length: Int?
        var added = 0
        var replaces = false
        for operation in operations {
            switch operation {
            case .append(let suffix): added += suffix.count
            case .collection(let inner): if inner.addsContent, countsMoves || !inner.isMove { added += inner.bytes }
            case .remove: replaces = replaces || length == nil && added == 0
            default:
                guard operation.storesValue else { continue }
                length = max(length ?? 0, operation.storedBytes)
                replaces = replaces || operation.replacesValue
            }
        }
        guard length != nil || added > 0 else { return }
        let entry = key.bytes.count + CacheEntry.overhead
        let held = held()
        bytes += entry + max(length ?? 0, replaces ? 0 : held ?? 0) + added
        replaced += held.map { entry + $0 } ?? 0
    }

    /// Takes back what `add` has counted for members that the collection has already.
    mutating func discount(_ operations: [CacheOperation], on collection: CacheCollection?) {
        guard let collection else { return }
        var overwritten = 0
        for operation in operations {
            switch operation {
            case .collection(let inner): if !inner.isMove { overwritten += inner.replacedBytes(in: collection.value) }
            case .expire: break
            default: return
            }
        }
        bytes -= min(overwritten, collection.cost)
    }
}
