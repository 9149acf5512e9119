// SPDX-License-Identifier: Apache-2.0
import SynclineClient

/// Reads, increments and writes a number while holding a lock.
func nextInvoiceNumber(using client: SynclineClient) async throws -> Int {
    let session = try await client.openSession(ttl: .seconds(30), label: "billing")
    let number = try await session.withLock("numbering", wait: .upTo(.seconds(60))) { grant in
        let last = try await client.cache.text("last-invoice").flatMap { Int($0) }
        let next = (last ?? 0) + 1
        // The cache refuses the write if this grant is no longer current.
        var fenced = Cache.SetOptions()
        fenced.lock = grant
        _ = try await client.cache.set("last-invoice", "\(next)", fenced)
        return next
    }
    try await session.close()
    return number
}
