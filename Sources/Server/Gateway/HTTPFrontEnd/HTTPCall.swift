// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Telemetry

/// A request that was admitted reaches the cluster and the node only through this.
struct HTTPCall: Sendable {
    let services: HTTPServices
    let cluster: AsyncCaller
    let node: NodeCaller
    let trace: TraceContext?

    var clearance: Clearance { cluster.clearance }

    func logIfSlow(_ request: ServiceRequest?, _ route: HTTPRoute, took: TimeAmount) {
        guard took >= services.configuration.slowLog.threshold, let request else { return }
        services.configuration.slowLog.record(request, as: route.name, by: clearance, took: took, trace: trace)
    }

    /// A wait or a stream holds these, because it keeps its connection for long.
    func takePlaces() throws(Problem) -> [Allowance.Part] {
        let own = try clearance.login.account?.takeConnection()
        return [try services.longRequests.take()] + (own.map { [$0] } ?? [])
    }
}
