// SPDX-License-Identifier: Apache-2.0

/// Says which writes the store has no room for.
extension CacheHome {
    func refusal(_ payload: WritePayload, _ key: CacheKey, _ current: CacheCurrent, _ context: HomeContext)
        -> CacheRefusal?
    {
        if let refusal = payload.operation.validate(key: key) { return refusal }
        for operation in payload.earlier { if let refusal = operation.validate(key: key) { return refusal } }
        let bytes = payload.earlier.reduce(payload.operation.storedBytes) { max($0, $1.storedBytes) }
        let (held, entry) = (current.collection?.cost ?? current.value?.count, key.bytes.count + CacheEntry.overhead)
        switch payload.operation {
        case .set where payload.earlier.isEmpty:
            // The store releases what stands there when it takes the value.
            return refusal(ofBytes: entry + bytes, replacing: held.map { entry + $0 } ?? 0, context)
        case .append where !context.store.isWrittenBack:
            return refusal(ofBytes: entry + bytes + (held ?? 0), replacing: held.map { entry + $0 } ?? 0, context)
        default: return bytes == 0 ? nil : refusal(ofBytes: entry + bytes, replacing: held == nil ? 0 : entry, context)
        }
    }

    func refusal(_ part: TransactionPart, _ context: HomeContext) -> TransactionRefusal? {
        guard part.bases.reduce(0, { $0 + ($1.data.value?.count ?? 0) }) <= TransactionLimits.shardBytes else {
            return .tooLarge
        }
        var (bytes, replaced) = (0, 0)
        for step in part.steps where step.operations.contains(where: \.storesValue) {
            let entry = step.key.bytes.count + CacheEntry.overhead
            bytes += entry + step.operations.reduce(0) { max($0, $1.storedBytes) }
            guard let cost = context.store.cost(of: step.key) else { continue }
            if case .set = step.operations[0] { replaced += cost } else { replaced += entry }
        }
        return refusal(ofBytes: bytes, replacing: replaced, context).map { $0 == .tooDirty ? .tooDirty : .outOfMemory }
    }

    func refusal(ofBytes bytes: Int, replacing replaced: Int = 0, _ context: HomeContext) -> CacheRefusal? {
        if context.store.isWrittenBack {
            // One alone passes, or a large value could never be written where the bound is small.
            let dirty = context.store.dirtyBytes
            return bytes > 0 && dirty > 0 && dirty + bytes > context.maxDirtyBytes ? .tooDirty : nil
        }
        let limit = limit(context)
        let kept = context.store.bytes - evictableBytes(context, limit: limit)
        return bytes > replaced && max(bytes, kept + bytes - replaced) > limit ? .outOfMemory : nil
    }
}

extension CacheOperation {
    fileprivate var storesValue: Bool { if case .set = self { true } else { storedBytes > 0 } }
}
