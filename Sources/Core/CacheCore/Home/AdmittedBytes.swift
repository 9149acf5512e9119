// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The bytes that the entries on their way through the log will add to the store. They are kept in two batches, so some
/// count for one commit longer than they need to.
struct AdmittedBytes: Sendable {
    private struct Batch {
        var bytes = 0
        /// Its last entry, or the highest number while that has no place in the log.
        var index: UInt64 = 0
    }

    private var older = Batch()
    private var newer = Batch()

    var total: Int { older.bytes + newer.bytes }

    mutating func add(_ bytes: Int) { if bytes > 0 { newer = Batch(bytes: newer.bytes + bytes, index: .max) } }

    mutating func place(at index: UInt64) {
        if older.index == .max { older.index = index }
        if newer.index == .max { newer.index = index }
    }

    mutating func release(through index: UInt64) {
        for _ in 0..<2 where older.index <= index { older = exchange(&newer, with: Batch()) }
    }
}
