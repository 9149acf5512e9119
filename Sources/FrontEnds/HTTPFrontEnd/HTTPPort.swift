// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
import NIOHTTP1
import Synchronization
import SynclineCatalogue
package import SynclineHTTPServer
import SynclinePorts
import SynclineSecrets
package import SynclineServices
package import SynclineTLS

/// A node's HTTP port, which listens from the node's first moment. Until the front end stands behind it, it answers
/// that the node is alive and what it is waiting for, so a supervisor does not mistake a long start for a hang.
package final class HTTPPort: Sendable {
    enum Stage {
        case starting(ReadinessCheck)
        case open(HTTPRouteTable)
    }

    let stage = Mutex(Stage.starting(ReadinessCheck(name: "node", failure: "is starting")))
    private let configuration: HTTPConfiguration
    private let logger: Logger
    private let listener: HTTPListener
    private let interceptor: (any HTTPInterceptor)?

    package init(
        configuration: HTTPConfiguration,
        observer: any FrontEndObserver,
        logger: Logger,
        interceptor: (any HTTPInterceptor)? = nil
    ) {
        self.interceptor = interceptor
        self.configuration = configuration
        self.logger = logger
        listener = HTTPListener(configuration, delegate: HTTPConnectionEvents(observer: observer))
    }

    var nodeName: String { table?.services.identity.nodeName ?? configuration.nodeName }

    /// Readiness checks get `reason` as what the node is doing, such as `reads its data`.
    package func tells(_ reason: String) {
        stage.withLock { $0 = .starting(ReadinessCheck(name: "node", failure: reason)) }
    }

    /// What the node is doing, as far as a client without a token may know, or nil once it has started.
    package var publicReason: String? {
        guard case .starting(let check) = stage.withLock(\.self) else { return nil }
        return shown(check, to: nil).failure
    }

    private func shown(_ check: ReadinessCheck, to token: [UInt8]?) -> ReadinessCheck {
        guard let readers = configuration.startReaders else { return check }
        if let token, readers.contains(Cryptography.sha256(token)) { return check }
        return ReadinessCheck(name: "node", failure: "is starting")
    }

    /// Makes the front end answer all later requests.
    package func open(_ application: HTTPApplication) { stage.withLock { $0 = .open(application.table) } }

    /// Binds and returns the port. Only the test that compares both ways of answering turns `answersDirectly` off.
    @discardableResult
    package func start(
        group: any EventLoopGroup,
        tls: TLSIdentity? = nil,
        answersDirectly: Bool = true
    ) async throws -> Int {
        let port = try await listener.start(
            Service(httpPort: self, answersDirectly: answersDirectly),
            on: group,
            tls: tls
        )
        logger.info("the HTTP server is listening on \(configuration.host):\(port)")
        return port
    }

    /// Stops accepting, cancels waits and streams, and returns once the requests in flight have been answered.
    package func stop() async { await listener.stop() }

    private struct Service: HTTPService {
        let httpPort: HTTPPort
        let answersDirectly: Bool

        func accept(_ connection: AcceptedConnection) throws -> @Sendable (Stream) async -> Void {
            let admission = HTTPAdmission(connection.channel, httpPort.table?.services)
            let signal = connection.exchanges.signal
            if let handler = httpPort.interceptor?.handler(for: connection, loggedIn: admission.loggedIn) {
                try connection.channel.pipeline.syncOperations.addHandler(handler)
            }
            if connection.hasPlace, answersDirectly {
                let handler = HTTPDirectHandler(connection.exchanges, connection.deadlines, admission) {
                    httpPort.table
                }
                try connection.channel.pipeline.syncOperations.addHandler(handler)
            }
            return {
                await HTTPConnection(stream: $0, httpPort: httpPort, admission: admission, signal: signal).serve()
            }
        }

        func refusePlain(_ request: ByteBuffer, _ channel: any Channel) -> ByteBuffer? {
            PlainRefusal.http(request, channel)
        }
    }

    private var table: HTTPRouteTable? { if case .open(let table) = stage.withLock(\.self) { table } else { nil } }

    /// Returns the answer to every request while the node starts.
    func reply(to head: HTTPRequestHead, waitingFor whole: ReadinessCheck) -> HTTPReply {
        let check = shown(whole, to: head.bearerToken)
        let (path, query) = head.target
        let isVerbose = query.contains("verbose")
        let answer =
            switch path {
            case "/livez": isVerbose ? NodeOperations.verbose("livez", []) : NodeOperations.plain("ok\n")
            case "/readyz" where isVerbose: NodeOperations.verbose("readyz", [check])
            default: nil as HTTPAnswer?
            }
        return answer?.reply ?? Problem.notReady(["\(check.name) \(check.failure ?? "")"]).reply
    }
}
