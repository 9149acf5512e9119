// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

extension TransactionOverlay {
    /// One key of a transaction.
    struct Line {
        let key: CacheKey
        /// What was read, or nil for a key that was not read.
        var base: LineData?
        var draft = KeyDraft()
        /// An answer or a change depends on `base`.
        var isSeen = false
        /// A read has returned the key.
        var isShown = false
        /// Whether a request has done more than to look at the key.
        var isUsed = false
        /// Whether the round's running member has used the key.
        var isTouched = false
        /// Whether only the home can name the key's events.
        var hasUnknownEvents = false
        /// The operations for the key's home, or nil unless the key is forwarded.
        var forwarded: [CacheOperation]?
        /// The home's result, known once the transaction has committed. Each answer is taken from it when its request
        /// is performed.
        var outcome: (answers: ArraySlice<CacheAnswer>, version: CacheVersion)?

        /// Whether the key is a part of the commit.
        var isNeeded: Bool { isSeen || draft.isChanged }

        /// Returns whether the key, which that earlier state of the line may have created, may be gone again.
        func undoesCreation(in before: Line) -> Bool {
            guard let forwarded, let earlier = before.forwarded else {
                return draft.current.value == nil && before.draft.current.value != nil && before.base?.value == nil
            }
            return forwarded[earlier.count...].contains(where: \.removes) && !earlier.allSatisfy(\.removes)
        }

        /// The line's operations in the `CacheTransaction`.
        var operations: [CacheOperation] { forwarded ?? (draft.isChanged ? draft.operations : []) }
    }
}

extension CacheOperation {
    fileprivate var removes: Bool {
        switch self {
        case .remove: true
        case .set(_, .after(let milliseconds), _, _), .expire(.after(let milliseconds), _, _): milliseconds <= 0
        case .set(_, .at, _, _), .expire(.at, _, _): true
        default: false
        }
    }
}
