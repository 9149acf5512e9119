// SPDX-License-Identifier: Apache-2.0

/// A node's setting `serve` may limit it to some of these.
package enum Service: Int, Sendable, CaseIterable {
    case locks, queues, cache
}

extension Endpoint {
    /// Connects and logs in once. Returns the reason if the node cannot be used, at all or for this service.
    package func probe(for service: Service? = nil, timeout: Duration) async -> SynclineError? {
        do {
            let connection = try await Connection.open(
                to: self,
                token: access?.token(within: timeout),
                timeout: timeout
            )
            connection.close()
            return service.flatMap { connection.refusal(of: $0) }
        } catch {
            return SynclineError(code: .unreachable, message: ConnectionFailure.from(error).message)
        }
    }
}
