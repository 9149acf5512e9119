// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineEncryption
import SynclinePrimitives

@testable import SynclineHTTPFrontEnd
@testable import SynclineHTTPServer
@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

extension RESPConnectionHandler {
    convenience init(services: RESPServices, port: any RequestPort, cache: any CachePort = CacheModelPort()) {
        let (accessContext, timeout) = (AccessContext(services.authenticator), services.configuration.requestTimeout)
        let budget = services.configuration.budget
        self.init(
            services,
            Caller(
                accessContext,
                port: port,
                cache: CachePorts(cache),
                queues: QueueServices(),
                timeout: timeout,
                budget: budget
            )
        )
    }
}

extension HTTPConnectionDelegate where Self == HTTPConnectionEvents {
    static var silent: Self { HTTPConnectionEvents(observer: SilentObserver()) }
}

extension CachePorts {
    init(_ port: any CachePort) {
        self = (port as? EncryptingCachePort).map(Self.init(encrypting:)) ?? Self(plain: port)
    }
}

extension AsyncRequests {
    convenience init(
        loops: [any EventLoop],
        budget: RequestBudget = RequestBudget(),
        cache: @escaping @Sendable (any EventLoop) -> any CachePort = { _ in CacheModelPort() },
        port: @escaping @Sendable (any EventLoop) -> any RequestPort
    ) {
        self.init(loops: loops, budget: budget, cache: { CachePorts(cache($0)) }, port: port)
    }
}
