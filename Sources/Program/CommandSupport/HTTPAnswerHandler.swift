// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1

/// Collects one answer and closes.
final class HTTPAnswerHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    private static let notHTTP = HTTPError(message: "this is not an HTTP port, or it closed the connection")

    private let answer: EventLoopPromise<HTTPResponse>
    private let limit: Int
    private var response = HTTPResponse(status: 0, bytes: [])

    private init(_ answer: EventLoopPromise<HTTPResponse>, _ limit: Int) { (self.answer, self.limit) = (answer, limit) }

    /// Returns the handlers of a connection whose answer may have `limit` bytes.
    static func pipeline(_ answer: EventLoopPromise<HTTPResponse>, limit: Int) -> [any ChannelHandler] {
        [HTTPRequestEncoder(), ByteToMessageHandler(HTTPResponseDecoder()), HTTPAnswerHandler(answer, limit)]
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            response.status = Int(head.status.code)
            let type = head.headers.first(name: "content-type") ?? ""
            let isOurs = type == "application/problem+json" || head.headers["cache-control"] == ["no-store"]
            let isUsual = type.hasPrefix("text/html") || [301, 302, 307, 308, 502, 503, 504].contains(response.status)
            response.isForeign = response.status >= 300 && isUsual && !isOurs
        case .body(let part) where response.bytes.count + part.readableBytes > limit:
            errorCaught(context: context, error: HTTPError(message: "the answer is too large"))
        case .body(let part): response.bytes += part.readableBytesView
        case .end:
            answer.succeed(response)
            context.close(promise: nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        answer.fail(Self.notHTTP)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answer.fail(error is HTTPParserError || error is NIOHTTPDecoderError ? Self.notHTTP : error)
        context.close(promise: nil)
    }
}
