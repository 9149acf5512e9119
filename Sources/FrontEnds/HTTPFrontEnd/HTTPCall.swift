// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclineSecrets
import SynclineServices
import SynclineTelemetry

/// The only way in which an admitted request reaches the cluster and the node.
final class HTTPCall: Sendable {
    let services: HTTPServices
    let cluster: AsyncCaller
    let trace: TraceContext?

    init(services: HTTPServices, cluster: AsyncCaller, trace: TraceContext?) {
        self.services = services
        self.cluster = cluster
        self.trace = trace
    }

    var node: NodeCaller { services.node(as: accessContext) }

    var accessContext: AccessContext { cluster.accessContext }

    /// Lets the node answer an operation itself.
    func serve(_ body: (NodeCall) async throws -> HTTPAnswer) async throws -> HTTPAnswer {
        let (identity, slowLog) = (services.identity, services.configuration.slowLog)
        let call = NodeCall(
            cluster: cluster,
            node: node,
            identity: identity,
            slowLog: slowLog,
            metrics: services.metrics
        )
        switch try await body(call) {
        case .page(.openAPI): return .text(200, contentType: "application/json", OpenAPIDocument.text)
        case .page(.dashboard): return DashboardPage.answer(auth: services.authenticator.mode.rawValue)
        case .page(.routes):
            return IndexPage.answer(IndexPage.html(accessContext.login.kind == .nobody ? nil : identity))
        case let answer: return answer
        }
    }

    /// Tells the sampling of keys and the slow log of a request that has been answered.
    func note(_ request: ServiceRequest?, _ route: HTTPRoute, took: TimeAmount) {
        if services.hotKeys.stride > 0, case .cache(let asked) = request {
            services.hotKeys.draw(asked, by: accessContext)
        }
        guard took >= services.configuration.slowLog.threshold, let request else { return }
        services.configuration.slowLog.record(request, as: route.name, by: accessContext, took: took, trace: trace)
    }

    /// Takes the places that a wait or a stream holds, because it keeps its connection for long.
    func takePlaces() throws(Problem) -> [Budget.Part] { try services.longRequests.take(for: accessContext.login) }
}
