// SPDX-License-Identifier: Apache-2.0
import HTTPTypes
package import Hummingbird
import HummingbirdCore
package import Logging
package import NIOCore
import NIOHTTPTypes
import Primitives

/// The HTTP front end: JSON under `/v1`, event streams, health, metrics.
package struct HTTPGateway: Sendable {
    private let services: HTTPServices
    private let logger: Logger

    var table: HTTPRouteTable { HTTPRouteTable(services: services) }

    /// `metrics` gives the Prometheus text.
    package init(
        configuration: HTTPConfiguration,
        identity: ServerIdentity,
        requests: AsyncRequests,
        administration: any NodeAdministration,
        observer: any GatewayObserver,
        logger: Logger,
        metrics: @escaping @Sendable () -> String
    ) {
        services = HTTPServices(
            configuration: configuration,
            identity: identity,
            requests: requests,
            administration: administration,
            observer: observer,
            metrics: metrics,
            longRequests: LongRequests(limit: configuration.maximumLongRequests),
            largeBodies: LargeBodies(limit: max(configuration.largeBodyBytes, configuration.messagesBodyBytes))
        )
        self.logger = logger
    }

    /// A service that listens while it runs; it is also a `Service` of swift-service-lifecycle. `onRunning` is told the
    /// listening channel.
    package func application(
        group: any EventLoopGroup,
        onRunning: @escaping @Sendable (any Channel) async -> Void = { _ in }
    ) -> some ApplicationProtocol {
        let table = table
        return Self.application(
            HTTPGatewayResponder(table: table),
            { table },
            services.configuration,
            services.observer,
            logger,
            group: group,
            onRunning: onRunning
        )
    }

    /// `table` gives the route table as soon as there is one.
    static func application(
        _ responder: some HTTPResponder<HTTPGatewayContext>,
        _ table: @escaping @Sendable () -> HTTPRouteTable?,
        _ configuration: HTTPConfiguration,
        _ observer: any GatewayObserver,
        _ logger: Logger,
        group: any EventLoopGroup,
        onRunning: @escaping @Sendable (any Channel) async -> Void
    ) -> some ApplicationProtocol {
        let places = Allowance(limit: configuration.maximumConnections)
        return Application(
            responder: responder,
            server: HTTPServerBuilder { responder in
                HTTPConnection(
                    observer: observer,
                    configuration: configuration,
                    places: places,
                    table: table,
                    responder: responder
                )
            },
            configuration: ApplicationConfiguration(
                address: .hostname(configuration.host, port: configuration.port),
                serverName: HTTPReply.server,
                backlog: 512,
                availableConnectionsDelegate: .maximum(
                    configuration.maximumConnections + HTTPConfiguration.surplus,
                    logger: logger
                )
            ),
            onServerRunning: onRunning,
            eventLoopGroupProvider: .shared(group),
            logger: logger
        )
    }
}

/// What a request's handling needs of its connection.
struct HTTPGatewayContext: InitializableFromSource {
    let channel: any Channel
    let logger: Logger

    init(source: ApplicationRequestContextSource) {
        channel = source.channel
        logger = source.logger
    }

    /// Fires when the client goes away.
    func signal() async -> DisconnectSignal? {
        let channel = channel
        return try? await channel.eventLoop.submit {
            try channel.pipeline.syncOperations.handler(type: HTTPExchangeHandler.self).signal
        }.get()
    }
}

/// Answers every request from the route table; every error as a problem document.
struct HTTPGatewayResponder: HTTPResponder {
    let table: HTTPRouteTable

    private var services: HTTPServices { table.services }

    func respond(to request: Request, context: HTTPGatewayContext) async throws -> Response {
        let began = NIODeadline.now()
        var family = CommandFamily.cluster
        var response: Response
        let (path, query) = HTTPRouteTable.split(request.head.path ?? "/")
        do throws(Problem) {
            switch HTTPRouteTable.find(request.method.rawValue, path: path) {
            case .problem(let problem): throw problem
            case .route(let route, let parameters):
                family = route.family
                // Held until the answer is ready: until then the body, or what became of it, is in memory.
                let allowance = try allowance(for: request, route)
                defer { withExtendedLifetime(allowance) {} }
                if request.headers[.expect] != nil {
                    context.channel.triggerUserOutboundEvent(HTTPExchangeHandler.BodyEvent.wanted, promise: nil)
                }
                let body = try await body(of: request, route)
                let answer = try await table.run(
                    route,
                    parameters: parameters,
                    body: try HTTPBody(body, of: route, contentType: request.headers[.contentType]),
                    query: query,
                    headers: request.headers,
                    signal: { await context.signal() }
                )
                response = try await render(answer, context)
            }
        } catch {
            services.observer.errorReplied(.http, code: error.code)
            response = Response(error.reply)
        }
        if request.method == .head { response = response.createHeadResponse() }
        let seconds = Double((NIODeadline.now() - began).nanoseconds) / 1e9
        services.observer.commandFinished(family, frontEnd: .http, seconds: seconds)
        return response
    }

    /// What of `largeBodies` the request needs: nothing for a body of ordinary size.
    private func allowance(for request: Request, _ route: HTTPRoute) throws(Problem) -> Allowance.Part? {
        let limit = route.size.limit(services.configuration)
        let length = request.headers[.contentLength].map { Int($0) ?? .max }
        if let length, length > limit { throw .tooLarge(limit) }
        // A body in chunks does not say how long it is.
        let isInChunks = length == nil && request.headers[.transferEncoding] != nil
        let bytes = length ?? (isInChunks ? limit : 0)
        return bytes > services.configuration.bodyBytes ? try services.largeBodies.take(bytes) : nil
    }

    private func body(of request: Request, _ route: HTTPRoute) async throws(Problem) -> ByteBuffer {
        let limit = route.size.limit(services.configuration)
        do {
            return try await request.body.collect(upTo: limit)
        } catch is NIOTooManyBytesError {
            throw .tooLarge(limit)
        } catch {
            var problem = Problem(.badRequest, "the body did not arrive whole")
            problem.closesConnection = true
            throw problem
        }
    }

    private func render(_ answer: HTTPAnswer, _ context: HTTPGatewayContext) async throws(Problem) -> Response {
        guard case .events(let namespace, let names) = answer else {
            return answer.reply.map { Response($0) } ?? Response(Problem.unanswered.reply)
        }
        let channel = context.channel
        let stream = EventStream(
            services: services,
            namespace: namespace,
            names: names,
            place: try services.longRequests.take(),
            signal: await context.signal(),
            disconnect: { channel.close(promise: nil) }
        )
        return stream.response()
    }
}
