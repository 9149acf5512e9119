// SPDX-License-Identifier: Apache-2.0
import HTTPTypes
import LockCore
import NIOCore
import QueueCore
import Replica

enum HTTPMethod: String, Sendable, CaseIterable {
    case get = "GET"
    case post = "POST"
    case put = "PUT"
    case patch = "PATCH"
    case delete = "DELETE"
}

/// What a route answers with when all went well.
enum HTTPAnswer: Sendable {
    case json(Int, JSONValue)
    case text(Int, contentType: String, String)
    /// A value as it is, or nothing at all (304).
    case bytes(Int, [UInt8])
    /// An answer with header fields of its own.
    indirect case fields([HTTPReply.Field], HTTPAnswer)
    /// Server-sent events of a namespace's locks (of the names, or all) and of the cluster.
    case events(namespace: String?, name: String?)
}

/// One request as a route sees it.
struct HTTPCall: Sendable {
    /// Path parameters in the order they stand in the path, percent-decoded.
    var parameters: [String]
    /// The first of them where it need not be text.
    var key: [UInt8] = []
    var headers: HTTPFields = [:]
    var body: JSONFields
    var query: JSONFields
    /// The body where the route takes a raw one and one was sent; `query` then has what would stand in the JSON.
    var raw: ByteBuffer?
    var services: HTTPServices

    /// The first path parameter.
    var name: String { parameters.first ?? "" }
}

/// What all routes share.
final class HTTPServices: Sendable {
    let configuration: HTTPConfiguration
    let identity: ServerIdentity
    let requests: AsyncRequests
    let administration: any NodeAdministration
    let observer: any GatewayObserver
    let metrics: @Sendable () -> String
    let longRequests: LongRequests
    let largeBodies: LargeBodies
    let date = HTTPDate()

    init(
        configuration: HTTPConfiguration,
        identity: ServerIdentity,
        requests: AsyncRequests,
        administration: any NodeAdministration,
        observer: any GatewayObserver,
        metrics: @escaping @Sendable () -> String,
        longRequests: LongRequests,
        largeBodies: LargeBodies
    ) {
        self.configuration = configuration
        self.identity = identity
        self.requests = requests
        self.administration = administration
        self.observer = observer
        self.metrics = metrics
        self.longRequests = longRequests
        self.largeBodies = largeBodies
    }
}

/// What a route asks of the cluster.
enum HTTPOperation: Sendable {
    case cluster(Request)
    case queue(QueueOperation)
    case cache(CacheRequest)

    /// Whether it waits for nobody and its answer is small, however much there is.
    var isShort: Bool {
        switch self {
        case .cluster(.query): false
        case .cluster(let request): !request.mayWait
        case .queue(.publish), .queue(.settle): true
        case .queue(.receive(let receive)): receive.waitMilliseconds == 0 && receive.count == 1
        case .cache(.read), .cache(.write): true
        case .queue, .cache: false
        }
    }
}

/// What became of an `HTTPOperation`.
enum HTTPOutcome: Sendable {
    case cluster(Response)
    case queue(QueueResult)
    case cache(CacheResult)
}

/// One row of the route table.
final class HTTPRoute: Sendable {
    enum Action: Sendable {
        /// Goes to the cluster: how the request is built, and how its answer is shown. `present` is given answers
        /// that are no errors; nil means that what was asked for does not exist.
        case cluster(
            build: @Sendable (HTTPCall) throws(BadRequest) -> Request,
            present: @Sendable (LockResponse, Request) -> HTTPAnswer?
        )
        /// The same for a queue, of which a request may have many parts.
        case queue(
            build: @Sendable (HTTPCall) throws(BadRequest) -> QueueOperation,
            present: @Sendable (QueueResult, HTTPCall) throws(Problem) -> HTTPAnswer?
        )
        /// The same for the cache, whose conditions stand in header fields.
        case cache(
            build: @Sendable (HTTPCall) throws(Problem) -> CacheRequest,
            present: @Sendable (CacheResult, HTTPCall) throws(Problem) -> HTTPAnswer?
        )
        case local(@Sendable (HTTPCall) async throws(Problem) -> HTTPAnswer)
    }

    let method: HTTPMethod
    /// Segments in braces are parameters: `/v1/locks/{name}`.
    let path: String
    let family: CommandFamily
    let body: [Field]
    let query: [Field]
    /// Query parameters beside a raw body; empty where only JSON is taken.
    let raw: [Field]
    let size: HTTPBody.Size
    let action: Action
    /// Nil for parameters.
    private let segments: [[UInt8]?]

    init(
        _ method: HTTPMethod,
        _ path: String,
        _ family: CommandFamily,
        body: [Field] = [],
        query: [Field] = [],
        raw: [Field] = [],
        size: HTTPBody.Size = .ordinary,
        _ action: Action
    ) {
        self.method = method
        self.path = path
        self.family = family
        self.body = body
        self.query = query
        self.raw = raw
        self.size = size
        self.action = action
        segments = path.split(separator: "/").map { $0.hasPrefix("{") ? nil : Array($0.utf8) }
    }

    /// The parameters when the path is this route's; nil when it is not.
    func match(_ parts: [[UInt8]]) -> [[UInt8]]? {
        guard parts.count == segments.count else { return nil }
        for (segment, part) in zip(segments, parts) { if let segment, segment != part { return nil } }
        return zip(segments, parts).compactMap { $0 == nil ? $1 : nil }
    }

    /// Whether the path's parameters are keys, which need not be text.
    var isOfKeys: Bool { if case .cache = action { true } else { false } }

    /// Whether the body is a value as it is, whatever its `Content-Type`.
    var takesValue: Bool { size == .value }
}

extension Field {
    /// Whether a query parameter is taken as it stands; numbers, truth values and objects are read as JSON.
    var isTextInQuery: Bool {
        switch self {
        case .cursor, .count, .token, .priority, .ttl, .delay, .at, .declare, .headers, .lock, .producer, .keepTTL:
            false
        default: true
        }
    }
}

/// Percent-encoding (RFC 3986).
enum PercentEncoding {
    /// Nil when an escape is malformed or the result is not UTF-8.
    static func decode(_ text: some StringProtocol, plusIsBlank: Bool = false) -> String? {
        bytes(text.utf8, plusIsBlank: plusIsBlank).flatMap { String(validating: $0, as: UTF8.self) }
    }

    /// Nil when an escape is malformed.
    static func bytes(_ text: some Collection<UInt8>, plusIsBlank: Bool = false) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var iterator = text.makeIterator()
        while let byte = iterator.next() {
            if byte == UInt8(ascii: "%") {
                guard let high = iterator.next().flatMap(digit), let low = iterator.next().flatMap(digit) else {
                    return nil
                }
                bytes.append(high << 4 | low)
            } else {
                bytes.append(plusIsBlank && byte == UInt8(ascii: "+") ? 0x20 : byte)
            }
        }
        return bytes
    }

    private static func digit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case 0x30...0x39: byte - 0x30
        case 0x41...0x46: byte - 0x41 + 10
        case 0x61...0x66: byte - 0x61 + 10
        default: nil
        }
    }
}
