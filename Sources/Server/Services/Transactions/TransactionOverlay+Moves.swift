// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts

extension TransactionOverlay {
    mutating func perform(_ move: CacheMove) -> CacheResult {
        let source = look(move.source)
        guard source.value != nil || move.keepsSource || move.source.database != move.target.database else {
            return .failed(Problem(.invalid, "no such key"))
        }
        guard let value = source.value, move.source != move.target else {
            return .written(source.value != nil && move.replacesTarget ? .done : .notDone, version: .zero)
        }
        var expiry = ExpiryChange(left: source.remaining, today: today)
        // Only the leader knows the cluster's date, and this node's clock may be wrong.
        if leader == nil, let left = source.remaining, Expiry.isDate(left) { expiry = .at(Int64(bitPattern: left)) }
        var operation = CacheOperation.set(value: value, expiry: expiry, condition: .always, wantsOld: false)
        guard move.replacesTarget || look(move.target).value == nil else { return .written(.notDone, version: .zero) }
        if let collection = source.collection {
            guard collection.bytes <= TransactionLimits.bytes || !move.keepsSource else {
                return .failed(Problem(CacheRefusal.operationTooLong))
            }
            let place = touch(move.source)
            _ = consultations.settle(nil, of: move.source, in: &lines[place].draft)
            guard let whole = lines[place].draft.current.collection, !whole.isStub else { return .failed(.unanswered) }
            operation = .setCollection(whole.value, expiry: expiry)
            if !move.keepsSource { renamedBytes = max(renamedBytes, whole.value.bytes) }
        }
        let wasAdding = beginsByAdding
        let original = lines[touch(move.source)].draft
        let mark = events.count
        let written = write(move.target, operation)
        if written.answer == .done { lines[touch(move.target)].draft.derive(from: original, of: move.source) }
        if !move.keepsSource { beginsByAdding = wasAdding }
        if written.answer == .done, !move.keepsSource {
            _ = write(move.source, .remove(condition: .always, wantsOld: false))
        }
        if written.answer == .done { nameEvents(of: move, since: mark) }
        return Self.result(written)
    }

    /// Redis counts the target as new even if it replaces a key.
    private mutating func nameEvents(of move: CacheMove, since mark: Int) {
        let isRename = move.source.database == move.target.database
        events.drop(since: mark)
        events.note(ChangeCauses(.new), of: move.target)
        guard !move.keepsSource else { return events.note(ChangeCauses(.copyTo), of: move.target) }
        events.note(ChangeCauses(isRename ? .renameFrom : .moveFrom), of: move.source)
        events.note(ChangeCauses(isRename ? .renameTo : .moveTo), of: move.target)
    }
}
