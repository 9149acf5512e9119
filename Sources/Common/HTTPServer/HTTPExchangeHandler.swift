// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
package import SynclineLoopSupport

/// Lets one request after the other through and sends what HTTP/1 asks for around their answers (RFC 9110, RFC 9112):
/// `100 Continue`, the last answer's `Connection: close`, and a refusal for bytes that are no request, after the
/// answers to those that were. Tells `signal` at once when the client has gone or the server is stopping.
///
/// Sits between NIO's HTTP codec and all that handles requests.
package final class HTTPExchangeHandler: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    /// Sent down the pipeline by who is about to read a request's body.
    package enum BodyEvent: Sendable {
        case wanted
    }

    /// What arrived, in its order.
    private enum Arrival {
        case part(HTTPServerRequestPart)
        case malformed(HTTPParserError)
        case end
    }

    /// How long a client may be silent once our side has closed, before the connection ends.
    private static let linger = TimeAmount.seconds(2)

    /// The size above which copying an answer into one piece costs more than it saves.
    private static let pieceBytes = 16 << 10

    package let signal = DisconnectSignal()
    private let delegate: any HTTPConnectionDelegate
    private let budget: RequestBudget
    private let decoding: RequestDecoding?
    private let browserNames: BrowserNames?
    private var sequel = RequestDecoding.Sequel.goesOn
    private var exchange: HTTPExchange?
    private var contexts: (own: ChannelHandlerContext, encoder: ChannelHandlerContext)?
    /// What came after the request that is being answered.
    private var waiting = CircularBuffer<Arrival>()
    /// The size of that request's body, and its place in the line for the commit window or its ticket.
    private var bodyBytes = 0
    private var place: CommitWindow.Place?
    private var ticket: CommitWindow.Ticket?
    private var isReadHeld = false
    private var isProceeding = false
    private var hasAnswered = false
    /// The last answer has been written: what still arrives is read and dropped.
    private var isClosing = false
    private var lingering: Scheduled<Void>?

    init(
        delegate: any HTTPConnectionDelegate,
        budget: RequestBudget,
        decoding: RequestDecoding? = nil,
        browserNames: BrowserNames? = nil
    ) {
        self.browserNames = browserNames
        (self.delegate, self.budget, self.decoding) = (delegate, budget, decoding)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let encoder = try? context.pipeline.syncOperations.context(handlerType: HTTPResponseEncoder.self)
        contexts = encoder.map { (context, $0) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        contexts = nil
        place = nil
        ticket = nil
        lingering?.cancel()
        signal.fire()
    }

    func channelInactive(context: ChannelHandlerContext) {
        signal.fire()
        context.fireChannelInactive()
    }

    // MARK: Requests

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let part = unwrapInboundIn(data)
        switch part {
        case .head(let head): sequel = head.sequel
        case .body: break
        case .end: decoding?.requestEnded(sequel)
        }
        arrived(.part(part), context)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // What follows malformed bytes: they have been answered.
        if case ByteToMessageDecoderError.dataReceivedInErrorState = error { return }
        guard let error = error as? HTTPParserError else { return context.fireErrorCaught(error) }
        arrived(.malformed(error), context)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ChannelShouldQuiesceEvent {
            signal.fire()
            exchange?.isLast = true
            if exchange?.isAnswered ?? true { finish(.all, context) }
            if exchange?.isReceived == false { awaitRest(context) }
        } else if let event = event as? ChannelEvent, event == .inputClosed {
            // A client that closes its side reads answers, but waits for nobody (Go's net/http takes it so too).
            signal.fire()
            arrived(.end, context)
        } else {
            context.fireUserInboundEventTriggered(event)
        }
    }

    /// A request that is half sent holds up the stop of the node no longer than this.
    private func awaitRest(_ context: ChannelHandlerContext) {
        let channel = context.channel
        context.eventLoop.assumeIsolated().scheduleTask(in: Self.linger) {
            if self.exchange?.isReceived == false { channel.close(promise: nil) }
        }
    }

    private func arrived(_ arrival: Arrival, _ context: ChannelHandlerContext) {
        guard !isClosing else { return }
        if exchange?.isReceived == true { waiting.append(arrival) } else { pass(arrival, context) }
    }

    private func pass(_ arrival: Arrival, _ context: ChannelHandlerContext) {
        switch arrival {
        case .part(let part):
            switch part {
            case .head(let head):
                if let refusal = head.refusal { return refuse(refusal, isHead: head.method == .HEAD, context) }
                if let name = browserNames?.foreignName(in: head, on: context.channel) {
                    return refuse(.foreignName(name), isHead: head.method == .HEAD, context)
                }
                exchange = HTTPExchange(head)
                bodyBytes = 0
            case .body(let bytes): bodyBytes += bytes.readableBytes
            case .end:
                exchange?.isReceived = true
                if bodyBytes >= CommitWindow.freeBytes, exchange?.isAnswered == false, !enterWindow(context) { return }
            }
            context.fireChannelRead(wrapInboundOut(part))
            proceed(context)
        case .malformed(let error):
            guard let exchange else {
                let limit = error == .headerOverflow ? decoding?.exceededLimit : nil
                return refuse(
                    limit.map { .targetTooLong(limit: $0) } ?? .malformed(error, isFirst: !hasAnswered),
                    context
                )
            }
            // The body does not arrive whole, which whoever reads it answers.
            self.exchange?.isLast = true
            context.fireErrorCaught(error)
            if exchange.isAnswered { finish(.output, context) }
        // If it cuts a request off, the decoder has said so before, and the answer to that is the last.
        case .end: if exchange == nil { finish(.all, context) }
        }
    }

    /// Nobody begins a request before its end, so a large one waits here. Returns false if it has to.
    private func enterWindow(_ context: ChannelHandlerContext) -> Bool {
        ticket = budget.commits.take(bodyBytes)
        guard ticket == nil else { return true }
        place = budget.commits.wait(for: bodyBytes, on: context.eventLoop) { [weak self] ticket in
            guard let self, place.take() != nil else { return }
            if exchange?.isAnswered == false { self.ticket = ticket }
            context.fireChannelRead(wrapInboundOut(.end(nil)))
            context.fireChannelReadComplete()
            proceed(context)
        }
        return false
    }

    /// Goes on to the next request when the last has been read and answered. One that is answered at once comes back
    /// here from within, where nothing is done: many of them would nest.
    private func proceed(_ context: ChannelHandlerContext) {
        guard !isProceeding else { return }
        isProceeding = true
        var hasPassed = false
        while let last = exchange, last.isReceived, last.isAnswered, place == nil {
            exchange = nil
            while exchange?.isReceived != true, let next = waiting.popFirst() {
                hasPassed = true
                pass(next, context)
            }
        }
        isProceeding = false
        guard hasPassed else { return }
        context.fireChannelReadComplete()
        if isReadHeld, waiting.isEmpty {
            isReadHeld = false
            context.read()
        }
    }

    /// A client may send requests ahead, but not more than one read's worth.
    func read(context: ChannelHandlerContext) {
        if waiting.isEmpty { context.read() } else { isReadHeld = true }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        context.fireChannelReadComplete()
        guard isClosing else { return }
        if lingering != nil { awaitSilence(context) }
        context.read()
    }

    // MARK: Answers

    func triggerUserOutboundEvent(context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?) {
        guard event is BodyEvent else { return context.triggerUserOutboundEvent(event, promise: promise) }
        if let exchange, exchange.awaitsContinue {
            self.exchange?.asksToContinue = false
            context.writeAndFlush(wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: .continue))))
                .cascade(to: promise)
        } else {
            promise?.succeed()
        }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard !isClosing, exchange?.isAnswered == false else {
            promise?.fail(ChannelError.outputClosed)
            return
        }
        switch unwrapOutboundIn(data) {
        case .head(var head):
            exchange?.frame(&head)
            context.write(wrapOutboundOut(.head(head)), promise: promise)
        case .body(let body) where body.readableBytes >= RequestBudget.unit:
            let (share, written) = (budget.overdraw(body.readableBytes), context.write(data))
            written.whenComplete { _ in withExtendedLifetime(share) {} }
            written.cascade(to: promise)
        case .body: context.write(data, promise: promise)
        case .end:
            // The encoder would end the chunks of a stream, of which the answer to a HEAD has none.
            let end = exchange?.isHead == true ? wrapOutboundOut(.body(.byteBuffer(ByteBuffer()))) : data
            context.writeAndFlush(end, promise: promise)
            answered(context)
        }
    }

    /// Whether the connection ends with the present answer.
    package var isLast: Bool { exchange?.isLast ?? false }

    /// Writes an answer in one piece, without the encoder, if it is an ordinary one to which nothing is to be added.
    /// False, and nothing done, otherwise.
    package func write(_ reply: HTTPReply) -> Bool {
        guard let contexts, !isClosing, let exchange, exchange.isOrdinary, reply.status != 304,
            reply.body.readableBytes <= Self.pieceBytes
        else { return false }
        contexts.encoder.writeAndFlush(NIOAny(reply.bytes), promise: nil)
        answered(contexts.own)
        return true
    }

    private func answered(_ context: ChannelHandlerContext) {
        hasAnswered = true
        ticket = nil
        exchange?.isAnswered = true
        guard let exchange, exchange.isLast else { return proceed(context) }
        finish(exchange.isReceived && waiting.isEmpty ? .all : .output, context)
    }

    private func refuse(_ refusal: HTTPRefusal, isHead: Bool = false, _ context: ChannelHandlerContext) {
        for part in delegate.answer(to: refusal) {
            if isHead, case .body = part { continue }
            context.write(wrapOutboundOut(part), promise: nil)
        }
        finish(.output, context)
    }

    // MARK: The end

    /// Closes once the last answer has left: our side only where the client may be sending still, since a connection
    /// that is closed with input unread is reset, and the client loses the answer.
    private func finish(_ mode: CloseMode, _ context: ChannelHandlerContext) {
        guard !isClosing else { return }
        isClosing = true
        waiting.removeAll()
        // Nothing by itself, but written when all before it has been.
        let written = context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(ByteBuffer()))))
        written.assumeIsolated().whenComplete { _ in
            context.close(mode: mode, promise: nil)
            if mode == .output { self.awaitSilence(context) }
        }
        // Whoever handles requests may have stopped reading.
        context.read()
    }

    private func awaitSilence(_ context: ChannelHandlerContext) {
        let channel = context.channel
        lingering?.cancel()
        lingering = context.eventLoop.scheduleTask(in: Self.linger) { channel.close(promise: nil) }
    }
}
