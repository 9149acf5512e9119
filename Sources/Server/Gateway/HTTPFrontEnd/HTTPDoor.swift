// SPDX-License-Identifier: Apache-2.0
package import Hummingbird
package import Logging
package import NIOCore
import Synchronization

/// A node's HTTP port from its first moment on: until there is a gateway behind it, it answers that the node lives, and
/// to all else what the node waits for. So whoever watches over the node does not take a long start for a dead one.
package final class HTTPDoor: Sendable {
    fileprivate enum Stage {
        case starting(ReadinessCheck)
        case open(HTTPRouteTable)
    }

    private let configuration: HTTPConfiguration
    private let observer: any GatewayObserver
    private let logger: Logger
    fileprivate let stage = Mutex(Stage.starting(ReadinessCheck(name: "node", failure: "is starting")))

    package init(configuration: HTTPConfiguration, observer: any GatewayObserver, logger: Logger) {
        self.configuration = configuration
        self.observer = observer
        self.logger = logger
    }

    /// What the node does, for whoever asks whether it is ready: `reads its data`.
    package func tells(_ reason: String) {
        stage.withLock { $0 = .starting(ReadinessCheck(name: "node", failure: reason)) }
    }

    /// All requests from now on are the gateway's.
    package func open(_ gateway: HTTPGateway) { stage.withLock { $0 = .open(gateway.table) } }

    /// A service that listens while it runs. `onRunning` is told the listening channel.
    package func application(
        group: any EventLoopGroup,
        onRunning: @escaping @Sendable (any Channel) async -> Void = { _ in }
    ) -> some ApplicationProtocol {
        HTTPGateway.application(
            HTTPDoorResponder(door: self),
            { if case .open(let table) = self.stage.withLock(\.self) { table } else { nil } },
            configuration,
            observer,
            logger,
            group: group,
            onRunning: onRunning
        )
    }
}

private struct HTTPDoorResponder: HTTPResponder {
    let door: HTTPDoor

    func respond(to request: Request, context: HTTPGatewayContext) async throws -> Response {
        switch door.stage.withLock(\.self) {
        case .open(let table):
            return try await HTTPGatewayResponder(table: table).respond(to: request, context: context)
        case .starting(let check):
            let isVerbose = request.uri.query?.contains("verbose") == true
            let response = Response(answer(request.uri.path, isVerbose: isVerbose, check))
            return request.method == .head ? response.createHeadResponse() : response
        }
    }

    private func answer(_ path: String, isVerbose: Bool, _ check: ReadinessCheck) -> HTTPReply {
        let answer =
            switch path {
            case "/livez": isVerbose ? NodeOperations.verbose("livez", []) : NodeOperations.plain("ok\n")
            case "/readyz" where isVerbose: NodeOperations.verbose("readyz", [check])
            default: nil as HTTPAnswer?
            }
        return answer?.reply ?? Problem.notReady(["\(check.name) \(check.failure ?? "")"]).reply
    }
}
