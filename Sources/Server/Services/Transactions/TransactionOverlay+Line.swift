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
        /// Whether the convoy's running member has used the key.
        var isTouched = false
        /// The operations for the key's home, or nil unless the key is forwarded.
        var forwarded: [CacheOperation]?
        /// The home's result, known once the transaction has committed. Each answer is taken from it when its request
        /// is performed.
        var outcome: (answers: ArraySlice<CacheAnswer>, version: CacheVersion)?

        /// Whether the key was read, and found absent.
        private var wasAbsent: Bool {
            if let base { base.value == nil } else { PlantedServiceBug.unreadKeyIsAbsent.isPlanted }
        }

        /// Whether the key is a part of the commit, and its bytes if so.
        var isNeeded: Bool { isSeen || draft.isChanged }
        @inline(__always) var neededBytes: Int { isNeeded ? (base?.bytes ?? 0) + draft.changedBytes : 0 }

        /// The line's operations in the `CacheTransaction`.
        var operations: [CacheOperation] {
            if let forwarded { return forwarded }
            let staysAbsent = isSeen && wasAbsent && draft.current.value == nil
            return draft.isChanged && !staysAbsent ? draft.operations : []
        }
    }
}
