// SPDX-License-Identifier: Apache-2.0
import HummingbirdCore
import Logging
import NIOCore
import NIOHTTP1
import NIOHTTPTypes
import NIOHTTPTypesHTTP1

/// How a connection's bytes become requests for Hummingbird. Its own `HTTP1Channel` hands on pipelined requests
/// together, and knows neither HTTP/1.0 nor `Expect`.
struct HTTPConnection: HTTPChannelHandler {
    typealias Value = NIOAsyncChannel<HTTPRequestPart, HTTPResponsePart>

    let observer: any GatewayObserver
    let configuration: HTTPConfiguration
    let places: Allowance
    let table: @Sendable () -> HTTPRouteTable?
    let responder: Responder

    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
        channel.eventLoop.makeCompletedFuture {
            var limits = NIOHTTPDecoderLimitConfiguration()
            limits.maxHeaderFieldSize = configuration.headerBytes
            limits.maxHeaderListSize = configuration.headerBytes
            limits.maxHeaderFieldCount = configuration.headerCount
            let pipeline = channel.pipeline.syncOperations
            try pipeline.configureHTTPServerPipeline(
                withPipeliningAssistance: false,
                withErrorHandling: false,
                withOutboundHeaderValidation: false,
                withEncoderConfiguration: .init(),
                withDecoderLimitConfiguration: limits
            )
            let exchanges = HTTPExchangeHandler(observer: observer)
            try pipeline.addHandler(exchanges)
            let connection = HTTPConnectionHandler(observer: observer, configuration: configuration)
            try pipeline.addHandler(connection)
            let place = HTTPPlaceHandler(places, observer: observer)
            if place.hasPlace {
                try pipeline.addHandler(HTTPDirectHandler(exchanges, connection, table: table))
            }
            try pipeline.addHandler(HTTP1ToHTTPServerCodec(secure: false))
            try pipeline.addHandler(place)
            return try NIOAsyncChannel(
                wrappingChannelSynchronously: channel,
                configuration: .init(isOutboundHalfClosureEnabled: true)
            )
        }
    }

    func handle(value: Value, logger: Logger) async { await handleHTTP(asyncChannel: value, logger: logger) }
}
