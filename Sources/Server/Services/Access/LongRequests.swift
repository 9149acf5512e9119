// SPDX-License-Identifier: Apache-2.0
package import SynclineLoopSupport

/// Counts the requests that keep their connections for long, those that wait and event streams, against their bound.
/// Safe from any thread.
package final class LongRequests: Sendable {
    package typealias Place = Budget.Part

    private let budget: Budget

    package init(limit: Int) { budget = Budget(limit: limit) }

    /// Takes one of the node's places, and one of the principal's connections if those are counted.
    package func take(for login: Login) throws(Problem) -> [Place] {
        let own = try login.bucket?.takeConnection()
        return [try take()] + (own.map { [$0] } ?? [])
    }

    /// Throws `busy` when all places are taken.
    func take() throws(Problem) -> Place {
        guard let place = budget.take(1) else {
            throw .crowded("\(budget.limit) requests wait or stream events at this node already")
        }
        return place
    }
}
