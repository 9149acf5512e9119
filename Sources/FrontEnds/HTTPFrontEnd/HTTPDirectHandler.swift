// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import SynclineCatalogue
import SynclineHTTPServer
import SynclineServices

/// Answers short requests where they arrive: a key of the cache, a publish, a lock that is not waited for. Handing one
/// to the task of `HTTPConnection` takes several changes of thread, which cost many times what the request itself does.
/// Everything else goes on as if this handler were not there.
///
/// Sits behind the handlers that keep the rules of the connection, and so sees one request at a time.
final class HTTPDirectHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    /// It is a class, because each step passes it on.
    private final class Request {
        let head: HTTPRequestHead
        let route: HTTPRoute
        let call: HTTPCall
        let parameters: [[UInt8]]
        let query: Substring
        var body = ByteBuffer()
        /// The time at which the last byte arrived.
        var began = NIODeadline.distantPast

        init(head: HTTPRequestHead, route: HTTPRoute, call: HTTPCall, parameters: [[UInt8]], query: Substring) {
            self.head = head
            self.route = route
            self.call = call
            self.parameters = parameters
            self.query = query
        }
    }

    private let exchanges: HTTPExchangeHandler
    private let connection: HTTPConnectionHandler
    private let admission: HTTPAdmission
    private let findTable: @Sendable () -> HTTPRouteTable?
    /// Nil while the node starts.
    private var table: HTTPRouteTable?
    /// The request that is arriving, if it may be one for here.
    private var arriving: Request?
    /// Nil once the connection has ended.
    private var context: ChannelHandlerContext?

    init(
        _ exchanges: HTTPExchangeHandler,
        _ connection: HTTPConnectionHandler,
        _ admission: HTTPAdmission,
        table: @escaping @Sendable () -> HTTPRouteTable?
    ) {
        self.exchanges = exchanges
        self.connection = connection
        self.admission = admission
        findTable = table
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    // MARK: Requests

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): arriving = request(head)
        case .body(let bytes): arriving?.body.append(bytes)
        case .end:
            arriving?.began = .now()
            guard let request = arriving, let table else { break }
            arriving = nil
            // Behind a client that reads slowly the connection's task waits, and so do the requests that follow.
            let isDirect = context.channel.isWritable && begin(request, table, context)
            if !isDirect { pass(request, isWhole: true, context) }
            return
        }
        if arriving == nil { context.fireChannelRead(data) }
    }

    private static func isRare(name: String, value: String) -> Bool {
        switch name.utf8.count {
        case 5, 6, 13, 17: ["range", "expect", "syncline-node", "transfer-encoding"].contains(name.lowercased())
        default: false
        }
    }

    /// Nil for what is not answered here. A body that is large, in chunks or waits to be asked for is not.
    private func request(_ head: HTTPRequestHead) -> Request? {
        if table == nil { table = findTable() }
        guard let table, head.uri.utf8.first == UInt8(ascii: "/"), !head.headers.contains(where: Self.isRare)
        else { return nil }
        if let length = head.headers.first(name: "content-length") {
            guard let length = Int(length), length <= table.services.configuration.bodyBytes else { return nil }
        }
        let (path, query) = HTTPRequestHead.split(head.uri)
        guard case .route(let route, let parameters) = HTTPRouteTable.find(head.method.rawValue, path: path) else {
            return nil
        }
        // The connection's task words every refusal of a head.
        guard !route.isLocal, let accessContext = admission.glance(at: head, route, table.services.authenticator) else {
            return nil
        }
        let call = table.services.call(route.name, by: accessContext, trace: head.trace)
        return Request(head: head, route: route, call: call, parameters: parameters, query: query)
    }

    /// Hands the request to the connection's task.
    private func pass(_ request: Request, isWhole: Bool, _ context: ChannelHandlerContext) {
        context.fireChannelRead(wrapInboundOut(.head(request.head)))
        if request.body.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(.body(request.body))) }
        if isWhole { context.fireChannelRead(wrapInboundOut(.end(nil))) }
    }

    /// The connection's task refuses a request that was cut off.
    private func passRest(_ context: ChannelHandlerContext) {
        guard let request = arriving else { return }
        arriving = nil
        pass(request, isWhole: false, context)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        passRest(context)
        context.fireErrorCaught(error)
    }

    func channelInactive(context: ChannelHandlerContext) {
        passRest(context)
        context.fireChannelInactive()
    }

    // MARK: Answers

    /// False, and nothing done, when the request may wait for others or its answer may be long.
    private func begin(_ request: Request, _ table: HTTPRouteTable, _ context: ChannelHandlerContext) -> Bool {
        let (given, operation): (Arguments, ServiceRequest)
        do throws(Problem) {
            given = try table.arguments(
                request.route,
                request.parameters,
                try HTTPBody(request.body, of: request.route, contentType: request.head["content-type"]),
                request.query,
                request.head.preconditions
            )
            operation = try request.route.request(given).carrying(request.call.trace)
        } catch {
            request.call.accessContext.charge(request.route, operations: 1, bytes: request.body.readableBytes)
            // After this read: if the connection ends with the answer, all that has come must have been looked at.
            context.eventLoop.assumeIsolated().execute {
                self.send(request, nil, table.services) { () throws(Problem) in throw error }
            }
            return true
        }
        guard operation.isShort else { return false }
        let loop = context.eventLoop
        let send = NIOLoopBound(
            { (outcome: ServiceResult) in
                self.send(request, operation, table.services) { () throws(Problem) in
                    try request.route.answer(outcome, given)
                }
            },
            eventLoop: loop
        )
        let signal = exchanges.signal
        request.call.accessContext.charge(request.route, operations: 1, bytes: request.body.readableBytes)
        request.call.cluster.begin(operation, from: loop) { [call = request.call, isLast = exchanges.isLast] outcome in
            guard case .queue(.received) = outcome else {
                return isLast ? loop.execute { send.value(outcome) } : loop.enter { send.value(outcome) }
            }
            loop.enter {
                table.keep(outcome, of: operation, call, signal) { outcome in loop.enter { send.value(outcome) } }
            }
        }
        return true
    }

    private func send(
        _ request: Request,
        _ operation: ServiceRequest?,
        _ services: HTTPServices,
        _ answer: () throws(Problem) -> HTTPAnswer
    ) {
        var reply: HTTPReply
        do throws(Problem) {
            reply = try answer().reply ?? Problem.unanswered.reply
        } catch {
            services.observer.errorReplied(.http, code: error.code)
            reply = error.reply
        }
        let took = NIODeadline.now() - request.began
        request.call.note(operation, request.route, took: took)
        services.observer.routeAnswered(request.route.group)
        services.observer.commandFinished(
            request.route.family,
            frontEnd: .http,
            seconds: Double(took.nanoseconds) / 1e9
        )
        request.call.accessContext.charge(request.route, bytes: reply.body.readableBytes)
        guard let context else { return }
        reply = reply.stamped(trace: request.call.trace)
        connection.answered(context)
        if request.head.method != .HEAD, exchanges.write(reply) { return }
        for part in reply.parts(for: request.head) { context.write(wrapOutboundOut(part), promise: nil) }
    }
}

extension EventLoop {
    fileprivate func enter(_ body: @escaping @Sendable () -> Void) { if inEventLoop { body() } else { execute(body) } }
}

extension ByteBuffer {
    fileprivate mutating func append(_ other: ByteBuffer) {
        if readableBytes == 0 { self = other } else { writeImmutableBuffer(other) }
    }
}
