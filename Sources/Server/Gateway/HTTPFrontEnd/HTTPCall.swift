// SPDX-License-Identifier: Apache-2.0

/// A request that was admitted reaches the cluster and the node only through this.
struct HTTPCall: Sendable {
    let services: HTTPServices
    let cluster: AsyncCaller
    let node: NodeCaller

    var clearance: Clearance { cluster.clearance }

    /// A wait or a stream holds these, because it keeps its connection for long.
    func takePlaces() throws(Problem) -> [Allowance.Part] {
        let own = try clearance.login.account?.takeConnection()
        return [try services.longRequests.take()] + (own.map { [$0] } ?? [])
    }
}
