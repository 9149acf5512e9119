// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import NIOHTTP1
package import SynclineHTTPServer
import SynclineLoopSupport
import SynclineServices
import SynclineTLS

/// The handler that answers a connection's SQS requests on its loop, and passes all others on.
///
/// It sits behind the handlers that keep the rules of HTTP/1, and so sees one request at a time.
package final class SQSHandler: ChannelDuplexHandler, RemovableChannelHandler {
    package typealias InboundIn = HTTPServerRequestPart
    package typealias OutboundIn = HTTPServerResponsePart
    package typealias OutboundOut = HTTPServerResponsePart

    /// A request that has been neither refused nor begun.
    private struct Arrival {
        let head: HTTPRequestHead
        let format: WireFormat
        let services: SQSServices
        /// Who the sender says it is, or nil while the tokens are read again.
        var claim: Claim?
        var body = ByteBuffer()
    }

    private let exchanges: HTTPExchangeHandler
    private let deadlines: HTTPConnectionHandler
    private let hasPlace: Bool
    private let findServices: () -> SQSServices?
    private let startReason: () -> String?
    private var gate: SQSGate
    private var context: ChannelHandlerContext?
    private var arrival: Arrival?
    /// Whether the parts that arrive belong to an SQS request.
    private var isReceiving = false
    /// The body's share of the budget, which lasts until the answer.
    private var reservation = Reservation()
    private lazy var isEncrypted = context?.channel.isEncrypted ?? false

    /// `services` returns nil while the node starts. `loggedIn` is called when a request has proved a token.
    package init(
        _ connection: AcceptedConnection,
        services: @escaping () -> SQSServices?,
        startReason: @escaping () -> String? = { nil },
        loggedIn: @escaping () -> Void
    ) {
        (exchanges, deadlines, hasPlace) = (connection.exchanges, connection.deadlines, connection.hasPlace)
        findServices = services
        self.startReason = startReason
        gate = SQSGate(address: connection.channel.remoteAddress, loggedIn: loggedIn)
    }

    package func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    package func handlerRemoved(context: ChannelHandlerContext) { (self.context, arrival) = (nil, nil) }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            guard let format = WireFormat(head) else { return context.fireChannelRead(data) }
            isReceiving = true
            open(head, format, on: context.eventLoop)
        case .body(let bytes) where isReceiving: collect(bytes)
        case .end where isReceiving:
            isReceiving = false
            begin()
        case .body, .end: context.fireChannelRead(data)
        }
    }

    /// The body of an unknown sender stays in the socket.
    package func read(context: ChannelHandlerContext) { if arrival == nil || arrival?.claim != nil { context.read() } }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        begin()
        context.fireChannelWritabilityChanged()
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard isReceiving, error is HTTPParserError else { return context.fireErrorCaught(error) }
        refuse(SQSError(.malformed, "The body did not arrive whole."))
    }

    // MARK: Requests

    private func open(_ head: HTTPRequestHead, _ format: WireFormat, on loop: any EventLoop) {
        guard let services = findServices() else {
            let reason = startReason() ?? "is starting"
            return refuse(SQSError(.unavailable, "The node \(reason). Try again shortly."), format)
        }
        arrival = Arrival(head: head, format: format, services: services)
        guard hasPlace else { return refuse(Problem.crowded("this node has reached its max-http-connections")) }
        let limit = services.configuration.bodyBytes
        guard head.headers.first(name: "content-length").flatMap({ Int($0) }) ?? 0 <= limit else {
            return refuse(Problem.tooLarge(limit))
        }
        do { try admit() } catch {
            guard SQSError(error).mayBeNewToken else { return refuse(error) }
            services.authenticator.refresh(on: loop).assumeIsolated().whenComplete { _ in
                do { try self.admit() } catch { return self.refuse(error) }
                self.context?.read()
                self.begin()
            }
        }
    }

    private func admit() throws {
        guard let arrival else { return }
        self.arrival?.claim = try gate.claim(arrival.head, arrival.format, arrival.services.authenticator)
        if arrival.head.headers.contains(name: "expect") {
            context?.triggerUserOutboundEvent(HTTPExchangeHandler.BodyEvent.wanted, promise: nil)
        }
    }

    /// The budget counts only what has come, because a sender may announce much without knowing any secret.
    private func collect(_ bytes: ByteBuffer) {
        guard let services = arrival?.services, let before = arrival?.body.readableBytes else { return }
        let (length, limit) = (before + bytes.readableBytes, services.configuration.bodyBytes)
        guard length <= limit else { return refuse(Problem.tooLarge(limit)) }
        do { try reservation.grow(to: length, from: services.configuration.budget) } catch {
            return refuse(Problem(error))
        }
        if before == 0 { arrival?.body = bytes } else { arrival?.body.writeImmutableBuffer(bytes) }
    }

    /// A client that does not read its answers has to wait, or they would pile up.
    private func begin() {
        guard !isReceiving, let context, let arrival, let claim = arrival.claim, context.channel.isWritable else {
            return
        }
        let (format, services) = (arrival.format, arrival.services)
        do { try gate.prove(claim, arrival.head, arrival.body) } catch { return refuse(error) }
        self.arrival = nil
        do {
            let request = try SQSRequest.charging(claim.accessContext, arrival.head, format, arrival.body, services)
            let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
            let site = Site(arrival.head, isEncrypted: isEncrypted, url: services.configuration.url)
            let call = SQSCall(
                request.action,
                format,
                by: claim.accessContext,
                at: site,
                services,
                on: context.eventLoop,
                until: exchanges.signal
            ) { handler.value.send($0) }
            call.attempt { try call.run(request.parameters) }
        } catch {
            refuse(SQSError(error), format, closes: false)
        }
    }

    // MARK: Answers

    private func refuse(_ error: any Error) {
        guard let arrival = arrival.take(), let loop = context?.eventLoop else { return }
        let (error, format, authenticator) = (SQSError(error), arrival.format, arrival.services.authenticator)
        reservation = Reservation()
        guard error.isFailedLogin else { return refuse(error, format) }
        let sender = AccessContext(authenticator, of: arrival.head, from: gate.address)
        authenticator.failLogin(from: sender.address, on: loop).assumeIsolated().whenComplete { _ in
            self.refuse(error, format)
        }
    }

    private func refuse(_ error: SQSError, _ format: WireFormat, closes: Bool = true) {
        let observer = findServices()?.observer
        observer?.routeAnswered(.queues)
        observer?.errorReplied(.http, code: error.cause.names.code)
        // If the connection ends with the answer, all of this read must have been looked at first.
        context?.eventLoop.assumeIsolated().execute { self.send(format.reply(error), closes: closes) }
    }

    private func send(_ reply: HTTPReply, closes: Bool = false) {
        reservation = Reservation()
        guard let context else { return }
        deadlines.answered(context)
        if !closes, exchanges.write(reply) { return }
        var head = reply.head
        if closes { head.headers.add(name: "Connection", value: "close") }
        for part: HTTPServerResponsePart in [.head(head), .body(.byteBuffer(reply.body)), .end(nil)] {
            context.write(wrapOutboundOut(part), promise: nil)
        }
    }
}
