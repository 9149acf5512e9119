// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import NIOHTTP1
package import SynclineLoopSupport

/// What answers the requests of an `HTTPListener`, and words its refusals. Any thread may call it.
package protocol HTTPService: Sendable {
    typealias Stream = NIOAsyncChannel<HTTPServerRequestPart, HTTPServerResponsePart>

    /// May add handlers that answer on the loop. Returns the connection's task, which gets all other requests.
    func accept(_ connection: AcceptedConnection) throws -> @Sendable (Stream) async -> Void
    /// Returns what to send to a client without TLS, or nil while too little has come.
    func refusePlain(_ request: ByteBuffer, _ channel: any Channel) -> ByteBuffer?
}

/// A connection whose handlers keep the rules of HTTP/1 and the deadlines.
package struct AcceptedConnection {
    package let channel: any Channel
    package let exchanges: HTTPExchangeHandler
    package let deadlines: HTTPConnectionHandler
    /// Whether it is within the limit of connections.
    package let hasPlace: Bool
}

/// What is told of the connections of an `HTTPListener`. Any thread may call it.
package protocol HTTPConnectionDelegate: Sendable {
    func opened()
    func closed()
    /// A connection found no place, because the limit was reached.
    func turnedAway()
    /// Returns the whole answer, which ends the connection.
    func answer(to refusal: HTTPRefusal) -> [HTTPServerResponsePart]
}

/// A reason for which the server does not pass a request on.
package enum HTTPRefusal {
    case malformed(HTTPParserError, isFirst: Bool)
    case crowded(limit: Int)
    /// A request that RFC 9110 or RFC 9112 forbids, with the reason.
    case forbidden(String)
    case targetTooLong(limit: Int)
    /// A browser has come under this name, which is not among the `BrowserNames`.
    case foreignName(String)
    case contentCoding, transferCoding, unknownExpectation
}

/// The address and the bounds of an `HTTPListener`.
package protocol HTTPServerConfiguration: Sendable {
    var host: String { get }
    var port: Int { get }
    /// With nil, browsers are served under any name.
    var browserNames: BrowserNames? { get }
    var budget: RequestBudget { get }
    var headerBytes: Int { get }
    var headerCount: Int { get }
    var maximumConnections: Int { get }
    var idleTimeout: TimeAmount { get }
    var requestTimeout: TimeAmount { get }
    var writeTimeout: TimeAmount { get }
}
