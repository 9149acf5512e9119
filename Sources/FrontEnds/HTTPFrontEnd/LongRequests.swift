// SPDX-License-Identifier: Apache-2.0
import SynclineLoopSupport
import SynclineServices

/// Counts the requests that keep their connections for long, those that wait and event streams, against their bound.
/// Safe from any thread.
final class LongRequests: Sendable {
    typealias Place = Budget.Part

    private let budget: Budget

    init(limit: Int) { budget = Budget(limit: limit) }

    /// Throws `busy` when all places are taken.
    func take() throws(Problem) -> Place {
        guard let place = budget.take(1) else {
            throw .crowded("\(budget.limit) requests wait or stream events at this node already")
        }
        return place
    }
}
