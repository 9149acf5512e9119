// SPDX-License-Identifier: Apache-2.0

/// A list of operations that is cheap to append to while a copy of it exists.
///
/// Each script of a transaction keeps a copy of a draft for its rollback. With one array, every script would copy the
/// operations of all scripts before it.
struct OperationLog {
    private static let chunkSize = 32

    private var fullChunks: [[CacheOperation]] = []
    private var lastChunk: [CacheOperation] = []

    var operations: [CacheOperation] { fullChunks.isEmpty ? lastChunk : (fullChunks + [lastChunk]).flatMap { $0 } }

    mutating func append(_ operation: CacheOperation) {
        if lastChunk.count == Self.chunkSize { fullChunks.append(exchange(&lastChunk, with: [])) }
        lastChunk.append(operation)
    }
}
