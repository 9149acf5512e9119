// SPDX-License-Identifier: Apache-2.0
import SynclineClient

/// Runs `body` and then `cleanUp`, whether or not `body` throws. A `defer` cannot await.
func ensuring<Value>(_ body: () async throws -> Value, cleanUp: () async -> Void) async throws -> Value {
    do {
        let value = try await body()
        await cleanUp()
        return value
    } catch {
        await cleanUp()
        throw error
    }
}

/// Checks `condition` every 10 ms until it holds, and returns false if `limit` passes first.
@discardableResult
func waitUntil(within limit: Duration? = nil, _ condition: () async throws -> Bool) async throws -> Bool {
    let start = ContinuousClock.now
    while try await !condition() {
        if let limit, start.duration(to: .now) >= limit { return false }
        try await Task.sleep(for: .milliseconds(10))
    }
    return true
}

extension SynclineClient {
    /// Runs `body` with this client and closes the client afterwards.
    func closing<Value>(after body: (SynclineClient) async throws -> Value) async throws -> Value {
        try await ensuring({ try await body(self) }, cleanUp: close)
    }
}

extension ContinuousClock.Instant {
    var secondsAgo: Double { duration(to: .now) / .seconds(1) }
}
