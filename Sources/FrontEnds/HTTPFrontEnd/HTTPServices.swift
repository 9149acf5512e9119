// SPDX-License-Identifier: Apache-2.0
import SynclineLoopSupport
import SynclinePorts
import SynclineServices
import SynclineTelemetry

/// What all routes share.
final class HTTPServices: Sendable {
    let configuration: HTTPConfiguration
    let identity: ServerIdentity
    private let requests: AsyncRequests
    private let administration: NodeRequests
    let authenticator: Authenticator
    /// The seats shared by connections that have not shown a token.
    let anonymousSeats: Budget
    let observer: any FrontEndObserver
    let metrics: @Sendable () -> String
    let longRequests: LongRequests
    let hotKeys: HotKeySampler

    init(
        configuration: HTTPConfiguration,
        identity: ServerIdentity,
        requests: AsyncRequests,
        administration: NodeRequests,
        observer: any FrontEndObserver,
        metrics: @escaping @Sendable () -> String,
        longRequests: LongRequests,
        authenticator: Authenticator = Authenticator()
    ) {
        self.authenticator = authenticator
        anonymousSeats = Budget(limit: configuration.maximumConnections / 2)
        self.configuration = configuration
        self.identity = identity
        self.requests = requests
        self.administration = administration
        hotKeys = administration.activity.hotKeys
        self.observer = observer
        self.metrics = metrics
        self.longRequests = longRequests
    }

    func call(_ name: String, by accessContext: AccessContext, trace: TraceContext? = nil) -> HTTPCall {
        HTTPCall(
            services: self,
            cluster: AsyncCaller(accessContext, requests, as: name),

            trace: trace
        )
    }

    func node(as accessContext: AccessContext) -> NodeCaller { administration.caller(accessContext) }
}
